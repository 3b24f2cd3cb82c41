/** A follower that falls behind is reported, costs bounded memory, and catches up: PROTOCOL R28 and R29. */
import { expect, test } from "vitest";
import { maxBacklogBytes } from "#services/consensus/progress/followers";
import { frequentElections } from "#services/node/election-findings";
import { ensembleName } from "#simulation/cluster";
import { isOf, isReply, Script } from "#test/verification/planted/script";
import { beginDistant, loop, narrow } from "./distant.ts";
import type { Story } from "./story.ts";

const statusOf = (s: Story, name: string) => s.cluster.node(name)?.status();

async function catchUp(s: Story, name: string, keys: number, withinMs: number) {
  const sinceMs = s.nowMs;
  const progress = () => [statusOf(s, name)?.peers[0]?.size?.keys, statusOf(s, name)?.problems.length];
  while (progress().join() !== `${keys},0` && s.nowMs < sinceMs + withinMs) await s.wait(20);
  expect(progress()).toEqual([keys, 0]);
}

async function leaveBehind(seed: string, keys: number, bytes: number) {
  const world = await beginDistant(seed, 80);
  const { s, follower, ensemble } = world;
  s.cluster.crash(follower);
  expect(
    await loop(
      s,
      300,
      (n) => n < keys,
      (n) => ensemble.put(`k${n}`, "x".repeat(bytes)),
    ),
  ).toEqual([]);
  await s.wait(5000);
  return world;
}

test("a lost last write arrives within 5 s, and the leader then stops asking", async () => {
  const { s, leader, follower, ensemble } = await beginDistant("last write", 80);
  const script = new Script(s.cluster);
  script.lose({ to: [follower], holding: isOf("put") });
  await s.settle(ensemble.put("k", "x"));
  await catchUp(s, follower, 1, 5000);
  await s.wait(2000);
  let checks = 0;
  script.notice({ holding: isOf("checkEpoch") }, () => (checks += 1));
  await s.wait(5000);
  expect([checks, statusOf(s, leader)?.peers[0]?.lags]).toEqual([0, []]);
});

test("a write that is lost after a running exchange has passed its key gets another exchange", async () => {
  const { s, follower, ensemble } = await beginDistant("passed", 80);
  const script = new Script(s.cluster);
  script.lose({ to: [follower], holding: isOf("put") });
  const deliver = script.lose({ to: [follower], holding: isReply("objects") });
  let isFetching = false;
  script.notice({ from: [follower], holding: isOf("fetch") }, () => (isFetching = true));
  await s.settle(ensemble.put("first", "x"));
  await s.until("the follower fetches", () => isFetching);
  await s.settle(ensemble.put("second", "x"));
  await s.wait(2000);
  deliver();
  await s.until("the follower is ready", () => statusOf(s, follower)?.problems.length === 0);
  expect(statusOf(s, follower)?.peers[0]?.size?.keys).toBe(2);
});

test("a write that the leader withholds, because it has not heard the follower accept its views, arrives too", async () => {
  const { s, leader, follower, other, api, ensemble } = await beginDistant("withheld", 2);
  new Script(s.cluster).lose({ from: [follower], holding: isReply("granted") });
  await s.settle(api.admin.stepDown(ensembleName, { to: other }));
  await s.leader(leader);
  await s.wait(1000);
  await s.settle(ensemble.put("k", "x"));
  await catchUp(s, follower, 1, 5000);
});

test("a restarted follower stays ready after its one exchange", async () => {
  const { s, follower, api } = await leaveBehind("restart", 10, 1);
  await s.wait(5000);
  s.cluster.start(follower);
  await catchUp(s, follower, 10, 5000);
  for (const endMs = s.nowMs + 3000; s.nowMs < endMs;) expect((await s.settle(api.health())).problems).toEqual([]);
});

test("a hung disk shows in status, metrics, health and the log, and gets a bounded backlog", async () => {
  const { s, leader, follower, api, ensemble } = await beginDistant("hung", 2);
  const problems = async () =>
    (await s.settle(api.health())).problems.flatMap(({ kind, node, ensemble }) =>
      ensemble === "root" ? [] : `${kind} ${node}`,
    );
  let puts = 0;
  new Script(s.cluster).notice({ to: [follower], holding: isOf("put") }, () => (puts += 1));
  s.cluster.host(follower).disk.hang();
  await s.settle(ensemble.put("k0", "x"));
  await s.wait(6000);
  expect(await problems()).toEqual([`replica-lagging ${follower}`]);
  const peers = (await s.settle(api.status())).ensembles[ensembleName]?.peers ?? [];
  expect(peers.flatMap(({ node, lag }) => (lag ? [node, lag.writes, lag.ms > 6000] : []))).toEqual([follower, 1, true]);
  expect(await s.cluster.node(leader)?.metrics()).toContain(
    `quorate_replica_lag_writes{ensemble="demo",replica="${follower}"} 1\n`,
  );
  await s.wait(6000);
  expect(await problems()).toEqual([`disk-hung ${follower}`]);
  expect(s.log.filter(({ message }) => message.includes("hangs"))).toHaveLength(1);
  expect(
    await loop(
      s,
      1,
      (n) => n < 80,
      (n) => ensemble.put(`k${n}`, "x".repeat(500_000)),
    ),
  ).toEqual([]);
  expect(puts).toBeLessThanOrEqual(1 + Math.ceil(maxBacklogBytes / 500_000));
  s.cluster.host(follower).disk.endHang();
  await catchUp(s, follower, 80, 5000);
  expect(await problems()).toEqual([]);
});

test("20,000 keys are caught up in 50 round trips", async () => {
  const { s, follower } = await leaveBehind("many keys", 20_000, 16);
  s.cluster.start(follower);
  await catchUp(s, follower, 20_000, 50 * 80);
});

test.each([
  [20, 2000, 10_000],
  [20, 40, 500_000],
  [4, 10, 500_000],
])("over %i Mbit/s, %i values of %i bytes are caught up in 40 s, without an election", async (mbit, keys, bytes) => {
  const { s, leader, follower } = await leaveBehind("narrow", keys, bytes);
  const epoch = s.epochOf(leader);
  s.cluster.start(follower);
  narrow(s, mbit);
  await catchUp(s, follower, keys, 40_000);
  expect(s.epochOf(leader)).toBe(epoch);
});

test("a winner that is far behind hands over to the complete member", async () => {
  const { s, other, allow } = await electLaggard();
  allow();
  await s.until("the complete member serves", () => s.cluster.leader() === other, 4000);
});

async function electLaggard() {
  const world = await leaveBehind("winner", 400, 50_000);
  const { s, leader, follower, other } = world;
  s.cluster.start(follower);
  narrow(s, 20);
  s.cluster.crash(leader);
  const script = new Script(s.cluster);
  const allow = script.lose({ from: [other], holding: isOf("prepare") });
  await s.until("the lagging member wins", () => s.stateOf(follower) === "leading");
  return { ...world, script, allow };
}

test.each([
  [1, "prepare"],
  [2, "prepare"],
  [1, "handover"],
] as const)("a winner that is far behind hands over again after %i attempts have lost their %s", async (lost, kind) => {
  const { s, follower, other, script, allow } = await electLaggard();
  const deliver = script.lose({ from: [kind === "prepare" ? other : follower], holding: isOf(kind) });
  for (let left = lost; left > 0; left -= 1) {
    await s.until("the lagging member steps down", () => s.stateOf(follower) !== "leading");
    await s.until("the lagging member wins again", () => s.stateOf(follower) === "leading");
  }
  allow();
  deliver();
  await s.until("the complete member serves", () => s.cluster.leader() === other, 4000);
});

test("a winner whose source can never be elected stops handing over, and serves", async () => {
  const { s, follower } = await electLaggard();
  const epochs = new Set();
  const serves = () => {
    if (s.stateOf(follower) === "leading") epochs.add(s.epochOf(follower));
    return s.cluster.leader() === follower;
  };
  await s.until("the lagging member serves", serves, 60_000);
  expect(epochs.size).toBe(4);
});

test("health warns once of frequent elections, until they are five minutes old", async () => {
  const { s, api } = await beginDistant("elections", 2);
  const warnings = async () => (await s.settle(api.health())).warnings.map(({ kind }) => kind);
  for (let n = 0; n < frequentElections; n += 1) {
    if (n <= 5) expect(await warnings()).toEqual([]);
    await s.settle(api.admin.stepDown(ensembleName));
    await s.wait(1000);
  }
  expect(await warnings()).toEqual(["frequent-elections"]);
  await s.wait(300_000);
  expect(await warnings()).toEqual([]);
});
