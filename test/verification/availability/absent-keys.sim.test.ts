/** A client expects its reads to be as large as recent responses. Gets of absent keys must not make it flood its link. */
import { expect, test } from "vitest";
import type { ClusterOptions } from "#simulation/cluster";
import { burst, steady } from "../../releases/same-work/streams.mjs";
import { plain } from "./hard-worlds.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";

const list = ({ store }) => store.list({ prefix: "large/" }).toArray();
const miss = ({ store }, n) => store.get(`absent/${n}`);

/** The client has read one list of 160 kB, and its link carries 15 of them in a second. */
async function afterOneList(seed: number): Promise<RunningWorld> {
  const run = new RunningWorld(sources, { ...plain, seed, mbit: 20, roundTripMs: 20 });
  await run.begin();
  for (let n = 0; n < 8; n += 1)
    await run.complete(1, ({ store }) => store.put(`large/${n}`, "x".repeat(20_000)), [run.bystander]);
  await run.complete(1, list);
  return run;
}

test.each([1, 2, 3, 4])("a burst of lists completes after gets of absent keys, with seed %i", async (seed) => {
  const run = await afterOneList(seed);
  await run.complete(60, miss);
  const lists = run.offer(burst(60, list));
  await run.wait(60_000, () => lists.open === 0);
  expect([lists.latenciesMs.length, lists.errors]).toEqual([60, {}]);
});

test.each([1, 2, 3])("puts complete beside too many lists and gets of absent keys, with seed %i", async (seed) => {
  const run = await afterOneList(seed);
  run.offer(steady(200, 8, miss));
  run.offer(steady(20, 8, list));
  const put = ({ store }, n) => store.put(`small/${n}`, n, { timeoutMs: 500 });
  const puts = run.offer(steady(4, 8, put), [run.bystander]);
  await run.wait(60_000, () => puts.open === 0);
  expect([puts.latenciesMs.length, puts.errors]).toEqual([32, {}]);
});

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
