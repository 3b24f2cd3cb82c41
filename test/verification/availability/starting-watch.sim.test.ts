/** The law "calm" for a watch that starts under load: it syncs while the writers go on, and delivers what they wrote. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { burst, steady } from "../../releases/same-work/streams.mjs";
import { fittingRate } from "./bounds.mjs";
import { distantAndBusy as world } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import { listedKeys } from "./load.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

const seconds = 15;
const start = fc.record({
  seed: fc.integer({ min: 1, max: 1e6 }),
  // The new keys sort before or after the existing key "sized".
  prefix: fc.constantFrom("a", "z"),
  afterMs: fc.integer({ min: 500, max: 1200 }),
  changes: fc.constantFrom("latest", "every"),
  deleteEvery: fc.integer({ min: 10, max: 40 }),
});

test.each(fc.sample(start, { seed: 1, numRuns: 4, unbiased: true }))(
  "a watch overtakes a writer: %j",
  async (drawn) => {
    const run = new RunningWorld(sources, { ...world, seed: drawn.seed, features: [] });
    await run.begin();
    const keyOf = (n) => drawn.prefix + String(n).padStart(5, "0");
    const written = new Map([["sized", "x".repeat(world.bytes)], ...listedKeys.map((key, n) => [key, n])]);
    let isSynced = false;
    // The writer goes on until the watch has synced.
    const writer = run.offer(
      steady(fittingRate(world), seconds, async ({ store }, n) => {
        if (isSynced) return;
        const value = `${n} `.padEnd(world.bytes, "x");
        await store.put(keyOf(n), value);
        if (n % drawn.deleteEvery === 0) await store.delete(keyOf(n));
        else written.set(keyOf(n), value);
      }),
    );
    await run.wait(drawn.afterMs);
    const seen = new Map();
    run.offer(
      burst(1, async ({ store }) => {
        for await (const event of store.watch({ prefix: "" }, { changes: drawn.changes })) {
          if (event.type === "synced") isSynced = true;
          if (event.type === "put") seen.set(event.entry.key, event.entry.value);
          if (event.type === "delete") seen.delete(event.key);
        }
      }),
    );
    await run.wait(1000 * seconds - drawn.afterMs);
    expect(isSynced).toBe(true);
    await run.wait(3000);
    expect(writer).toMatchObject({ open: 0, errors: {} });
    expect(new Set(seen.keys())).toEqual(new Set(written.keys()));
    expect([...written.keys()].filter((key) => seen.get(key) !== written.get(key))).toEqual([]);
  },
);

test("the laws hold in a world whose watch starts together with a busy writer", async () => {
  expect(await brokenLaws(sources, drawWorld(10_052))).toEqual([]);
});
