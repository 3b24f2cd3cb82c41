/** Law: `count` is the length of a list at that moment (S6). */
import { expect, it } from "vitest";
import type { Selector } from "#services/types/public-types";
import { streamOf } from "#simulation/random";
import { keeping } from "../history/keeping.ts";

const selectors: Selector[] = [{}, { prefix: "a" }, { prefix: "\u0000" }, { key: "a1" }, { start: "a3", end: "b2" }];

it.each([1, 2, 3, 4])("drawn writes, expiries and crashes, seed %i", async (seed) => {
  const random = streamOf(seed, "count");
  const { cluster, store, end } = await keeping(seed % 2 === 0 ? 2 : 0);
  await end(Promise.all([store.counter("a").add(), store.acquire("a"), store.transaction(() => 1, { once: "a" })]));
  for (let round = 0; round < 8; round += 1) {
    const session = await end(store.session());
    const write = (key: string) =>
      random.pick([
        () => store.put(key, 1),
        () => store.delete(key),
        () => store.put(key, 1, { ttlMs: 300 }),
        () => store.put(key, 1, { session }),
      ])();
    await end(Promise.all(Array.from({ length: 40 }, (_, at) => write(random.pick(["a", "b", "\u0000"]) + at))));
    if (random.chance(0.3)) {
      const { name } = await cluster.serving();
      cluster.kill(name);
      await cluster.serving();
      cluster.start([name]);
    }
    // The leader's timer has not deleted what has just expired.
    await cluster.clock.advance(310);
    await end(session.end());
    for (const selector of random.shuffle(selectors)) {
      const count = await end(store.count(selector));
      expect({ round, selector, count }).toEqual({
        round,
        selector,
        count: (await end(store.list(selector).toArray())).length,
      });
    }
  }
});
