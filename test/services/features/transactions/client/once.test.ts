/** A transaction with `once` commits at most once, and each call with its id returns that result (X10). */
import { inspect } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { startTestCluster } from "#api/testing";
import type { Transaction } from "#services/types/public-types";
import { codeOf, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("once");
const pay = (key: string) => async (tx: Transaction) => {
  const total = (((await tx.get(key))?.value as number | undefined) ?? 0) + 1;
  tx.put(key, total);
  return { total };
};
const never = (): never => expect.unreachable("a repeat has run its function");

it("concurrent and later calls return the result of the one commit", async () => {
  const stores = await Promise.all([1, 2, 3, 4].map(() => storeOf(cluster(), "once")));
  const results = await Promise.all(stores.map((store) => store.transaction(pay("sum"), { once: "concurrent" })));
  results.push(await stores[0]!.transaction(never, { once: "concurrent" }));
  expect([results, (await stores[0]!.get("sum"))?.value]).toEqual([Array(5).fill({ total: 1 }), 1]);
});

it.each([undefined, null, false, new Date(5), new Map([[1, 2n]])])("remembers the result %s", async (result) => {
  const store = await storeOf(cluster(), "once");
  const once = `result ${inspect(result)}`;
  await store.transaction(() => result, { once });
  expect(await store.transaction(never, { once })).toEqual(result);
});

it("stores nothing for an error or an unstorable result, and forgets an id after a day", async () => {
  const store = await storeOf(cluster(), "once");
  const options = { once: "failing" };
  await expect(store.transaction(() => Promise.reject(new Error("no")), options)).rejects.toThrow("no");
  const unstorable = store.transaction((tx) => pay("late")(tx).then(() => never), options);
  expect(await codeOf(unstorable)).toBe("INVALID_ARGUMENT");
  expect(await store.transaction(pay("late"), options)).toEqual({ total: 1 });
  await cluster().advance(23 * 3_600_000);
  expect(await store.transaction(never, options)).toEqual({ total: 1 });
  await cluster().advance(2 * 3_600_000);
  expect(await store.transaction(pay("late"), options)).toEqual({ total: 2 });
});

it("a repeat returns the result although its guard is lost", async () => {
  const store = await storeOf(cluster(), "once");
  const guard = await store.acquire("lock");
  await store.transaction(pay("guarded"), { once: "guarded", guard });
  await guard.release();
  expect(await store.transaction(never, { once: "guarded", guard })).toEqual({ total: 1 });
  expect(await codeOf(store.transaction(pay("guarded"), { once: "other", guard }))).toBe("LOCK_LOST");
});

it.each(["the leader", "the client"])(
  "a repeat returns the result if %s finds its guard lost during the work",
  async (who) => {
    const [store, other] = [await storeOf(cluster(), "once"), await storeOf(cluster(), "once")];
    const session = await store.session();
    const guard = await store.acquire(who, { session });
    const work = async (tx: Transaction) => {
      await other.transaction(pay(who), { once: who });
      await (who === "the client" ? session.end() : guard.release());
      return pay(who)(tx);
    };
    expect(await store.transaction(work, { once: who, guard })).toEqual({ total: 1 });
  },
);

it("refuses a bad id", async () => {
  const store = await storeOf(cluster(), "once");
  for (const once of ["", "x".repeat(257), 5 as never, "\ud800"])
    expect(await codeOf(store.transaction(never, { once }))).toBe("INVALID_ARGUMENT");
  expect(await store.transaction(() => 1, { once: "€".repeat(256) })).toBe(1);
});

it("in a keyspace, the id needs the tag of the keys", async () => {
  const client = await cluster().connect();
  await client.admin.ensureKeyspace("sharded", { shards: 2 });
  const store = client.keyspace("sharded");
  await expect(store.transaction(pay("{a}/sum"), { once: "1" })).rejects.toThrow('"once/1" have different tags');
  await store.transaction(pay("{a}/sum"), { once: "{a}/1" });
  expect(await store.transaction(never, { once: "{a}/1" })).toEqual({ total: 1 });
});

it("settles a lost reply itself, unless its own timeout has ended", async () => {
  const own = await startTestCluster({ settings: { requestTimeoutMs: 2000 } });
  onTestFinished(own.stop);
  const store = await storeOf(own, "test");
  own.loseNextReply();
  expect(await store.transaction(pay("sum"), { once: "lost" })).toEqual({ total: 1 });
  own.loseNextReply();
  await expect(store.transaction(pay("sum"), { once: "late", timeoutMs: 1000 })).rejects.toMatchObject({
    code: "UNKNOWN_OUTCOME",
    message: expect.stringContaining("the same once"),
  });
  expect(await store.transaction(never, { once: "late" })).toEqual({ total: 2 });
});

/** Returns how often the function of a transaction runs if its leader is cut off at the commit, and then killed. */
async function runsAcrossKill(): Promise<number> {
  // Without its lease, an isolated leader would refuse the commit, whose receipt expires (R27).
  const own = await startTestCluster({ settings: { requestTimeoutMs: 60_000, trustLease: true } });
  onTestFinished(own.stop);
  const client = await own.connect();
  const store = client.ensemble("test");
  await store.transaction(pay("sum"), { once: "first" });
  const leader = await own.leader("test");
  let runs = 0;
  const work = async (tx: Transaction) => {
    const result = await pay("sum")(tx);
    if ((runs += 1) > 1) return result;
    // The leader gets the commit, and cannot replicate it.
    own.isolate(leader, client);
    void own.leader("test").then(() => own.kill(leader).then(own.heal));
    return result;
  };
  expect(await store.transaction(work, { once: "cut" })).toEqual({ total: 2 });
  expect((await store.get("sum"))?.value).toBe(2);
  await own.stop();
  return runs;
}

it("runs again if a killed leader has not applied the commit", async () => {
  let runs = await runsAcrossKill();
  // If the process has stalled for longer than the lease, the leader refuses the commit, and its successor applies it.
  while (runs === 1) runs = await runsAcrossKill();
  expect(runs).toBe(2);
});
