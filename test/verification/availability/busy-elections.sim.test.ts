/** Most failovers need one election, also while the writes of another ensemble keep the disks busy. */
import { expect, test } from "vitest";
import { burst, put, steady } from "../../releases/same-work/streams.mjs";
import { allowedElections } from "./bounds.mjs";
import { plain } from "./hard-worlds.mjs";
import { idleEnsemble } from "./load.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";

async function busyWorld(seed: number, nodes: number, fsyncMs: number): Promise<RunningWorld> {
  const run = new RunningWorld(sources, { ...plain, seed, nodes, fsyncMs, features: ["idle ensemble"] });
  await run.begin();
  run.offer(steady(2000 / fsyncMs, 60, put(100, { timeoutMs: 20_000 })));
  await run.wait(3000 + 37 * seed);
  return run;
}

async function electionsOfFailover(seed: number, nodes: number, fsyncMs: number): Promise<number> {
  const run = await busyWorld(seed, nodes, fsyncMs);
  const { cluster } = run;
  const leader = cluster.leader(idleEnsemble);
  const elections = run.countElections(idleEnsemble, leader);
  const isReplaced = (): boolean => (cluster.leader(idleEnsemble) ?? leader) !== leader;
  cluster.crash(leader, 600_000);
  await run.wait(55_000, isReplaced);
  expect(isReplaced()).toBe(true);
  return elections();
}

test.each([
  [3, 100],
  [3, 300],
  [5, 200],
])(
  "candidates among %i nodes seldom collide or time out on busy disks with fsyncs of %i ms",
  async (nodes, fsyncMs) => {
    const failovers = 8;
    let elections = 0;
    for (let seed = 1; seed <= failovers; seed += 1) elections += await electionsOfFailover(seed, nodes, fsyncMs);
    expect(elections).toBeLessThanOrEqual(allowedElections(failovers));
  },
);

test.each([10, 20, 29, 33])("a leader's stop on busy disks takes one election (seed %i)", async (seed) => {
  const fsyncMs = 300;
  const run = await busyWorld(seed, 5, fsyncMs);
  const { cluster } = run;
  const leader = cluster.leader(idleEnsemble);
  const elections = run.countElections(idleEnsemble, leader);
  const stoppedMs = cluster.nowMs;
  cluster.stop(leader);
  await run.wait(55_000, () => (cluster.leader(idleEnsemble) ?? leader) !== leader);
  expect(elections()).toBe(1);
  // This allows for a second sync, because the stopping node may be a source of the first.
  expect(cluster.nowMs - stoppedMs).toBeLessThan(45 * fsyncMs);
});

test("the failure of a successor seldom makes a slow, busy member collide with the former leader", async () => {
  const failovers = 8;
  let elections = 0;
  for (let seed = 1; seed <= failovers; seed += 1) {
    const run = await busyWorld(seed, 3, 40);
    const { cluster } = run;
    const leader = cluster.leader(idleEnsemble);
    const [slow, successor] = cluster.nodeNames.filter((node) => node !== leader);
    await run.complete(1, ({ api }) => api.admin.stepDown("demo", { to: leader }));
    run.setFsync(5);
    const { disk } = cluster.host(slow);
    disk.conditions = { ...disk.conditions, minSyncUs: 300_000 };
    await run.wait(6000);
    const count = run.countElections(idleEnsemble, successor);
    cluster.taps.push({
      published(_sender, _channel, { messages }) {
        if (messages.some(({ type }) => type === "handover") && cluster.isUp(successor))
          cluster.time.after(0, () => cluster.isUp(successor) && cluster.crash(successor, 600_000));
      },
    });
    run.offer(burst(1, ({ api }) => api.admin.stepDown(idleEnsemble, { to: successor })));
    await run.wait(55_000, () => count() > 0 && cluster.leader(idleEnsemble) !== undefined);
    expect(cluster.isUp(successor)).toBe(false);
    elections += count();
  }
  expect(elections).toBeLessThanOrEqual(failovers + 1);
});
