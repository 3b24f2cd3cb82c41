/** Heartbeats, epoch checks and renewals wait only for what they depend on: decision 0044. */
import { beforeAll, expect, test } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { beginDistant, loop, narrow, openLoop } from "./distant.ts";
import { beginStory, type Story } from "./story.ts";

beforeAll(async () => void (await Promise.all([loadLocks(), loadTransactions()])));

const patient = { timeoutMs: 120_000 };
const isLedByAnother = (s: Story, leader: string) => () => (s.cluster.leader() ?? leader) !== leader;

/** Raises the fsyncs of all nodes in steps, so that they can measure them. */
async function slowDisks(s: Story, toMs: number): Promise<void> {
  const writer = s.client(60_000);
  for (let ms = toMs / 8; ms <= toMs; ms *= 2) {
    for (const name of s.cluster.nodeNames) s.cluster.host(name).disk.fsyncUs = ms * 1000;
    for (let n = 0; n < 3; n += 1) await writer.put("k", "slow");
  }
}

test.each([
  ["its own", 9000, 10, "no", Infinity, 800],
  ["its own", 2400, 900, "all", 2, 20],
  ["its own", 150, 30_000, "all", 4, 20],
  ["its own", 8, 500_000, "all", 4, 20],
  ["another's", 150, 30_000, "all", 4, 20],
  ["another's", 20, 500_000, "all", 8, 20],
  ["another's", 16, 500_000, "all", 4, 20],
  ["another's", 16, 500_000, "all", 4, 80],
  ["another's", 30, 300_000, "all", 4, 20],
  ["another's", 200, 30_000, "the followers'", 2, 20],
])(
  "a lock outlasts %s backlog of %i puts of %i bytes, with %s links at %d Mbit/s",
  async (whose, count, bytes, links, mbit, ms) => {
    const { s, ensemble, follower, other } = await beginDistant("backlog", ms);
    const lock = await s.settle(ensemble.acquire("job"));
    const writer = whose === "its own" ? ensemble : s.client().ensemble;
    if (links !== "no") narrow(s, mbit, links === "all" ? undefined : [follower, other]);
    const failures = await loop(
      s,
      count,
      (n) => n < count,
      (n) => writer.put(`k${n}`, "x".repeat(bytes), patient),
    );
    expect([failures.slice(0, 1), lock.isHeld]).toEqual([[], true]);
  },
);

test.each([
  [1, 200, 100_000, 8],
  [1, 30, 500_000, 8],
  [16, 400, 30_000, 4],
])(
  "a lock outlasts the first reads of %i clients: %i of %i bytes at %d Mbit/s",
  async (clients, count, bytes, mbit) => {
    const { s, ensemble } = await beginDistant("reads", 20);
    await s.settle(ensemble.put("large", "x".repeat(bytes)));
    const lock = await s.settle(ensemble.acquire("job"));
    const readers = Array.from({ length: clients }, (_, n) => (n === 0 ? ensemble : s.client().ensemble));
    narrow(s, mbit);
    const failures = await loop(
      s,
      count,
      (n) => n < count,
      async (n) => readers[n % clients]?.get("large", patient),
    );
    expect([failures.slice(0, 1), lock.isHeld]).toEqual([[], true]);
  },
);

test.each([true, false])("reads and renewals wait for no disk, with trustLease %s", async (trustLease) => {
  const s = beginStory("slow disks", { settings: { trustLease, directoryAgeMs: 8000 } });
  const { ensemble } = s.client();
  const lock = await s.settle(ensemble.acquire("job"));
  const leader = await s.leader();
  const epoch = s.epochOf(leader);
  await slowDisks(s, 1000);
  const { outcomes } = await openLoop(s, 4, (n) =>
    n % 2 === 0 ? ensemble.put(`k${n}`, "v", patient) : ensemble.get("idle", { timeoutMs: 100 }),
  );
  expect([new Set(outcomes), lock.isHeld, s.epochOf(leader)]).toEqual([new Set(["ok"]), true, epoch]);
});

test("a new fact that waits for slow disks deposes no leader", async () => {
  const s = beginStory("slow change", { nodes: 4, members: ["n1", "n2", "n3"] });
  await slowDisks(s, 800);
  const epoch = s.epochOf(await s.leader());
  expect([await s.change("+n4"), s.epochOf(await s.leader())]).toEqual(["ok", epoch]);
});

test.each([
  ["a commit of 400 keys", 400, 10],
  ["a commit of 1,000 keys", 1000, 10],
  ["a large value", 1, 500_000],
])("a leader that freezes after %s is replaced within 1 s", async (_, keys, bytes) => {
  const { s, leader, ensemble } = await beginDistant("frozen", 2);
  const commit = ensemble.atomic();
  for (let n = 0; n < keys; n += 1) commit.put(`k${n}`, "x".repeat(bytes));
  await s.settle(commit.commit());
  await s.wait(20);
  s.cluster.pause(leader, "pause");
  await s.until("another node leads", isLedByAnother(s, leader), 1000);
});

test("a leader whose disk hangs says so, and hands over within 11 s without failing a call", async () => {
  const { s, leader, ensemble } = await beginDistant("hung", 2);
  s.cluster.host(leader).disk.hang();
  const endMs = s.nowMs + 11_000;
  const failures = await loop(
    s,
    1,
    () => s.nowMs < endMs,
    (n) => ensemble.put(`k${n % 5}`, "v"),
  );
  expect([failures, isLedByAnother(s, leader)(), s.nowMs < endMs + 50]).toEqual([[], true, true]);
  expect(JSON.stringify(s.log)).toContain("its disk hangs");
});

test("the only member stays the leader while its disk stalls", async () => {
  const s = beginStory("stall", { nodes: 1 });
  const alice = s.client(60_000);
  await alice.put("a", "before");
  const epoch = s.epochOf("n1");
  s.cluster.host("n1").disk.fsyncUs = 4_000_000;
  await alice.put("b", "during");
  expect(s.epochOf("n1")).toBe(epoch);
});

test("an ended session stays ended, also if an earlier leader has granted its lock", async () => {
  const { s, api, ensemble } = await beginDistant("ended", 2);
  const session = await s.settle(ensemble.session({ ttlMs: 60_000 }));
  await s.settle(ensemble.acquire("job", { session }));
  await s.settle(api.admin.stepDown("demo"));
  await s.wait(2000);
  await s.settle(session.end());
  s.cluster.crash(await s.leader());
  expect((await s.settle(s.client().ensemble.acquire("job"), 3000)).isHeld).toBe(true);
});

test.each([1, 20])("%i writes a second of other keys do not wait for a busy key", async (perSecond) => {
  const { s, ensemble } = await beginDistant("busy key", 40);
  const value = "x".repeat(3000);
  const isOther = (n: number) => n % (100 / perSecond) === 0;
  const { outcomes } = await openLoop(s, 100, (n) =>
    isOther(n) ? ensemble.put(`k${n}`, value, { timeoutMs: 300 }) : ensemble.put("busy", value, { ttlMs: 60_000 }),
  );
  expect(outcomes).toContain("UNAVAILABLE");
  expect(new Set(outcomes.filter((_, n) => isOther(n)))).toEqual(new Set(["ok"]));
});

test.each(["ensemble", "ring"])(
  "48 clients that overload the links of the %s get more than half of them",
  async (store) => {
    const { s } = await beginDistant("many", 10, store === "ring");
    const clients = Array.from({ length: 48 }, () => s.client().client);
    const stores = clients.map(({ api, ensemble }) => (store === "ring" ? api.ring("b") : ensemble));
    await s.settle(Promise.all(stores.map((one, n) => one.put(`first${n}`, 0))));
    narrow(s, 2);
    const capacity = 2e6 / (8 * 3200 * (store === "ring" ? 1 : 2));
    const { served } = await openLoop(s, 3 * capacity, async (n) => stores[n % 48]?.put(`k${n}`, "x".repeat(3000)));
    expect(served).toBeGreaterThan(capacity / 2);
  },
);

test("64 clients whose first puts overload the ring get more than half of its links", async () => {
  const { s } = await beginDistant("cold", 20, true);
  const rings = Array.from({ length: 64 }, () => s.client().client.api.ring("b"));
  narrow(s, 4);
  const capacity = 4e6 / (8 * 10_200);
  const { served } = await openLoop(s, 3 * capacity, async (n) => rings[n % 64]?.put(`k${n}`, "x".repeat(10_000)));
  expect(served).toBeGreaterThan(capacity / 2);
});

test.each([
  [16, 100_000],
  [64, 20_000],
])("%i new clients that overload a leader's link with %i bytes a put get most of it", async (clients, bytes) => {
  const { s } = await beginDistant("crowd", 20);
  const stores = Array.from({ length: clients }, () => s.client().ensemble);
  narrow(s, 8);
  const capacity = 8e6 / (2 * 8 * (bytes + 200));
  const { served } = await openLoop(s, 3 * capacity, async (n) => stores[n % clients]?.put(`k${n}`, "x".repeat(bytes)));
  expect(served / capacity).toBeGreaterThan(0.8);
});
