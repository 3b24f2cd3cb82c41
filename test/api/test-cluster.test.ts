// @module-tag slow
/** `quorate/testing`, as its users call it. Source: docs/guides/TESTING.md. The tests run concurrently, each with a cluster of its own. */
import { describe, it, vi } from "vitest";
import { connect } from "#api/client";
import { connect as connectFromMain } from "#api/quorate";
import { startTestCluster } from "#api/testing";
import { ownVersions } from "#protocol/cluster/features";
import { codeOf, patience, settings } from "#test/support/test-cluster";

describe.concurrent("a test cluster", () => {
  it("refuses more replicas than nodes at once, unless the call has its own timeout", async ({
    expect,
    onTestFinished,
  }) => {
    const cluster = await startTestCluster({ nodes: 1, settings });
    onTestFinished(cluster.stop);
    const refusal = { code: "INVALID_ARGUMENT", message: expect.stringContaining("3 replicas need as many nodes") };
    for (const admin of [(await cluster.connect()).admin, cluster.node("n1")]) {
      await expect(admin.ensureEnsemble("a", { replicas: 3 })).rejects.toMatchObject(refusal);
      await expect(admin.ensureKeyspace("b")).rejects.toMatchObject(refusal);
      expect(await codeOf(admin.ensureEnsemble("a", { replicas: 3 }, { timeoutMs: 200 }))).toBe("TIMEOUT");
    }
    await cluster.node("n1").ensureEnsemble("test", { replicas: 3 });
    await cluster.node("n1").ensureKeyspace("b", { shards: 2, replicas: 1 });
    await cluster.node("n1").ensureKeyspace("b");
    const { admin } = await cluster.connect();
    expect(await codeOf(admin.ensureEnsemble("c", { replicas: 3 }, { signal: AbortSignal.abort() }))).toBe("CANCELLED");
  });

  it("has the ensemble that an application ensures with three replicas, without a warning", async (test) => {
    const cluster = await startTestCluster({ ensembles: ["orders"], settings });
    test.onTestFinished(cluster.stop);
    const logged: unknown[] = [];
    const client = await connectFromMain({ ...cluster.clientOptions, log: (...line) => void logged.push(line) });
    await client.admin.ensureEnsemble("orders", { replicas: 3 });
    test.expect(logged).toEqual([]);
  });

  it("is a managed cluster with every feature", async ({ expect, onTestFinished }) => {
    const cluster = await startTestCluster({ ensembles: ["a", "b"], settings });
    onTestFinished(cluster.stop);
    const names = ["n1", "n2", "n3"];
    expect(names.map((name) => cluster.node(name).status().problems)).toEqual([[], [], []]);
    const client = await connectFromMain(cluster.clientOptions);
    expect(await client.status()).toMatchObject({ nodes: names, heldBack: [], ensembles: { a: { views: [names] } } });
    expect((await client.admin.finalize()).toSorted()).toEqual(ownVersions.features.toSorted());

    const store = client.ensemble("b");
    const watch = store.watch({ prefix: "" });
    await store.lock("job", (guard) => store.put("k", 1, { guard, ttlMs: 3_600_000 }));
    for await (const event of watch) if (JSON.stringify(event).includes('"k"')) break;
    expect(await store.list().toArray()).toMatchObject([{ key: "k", value: 1, expiresInMs: expect.any(Number) }]);
    await client.ring("bucket", { w: 3 }).put("k", 2);
    expect(await client.ring("bucket").get("k")).toContainEqual(expect.objectContaining({ value: 2 }));

    await client.admin.ensureEnsemble("c", { members: ["n2"] });
    expect(await cluster.leader("c")).toBe("n2");
    await client.admin.setAccess("any", { write: ["*"] });
    await client.admin.setAccess("reader", { read: ["b/*"] });
    const reader = (await connect({ ...cluster.clientOptions, user: "reader" })).ensemble("b");
    await vi.waitUntil(async () => (await codeOf(() => reader.get("k"))) === "ok", patience);
    await vi.waitUntil(async () => (await codeOf(() => reader.put("k", 3))) === "FORBIDDEN", patience);
  });

  it("fails over after a kill, and keeps durable data when all nodes restart", async ({ expect, onTestFinished }) => {
    const cluster = await startTestCluster({ settings });
    onTestFinished(cluster.stop);
    const client = await cluster.connect();
    const store = client.ensemble("test");
    await Promise.all([store.put("before", 1), client.ring("bucket", { w: 3 }).put("k", 1)]);
    const first = await cluster.leader("test");
    const node = cluster.node(first);
    const pending = codeOf(() => node.ready("never"));
    await cluster.kill(first);
    await cluster.kill(first);
    const afterKill = [() => cluster.node(first), node.status, node.metrics, node.stop].map(codeOf);
    expect(await Promise.all([pending, ...afterKill])).toEqual(["CLOSED", "CLOSED", "CLOSED", "CLOSED", "ok"]);
    await store.put("after", 2);
    expect(await cluster.leader("test")).not.toBe(first);
    expect(await codeOf(cluster.leader("other"))).toBe("NO_SUCH_ENSEMBLE");

    await Promise.all(["n1", "n2", "n3"].map(cluster.restart));
    expect((await store.list().toArray()).map(({ key }) => key)).toEqual(["after", "before"]);
    expect(await client.ring("bucket", { r: 3 }).get("k")).toMatchObject([{ value: 1 }, { value: 1 }, { value: 1 }]);
  });

  it("loses a write that a killed node had not made durable", async ({ expect, onTestFinished }) => {
    const quick = { tickMs: 10, leaseMs: 0, electionJitterMs: 1, probeDelayMs: 1 };
    const cluster = await startTestCluster({ nodes: 1, settings: { ...settings, ...quick } });
    onTestFinished(cluster.stop);
    const store = (await cluster.connect()).ensemble("test");
    const outcomes = new Set<string>();
    // The kill comes one turn later each time, so it meets every step of the write.
    for (let turns = 0; !outcomes.has("acknowledged, kept"); turns += 1) {
      await store.get("k");
      const abort = new AbortController();
      const put = codeOf(() => store.put("k", turns, { signal: abort.signal }));
      for (let turn = 0; turn < turns; turn += 1) await new Promise(setImmediate);
      await cluster.kill("n1");
      abort.abort();
      await cluster.restart("n1");
      const isKept = (await store.get("k"))?.value === turns;
      outcomes.add(`${(await put) === "ok" ? "acknowledged" : "open"}, ${isKept ? "kept" : "lost"}`);
      expect(outcomes).not.toContain("acknowledged, lost");
    }
    expect(outcomes).toContain("open, lost");
  });

  it("restarts a node that has stopped, or that was killed during its start", async ({ expect, onTestFinished }) => {
    const cluster = await startTestCluster({ nodes: 1, settings });
    onTestFinished(cluster.stop);
    const store = (await cluster.connect()).ensemble("test");
    await store.put("k", 1);
    await cluster.node("n1").stop();
    expect(await codeOf(() => cluster.node("n1"))).toBe("CLOSED");
    expect(await Promise.all([1, 2].map(() => codeOf(() => cluster.restart("n1"))))).toEqual(["CLOSED", "ok"]);
    expect((await store.get("k"))?.value).toBe(1);
  });

  it("kills a client, which releases nothing and sends nothing more", async ({ expect, onTestFinished }) => {
    const cluster = await startTestCluster({ settings });
    onTestFinished(cluster.stop);
    const [victim, other] = [await connect(cluster.clientOptions), await cluster.connect()];
    const [dying, store] = [victim.ensemble("test"), other.ensemble("test")];
    const session = await dying.session({ ttlMs: 3_600_000 });
    const lock = await dying.acquire("long", { session });
    await dying.put("registered", 1, { session });
    await dying.acquire("short", { session: await dying.session({ ttlMs: 3000 }) });
    await store.acquire("taken");
    const waiting = codeOf(dying.acquire("taken", { session }));
    await dying.get("registered");

    await cluster.kill(victim);
    const later = [() => dying.put("late", 1), () => victim.status(), () => cluster.kill(victim), victim.close];
    expect(await Promise.all([waiting, ...later.map(codeOf)])).toEqual(["CLOSED", "CLOSED", "CLOSED", "ok", "ok"]);
    expect([lock.isHeld, lock.signal.aborted]).toEqual([false, true]);
    await Promise.allSettled([lock.release(), session.end()]);
    // The short session expires, and the long one keeps its lock and its key.
    await store.acquire("short");
    expect(await store.acquire("long", { ifAvailable: true })).toBeUndefined();
    expect((await store.list().toArray()).map(({ key }) => key)).toEqual(["registered"]);
  });

  it("isolates a leader together with a client, and heals", async ({ expect, onTestFinished }) => {
    const cluster = await startTestCluster({ settings });
    onTestFinished(cluster.stop);
    const [inside, outside] = [await connect(cluster.clientOptions), await cluster.connect()];
    await outside.ensemble("test").put("k", 1);
    const first = await cluster.leader("test");
    cluster.isolate(first, inside);
    const second = cluster.leader("test");
    await outside.ensemble("test").put("k", 2);
    expect(await second).not.toBe(first);
    expect(Object.keys((await inside.status()).versions)).toEqual([first]);
    expect(await codeOf(() => inside.ensemble("test").get("k", { timeoutMs: 50 }))).toMatch(/UNAVAILABLE|TIMEOUT/);
    cluster.heal();
    expect((await inside.ensemble("test").get("k"))?.value).toBe(2);
  });

  it("has no leader while no partition has a majority", async ({ expect, onTestFinished }) => {
    const short = { tickMs: 20, leaseMs: 0, followerTimeoutMs: 100, electionJitterMs: 20, requestTimeoutMs: 1 };
    const cluster = await startTestCluster({ settings: short });
    onTestFinished(cluster.stop);
    cluster.isolate("n1");
    cluster.isolate("n2");
    expect(await codeOf(() => cluster.leader("test"))).toBe("UNAVAILABLE");
  });

  it("rejects bad arguments, and every call after its stop", async ({ expect }) => {
    const [cluster, other] = await Promise.all([
      startTestCluster({ nodes: 1, settings }),
      startTestCluster({ ensembles: [] }),
    ]);
    const [client, foreign] = await Promise.all([cluster.connect(), other.connect()]);
    const expected: [string, () => unknown][] = [
      ["NOT_IN_CLUSTER", () => cluster.node("n2")],
      ["NOT_IN_CLUSTER", () => cluster.kill("n2")],
      ["NOT_IN_CLUSTER", () => cluster.restart("constructor")],
      ["NOT_IN_CLUSTER", () => cluster.isolate("n1", "n2")],
      ["INVALID_ARGUMENT", () => cluster.kill(undefined as never)],
      ["INVALID_ARGUMENT", () => cluster.kill(foreign)],
      ["INVALID_ARGUMENT", () => cluster.kill(client.ensemble("test") as never)],
      ["INVALID_ARGUMENT", () => cluster.leader("no name")],
      ["INVALID_ARGUMENT", () => cluster.isolate()],
      ["INVALID_ARGUMENT", () => cluster.isolate("n1", foreign)],
      ["INVALID_ARGUMENT", () => cluster.isolate(["n1"] as never)],
      ["INVALID_ARGUMENT", () => Reflect.apply(cluster.connect, cluster, [{ user: "alice" }])],
      ["NO_SUCH_ENSEMBLE", () => other.leader("test")],
      ["CONFIG", () => connect({ ...cluster.clientOptions, cluster: "shop" })],
      ["CONFIG", () => connect({ ...cluster.clientOptions, user: "nodes" })],
      ["CONFIG", () => connect({ ...cluster.clientOptions, timeoutMs: 0 })],
    ];
    expect(await Promise.all(expected.map(([, call]) => codeOf(call)))).toEqual(expected.map(([code]) => code));
    // A refused `isolate` has cut nothing off.
    await client.ensemble("test").put("k", 1);

    const connecting = codeOf(cluster.connect);
    await Promise.all([cluster.stop(), cluster[Symbol.asyncDispose](), other.stop()]);
    const closed = [
      ...[cluster.connect, cluster.heal, () => connect(cluster.clientOptions), () => client.ensemble("test").get("k")],
      ...[cluster.node, cluster.leader, cluster.kill, cluster.restart, cluster.isolate].map((call) => () => call("n1")),
    ];
    expect(new Set(await Promise.all([connecting, ...closed.map(codeOf)]))).toEqual(new Set(["CLOSED"]));
  });

  it.for([
    null,
    3,
    { node: 3 },
    ...[0, -1, 1.5, 31, "3", null].map((nodes) => ({ nodes })),
    ...["test", ["root"], ["a", "a"], ["a b"], [""], [1], null].map((ensembles) => ({ ensembles })),
    ...[null, [], { tick: 1 }, { tickMs: 1000 }].map((bad) => ({ settings: bad })),
  ])("rejects the options %j", async (options, { expect }) => {
    expect(await codeOf(() => startTestCluster(options as never))).toBe("CONFIG");
  });
});

it("a stall of the process causes no election, and fails no request", async ({ expect, onTestFinished }) => {
  const short = { tickMs: 25, leaseMs: 50, followerTimeoutMs: 100, quorumTimeoutMs: 75 };
  const cluster = await startTestCluster({ settings: { ...settings, ...short } });
  onTestFinished(cluster.stop);
  const client = await cluster.connect();
  const before = await client.pingQuorum("test");
  // The stall comes one turn later each time, so it meets every step of the write.
  for (let turns = 0; turns < 6; turns += 1) {
    const put = client.ensemble("test").put("k", turns);
    for (let turn = 0; turn < turns; turn += 1) await new Promise(setImmediate);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * short.followerTimeoutMs);
    await put;
  }
  expect(await client.pingQuorum("test")).toEqual(before);
});

it("load on a slow machine causes no election, and entries still expire", async ({ expect, onTestFinished }) => {
  const short = { tickMs: 25, leaseMs: 50, followerTimeoutMs: 100, quorumTimeoutMs: 75 };
  const cluster = await startTestCluster({ settings: { ...settings, ...short } });
  onTestFinished(cluster.stop);
  const client = await cluster.connect();
  const store = client.ensemble("test");
  const stall = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  const before = await client.pingQuorum("test");
  // The cluster is never idle, so overdue timers fire while quorum rounds are open.
  const calls: Promise<string>[] = [];
  for (let turn = 0; turn < 120; turn += 1) {
    calls.push(codeOf(store.put(`k${turn % 20}`, turn, { ttlMs: 50 })), codeOf(store.get(`k${(turn + 5) % 20}`)));
    await new Promise(setImmediate);
    stall(short.tickMs);
  }
  expect(new Set(await Promise.all(calls))).toEqual(new Set(["ok"]));
  await store.put("brief", 1, { ttlMs: 200 });
  stall(300);
  expect(await store.get("brief")).toBeUndefined();
  expect(await client.pingQuorum("test")).toEqual(before);
});

it("a test cluster runs under fake timers, and is found through NATS_URL", async ({ expect, onTestFinished }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs());
  const cluster = await startTestCluster({ nodes: 1, settings });
  onTestFinished(cluster.stop);
  vi.stubEnv("NATS_URL", cluster.clientOptions.servers);
  const store = (await connect({ cluster: "test" })).ensemble("test");
  const lock = await store.acquire("job");
  await store.put("k", 1, { ttlMs: 3_600_000 });
  vi.advanceTimersByTime(86_400_000);
  expect([lock?.isHeld, (await store.get("k"))?.value, vi.getTimerCount()]).toEqual([true, 1, 0]);
});
