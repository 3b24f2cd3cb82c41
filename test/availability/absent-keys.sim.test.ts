/** A client expects its gets to be as large as recent responses. A page must not hold back gets of absent keys for good. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ClusterOptions } from "#simulation/cluster";
import { plain } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

const page = fc.record({
  seed: fc.integer({ min: 1, max: 1e6 }),
  roundTripMs: fc.constantFrom(40, 80),
  keys: fc.integer({ min: 5, max: 12 }),
  misses: fc.integer({ min: 500, max: 1000 }),
});

test.each(fc.sample(page, { seed: 1, numRuns: 4, unbiased: true }))(
  "gets of absent keys take few round trips after a large page: %j",
  async ({ keys, misses, ...world }) => {
    const run = new RunningWorld(sources, { ...plain, ...world });
    await run.begin();
    await run.complete(keys, ({ store }, n) => store.put(`large/${n}`, "x".repeat(20_000)));
    await run.complete(1, ({ store }) => store.list({ prefix: "large/" }).toArray());
    const startMs = run.cluster.nowMs;
    await run.complete(misses, ({ store }, n) => store.get(`absent/${n}`, { timeoutMs: 60_000 }));
    expect(run.cluster.nowMs - startMs).toBeLessThan(8 * world.roundTripMs);
  },
);

test("a client that has got a large value and a small one still expects one after many absent keys", async () => {
  let gets = 0;
  class Cluster extends sources.Cluster {
    constructor(options: ClusterOptions) {
      super({
        ...options,
        recode: (batch) => ((gets += batch.messages.filter(({ op }) => op === "get").length), batch),
      });
    }
  }
  const run = new RunningWorld({ ...sources, Cluster }, { ...plain, roundTripMs: 80, bytes: 100_000 });
  await run.begin();
  await run.complete(1, ({ store }) => store.get("sized"));
  await run.complete(1, ({ store }) => store.get("listed/0"));
  await run.complete(100, ({ store }, n) => store.get(`absent/${n}`));
  gets = 0;
  run.offer({ count: 200, gapMs: 0, call: ({ store }) => store.get("sized") });
  await run.wait(70);
  expect(gets).toBeGreaterThan(0);
  expect(gets * 100_000).toBeLessThan(6 * 2 ** 20);
});

test("the laws hold in a world whose watch catches up between the gets of a failover", async () => {
  expect(await brokenLaws(sources, drawWorld(218_281_508))).toEqual([]);
});
