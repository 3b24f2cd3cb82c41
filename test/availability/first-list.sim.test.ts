/** A new leader's first long list waits for the followers' copies only if they can spare it the rewrites (PROTOCOL R17). */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ClusterOptions } from "#simulation/cluster";
import { burst } from "../releases/same-work/streams.mjs";
import { plain } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

const change = fc.record({
  seed: fc.integer({ min: 1, max: 1e6 }),
  nodes: fc.constantFrom(3, 5),
  keys: fc.integer({ min: 32, max: 200 }),
  leaderDies: fc.boolean(),
  afterMs: fc.constantFrom(0, 0, 3000),
});

const drawn = fc.sample(change, { seed: 1, numRuns: 5, unbiased: true });

test.each([false, true].flatMap((isFormed) => drawn.map((one) => ({ isFormed, ...one }))))(
  "the first list of an epoch takes no longer than its work: %j",
  async ({ keys, leaderDies, afterMs, ...world }) => {
    const written = new Set<string>();
    class Cluster extends sources.Cluster {
      constructor(options: ClusterOptions) {
        const recode = (batch) => {
          for (const { type, object } of batch.messages)
            if (type === "put" && object.key.startsWith("old/")) written.add(object.key);
          return batch;
        };
        super({ ...options, recode });
      }
    }
    const run = new RunningWorld({ ...sources, Cluster }, { ...plain, ...world });
    await run.begin();
    await run.complete(keys, ({ store }, n) => store.put(`old/${n}`, n));
    await run.wait(100);
    const { leader } = await run.roles();
    if (leaderDies) run.cluster.crash(leader, 0);
    else run.offer(burst(1, ({ api }) => api.admin.stepDown("demo")));
    await run.wait(5000, () => ![undefined, leader].includes(run.cluster.leader()));
    await run.complete(1, ({ store }) => store.get("sized"));
    await run.wait(afterMs);

    written.clear();
    const startMs = run.cluster.nowMs;
    let listed = [];
    await run.complete(1, async ({ store }) => (listed = await store.list({ prefix: "old/" }).toArray()));

    expect(listed).toHaveLength(keys);
    expect(written.size).toBe(world.isFormed ? 0 : keys);
    expect(run.cluster.nowMs - startMs).toBeLessThan(500);
  },
);

test("the laws hold in a world whose watch reads old values from the new leader of fixed members", async () => {
  expect(await brokenLaws(sources, drawWorld(345_790_090))).toEqual([]);
});
