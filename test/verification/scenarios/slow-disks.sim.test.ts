/** Timeouts that are too short for the disks or the network grow until a leader is elected, and shrink again afterwards. */
import { expect, test } from "vitest";
import { calmNetwork } from "#simulation/network";
import { streamOf } from "#simulation/random";
import { simulate } from "#simulation/run";
import { Script } from "../planted/script.ts";
import { beginStory, type Story } from "./story.ts";

function slowDown(s: Story, fsyncMs: readonly number[]): void {
  for (const [at, name] of s.cluster.nodeNames.entries()) s.cluster.host(name).disk.fsyncUs = (fsyncMs[at] ?? 0) * 1000;
}

async function replaceLeader(s: Story, withinMs: number): Promise<void> {
  const first = await s.leader();
  const epoch = s.epochOf(first);
  s.cluster.crash(first);
  s.cluster.start(first);
  await s.until("another election succeeds", () => s.epochOf(s.cluster.leader() ?? "") > epoch, withinMs);
}

const isReady = (s: Story): boolean =>
  s.cluster.nodeNames.every((name) => s.cluster.node(name)?.status().problems.length === 0);

test.each([[[100, 100, 100]], [[300, 300, 300]], [[1000, 1000, 1000]], [[0, 500, 1000]], [[100, 1000, 1000]]])(
  "with %j ms for each fsync a leader is elected, and keeps its office under writes",
  async (fsyncMs) => {
    const s = beginStory(`slow disks ${fsyncMs.join()}`);
    const alice = s.client(60_000);
    await alice.put("k", "fast");
    slowDown(s, fsyncMs);
    await replaceLeader(s, 60_000);
    await s.until("all are ready", () => isReady(s), 120_000);
    const write = async (rounds: number): Promise<void> => {
      for (let n = 0; n < rounds; n += 1) await alice.put("k", "slow").catch(() => undefined);
    };
    // A node with a fast disk learns of the slow ones by an election.
    await write(20);
    const epoch = s.epochOf(await s.leader());
    await write(20);
    expect([s.epochOf(await s.leader()), await alice.get("k")]).toEqual([epoch, "slow"]);
  },
);

test("a leader finishes its sync although a much slower disk than its own answers the exchange", async () => {
  const fsyncMs = [100, 1000] as const;
  const { violations } = await simulate({ seed: 3825, nodes: 3, minutes: 0.1, fsyncMs, stopAtFirst: true });
  expect(violations).toEqual([]);
});

/** A reply waits for the writes of both nodes, so it comes as late as if the link had a queue. */
test.each([1, 2, 3, 4, 5, 6])(
  "a copy whose disks become slow takes less than an fsync for each key (%i)",
  async (seed) => {
    const random = streamOf(seed, "slow copy");
    const s = beginStory(`slow copy ${seed}`);
    const { ensemble } = s.client(60_000);
    const leader = await s.leader();
    const behind = random.pick(s.cluster.nodeNames.filter((name) => name !== leader));
    const keys = Array.from({ length: random.between(500, 1000) }, (_, at) => `k${at}`);
    s.cluster.crash(behind);
    await s.settle(Promise.all(keys.map((key) => ensemble.put(key, "v"))));
    await s.wait(3000);
    const fsyncMs = random.between(150, 400);
    let isComparing = false;
    const release = new Script(s.cluster).hold({
      from: [behind],
      holding: (message) => (isComparing ||= message.type === "tree" && message.level > 0),
    });
    s.cluster.start(behind);
    await s.until("the copy has had a prompt reply", () => isComparing);
    slowDown(s, [fsyncMs, fsyncMs, fsyncMs]);
    const write = async (): Promise<void> => {
      void Promise.allSettled([ensemble.put("busy", "v")]);
      await s.wait(fsyncMs / 2);
    };
    await write();
    release();
    for (let turn = 0; turn < 2 * keys.length && !isReady(s); turn += 1) await write();
    expect(keys.filter((key) => !s.holders(key).includes(behind))).toHaveLength(0);
  },
);

test("a leader is elected over a network whose round trip exceeds quorumTimeoutMs", async () => {
  const s = beginStory("slow network");
  await s.leader();
  s.cluster.network.conditions = { ...calmNetwork, minDelayUs: 400_000 };
  await replaceLeader(s, 60_000);
  await s.until("all are ready", () => isReady(s), 120_000);
  await s.client(60_000).put("k", "far");
});

test("when the disks are fast again, a silent leader is replaced as fast as before", async () => {
  const s = beginStory("disks recover");
  const alice = s.client(60_000);
  slowDown(s, [500, 500, 500]);
  await s.until("all are ready", () => isReady(s), 120_000);
  slowDown(s, []);
  for (let n = 0; n < 10; n += 1) {
    await alice.put("k", String(n));
    await s.wait(500);
  }
  const leader = await s.leader();
  s.cluster.pause(leader, "pause");
  await s.until("another one leads", () => s.cluster.leader() !== leader, 1200);
});

test.each([1, 2])("seed %i with disks of 100 to 1,000 ms and faults is clean", async (seed) => {
  const { violations, schedule, stats } = await simulate({ seed, nodes: 3, minutes: 0.1, fsyncMs: [100, 1000] });
  expect(Math.min(...Object.values(schedule.setup?.fsyncMs ?? { none: 0 }))).toBeGreaterThanOrEqual(100);
  expect([violations, stats.recoveredAfterMs]).toEqual([[], expect.any(Number)]);
});

test.each([67, 71, 79, 90, 110])("seed %i serves within 2 s after its disks have hung", async (seed) => {
  const options = { seed, nodes: seed % 3 === 0 ? 5 : 3, minutes: 0.4, operationsPerSecond: 3 };
  const { violations, stats } = await simulate({ ...options, nemesis: ["hungDisk"] });
  expect(violations).toEqual([]);
  expect(stats.recoveredAfterMs).toBeLessThan(2000);
});

test.each([
  ["sharers", 500],
  ["locks", 2000],
] as const)("the last checks of %s wait long enough for a disk of %i ms", async (workload, ms) => {
  const options = { seed: 3, nodes: 1, minutes: 0.01, drawsWorld: true };
  expect((await simulate({ ...options, workloads: [workload], fsyncMs: [ms, ms] })).violations).toEqual([]);
});
