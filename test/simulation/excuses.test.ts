/** Each excuse of a checker, beside the nearest case that must still fail. disk.test.ts has that of the store. */
import { expect, it } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import { watchService } from "#simulation/availability";
import { Cluster } from "#simulation/cluster";
import { Nemesis } from "#simulation/nemesis";
import { calmNetwork } from "#simulation/network";
import { planRun } from "#simulation/workload-plan";
import { MoveChecker } from "#simulation/workloads/placement/move-checker";
import { absent, judgeReads, type RingWrite } from "#simulation/workloads/ring/judge";
import { Stage } from "#simulation/workloads/stage";
import { Waits } from "#simulation/workloads/waits";

const stampAt = (ms: number): Pick<RingWrite, "stamp"> => ({ stamp: { ms, count: 0, writer: "r1" } });

it.each([
  ["has an unknown outcome and the higher stamp", 0, stampAt(11)],
  ["has the lower stamp", 1, stampAt(9)],
  ["was refused", 1, { ...stampAt(11), isRefused: true }],
  ["was never sent", 1, {}],
])("a key of the ring is gone, and an earlier delete %s: %i violations", (_, violations, failure) => {
  const writes: RingWrite[] = [
    { key: "k", value: absent, invokedAt: 0, returnedAt: 1, isAcknowledged: false, ...failure },
    { key: "k", value: "v", invokedAt: 2, returnedAt: 3, isAcknowledged: true, ...stampAt(10) },
  ];
  expect(judgeReads(writes, [{ key: "k", values: [absent], invokedAt: 4, returnedAt: 5 }])).toHaveLength(violations);
});

it.each([
  [["n3", "n4"], 0],
  [["n3"], 1],
  [["n4"], 1],
])("n3 leaves without a replacement while %j are down: %i violations", (down, violations) => {
  const cluster = new Cluster({ seed: 1, nodes: 4, ensembles: {} });
  const plan = planRun({ seed: 1, nodes: 4, minutes: 0.01 });
  const stage = new Stage(1, cluster, new Nemesis(cluster, calmNetwork, plan.setup.disk, 1), plan);
  for (const name of cluster.nodeNames) cluster.start(name);
  new MoveChecker({ stage, replaceAfterMs: 4000, keysOf: () => [], proposed: () => {}, count: () => {} }).begin();
  for (const name of down) cluster.crash(name);
  stage.leaving = "n3";
  const old = ["n1", "n2", "n3"];
  const views = [old.slice(0, 2), old];
  const vsn = { epoch: 1, seq: 1 };
  const fact = { ...initialFact(old), views, pendVsn: vsn, viewVsn: vsn, pending: { vsn, views } };
  cluster.onRecord("a/n1", { promised: { epoch: 1, candidate: "n1" }, fact, trusted: true, restartWaitMs: 0 });
  expect(cluster.violations.map(({ what }) => what.slice(0, 3))).toEqual(Array(violations).fill("M1:"));
});

it.each([
  [59_000, 0, 0],
  [61_000, 1, 0],
  [91_000, 0, 1],
])("a wait of %i ms counts %i times as calmed, and has %i violations", async (ms, calmed, violations) => {
  const cluster = new Cluster({ seed: 1, nodes: 1 });
  await new Waits(cluster, "service").until("the time has come", () => cluster.nowMs >= ms);
  expect([cluster.calmedWaits, cluster.violations.length]).toEqual([calmed, violations]);
});

it.each([
  ["wait for the end of their handshake", false, 0],
  ["are still starting after it, because their disks hang", true, 1],
])("the leader and one of its two followers restart, and %s", async (_, isHung, violations) => {
  const cluster = new Cluster({ seed: 1, nodes: 3, settings: { quorumTimeoutMs: 12_000 } });
  const plan = planRun({ seed: 1, nodes: 3, minutes: 0.01 });
  const stage = new Stage(1, cluster, new Nemesis(cluster, calmNetwork, plan.setup.disk, 1), plan);
  for (const name of cluster.nodeNames) cluster.start(name);
  await cluster.runUntil(30_000, () => cluster.leader() !== undefined);
  watchService(stage);
  const survivor = cluster.nodeNames.find((name) => name !== cluster.leader());
  for (const name of cluster.nodeNames.filter((one) => one !== survivor)) {
    // The server keeps the subscription of the dead process, so the new one waits for a reply from its own name.
    cluster.crash(name, 60_000);
    cluster.start(name);
    if (isHung) cluster.host(name).disk.hang();
  }
  await cluster.runUntil(cluster.nowMs + 25_000, () => false);
  const found = cluster.violations.filter(({ what }) => what.startsWith(`${cluster.home} has had a quorum`));
  expect(found).toHaveLength(violations);
  expect(cluster.leader() === undefined).toBe(violations > 0);
});

it.each(["crash", "stop"])("after a %s, a node of a formed cluster keeps its directory", async (end) => {
  const cluster = new Cluster({ seed: 1, nodes: 3, ensembles: {}, members: ["n1", "n2", "n3"] });
  for (const name of cluster.nodeNames) cluster.start(name);
  await cluster.runUntil(30_000, () => cluster.node("n2")?.status().membership.incarnation === 1);
  cluster[end]("n2");
  await cluster.runUntil(cluster.nowMs + 10_000, () => !cluster.isUp("n2"));
  cluster.start("n2");
  expect(cluster.hasDirectoryOf("n2")).toBe(true);
  cluster.crash("n2");
  cluster.replaceDisk("n2");
  expect(cluster.hasDirectoryOf("n2")).toBe(false);
});
