/** A late write ends a leadership only if that pays. Source: PROTOCOL R31, and RECOVERY.md, "A disk hangs". */
import fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { loadWatches } from "#services/features/watches/client/watch";
import { Cluster } from "#simulation/cluster";
import { Waits } from "#simulation/workloads/waits";
import { beginDistant, loop } from "./distant.ts";

beforeAll(async () => void (await Promise.all([loadLocks(), loadTransactions(), loadWatches()])));

const passingCalls = {
  get: (store) => store.get("k0"),
  getMany: (store) => store.getMany(["k0", "k1"]),
  put: (store, n) => store.put(`k${n % 3}`, n),
  expiring: (store, n) => store.put(`t${n}`, n, { ttlMs: 500 }),
  delete: (store, n) => store.delete(`k${n % 3}`),
  counter: (store, n) => store.counter("c").add(1, { once: `${n}` }),
  lock: async (store) => (await store.acquire("job")).release(),
  transaction: (store, n) => store.transaction(async (tx) => tx.put("b", (await tx.get("k0"))?.value ?? n)),
};

test("stalls of the leader's disk below 10 s delay no call but lists and watches, and cause no election", async () => {
  const calls = fc.subarray(Object.keys(passingCalls), { minLength: 1 });
  const stalls = fc.array(fc.integer({ min: 1500, max: 9000 }), { minLength: 1, maxLength: 3 });
  const property = fc.asyncProperty(calls, stalls, async (names, stallsMs) => {
    const { s, leader } = await beginDistant("stalls", 2);
    const epoch = s.epochOf(leader);
    const { disk } = s.cluster.host(leader);
    let n = 0;
    for (const ms of stallsMs) {
      disk.hang();
      const { ensemble } = s.client();
      for (const endMs = s.nowMs + ms; s.nowMs < endMs; await s.wait(200))
        for (const name of names) await s.settle(passingCalls[name](ensemble, n++), 200);
      disk.endHang();
      await s.wait(1000);
    }
    expect([s.cluster.leader(), s.epochOf(leader)]).toEqual([leader, epoch]);
  });
  const examples = [[Object.keys(passingCalls), [9000]]];
  await fc.assert(property, { numRuns: 12, examples, endOnFailure: true });
});

test.each([
  ["a list", (store) => store.list().toArray()],
  ["a mirror", (store) => store.mirror({ prefix: "" })],
  ["a snapshot", (store) => store.snapshot()],
  ["a clear", (store) => store.clear({ prefix: "k" })],
])("%s is answered by the next leader, long before the disk counts as hung", async (_, call) => {
  const { s, leader, ensemble } = await beginDistant("waiting call", 2);
  s.cluster.host(leader).disk.hang();
  await s.settle(ensemble.put("k0", 1));
  const beganMs = s.nowMs;
  await s.settle(call(ensemble));
  expect(s.nowMs - beganMs).toBeLessThan(3500);
});

test("a long queue for the hung disk ends the leadership before 10 s have passed", async () => {
  const { s, leader, ensemble } = await beginDistant("long queue", 2);
  s.cluster.host(leader).disk.hang();
  const beganMs = s.nowMs;
  const put = (n: number) => ensemble.put(`k${n % 2}`, "x".repeat(500_000));
  expect(await loop(s, 2, (n) => n < 120, put)).toEqual([]);
  await s.leader(leader);
  expect(s.nowMs - beganMs).toBeLessThan(4000);
});

test.each([
  ["any member", false],
  ["a chosen member", true],
])("stepDown to %s is answered although the leader's disk hangs", async (_, isChosen) => {
  const { s, leader, follower, api, ensemble } = await beginDistant("step down", 2);
  s.cluster.host(leader).disk.hang();
  await s.settle(ensemble.put("k", 1));
  await s.wait(300);
  await s.settle(api.admin.stepDown("demo", { to: isChosen ? follower : undefined, timeoutMs: 20_000 }), 3000);
  expect(await s.leader(leader)).toEqual(isChosen ? follower : expect.any(String));
});

test.each([
  ["the ensemble that is written", "busy"],
  ["an idle ensemble of that node", "idle"],
])("a change of members passes a leader whose disk stalls, for %s", async (_, changed) => {
  const cluster = new Cluster({ seed: 1, nodes: 4, ensembles: {}, members: ["n1", "n2", "n3", "n4"] });
  const waits = new Waits(cluster, "service");
  for (const name of cluster.nodeNames) cluster.start(name);
  const client = cluster.client("admin");
  for (const name of ["busy", "idle"]) {
    await waits.ask(client, "the creation", (admin) => admin.ensureEnsemble(name, { members: ["n1", "n2", "n3"] }));
    await waits.pass(3000);
    // The client sends its commands to n1, which relays them to the leader.
    await waits.ask(client, "the handover", (admin) => admin.stepDown(name, { to: "n2" }));
  }
  await waits.pass(3000);
  cluster.host("n2").disk.hang();
  await waits.ask(client, "a put", () => client.api.ensemble("busy").put("k", 1));
  await waits.pass(3000);
  expect(cluster.leader(changed)).toBe("n2");
  const beganMs = cluster.nowMs;
  await waits.ask(client, "the change", (admin) => admin.updateMembers(changed, [{ add: "n4" }]));
  expect(cluster.nowMs - beganMs).toBeLessThan(3000);
});
