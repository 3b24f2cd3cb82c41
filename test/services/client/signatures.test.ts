// @module-tag keyspace
/** An argument takes effect, or is refused. Source: docs/reference/API.md, "Unknown and misplaced options". */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { codeOf, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("demo");
const work = async () => undefined;
const brief = { timeoutMs: 1 };

/** Returns each call with valid arguments for all its parameters. */
async function allCalls() {
  const client = await cluster().connect();
  const store = client.ensemble("demo");
  const { version } = await store.put("k", 1);
  const [{ admin }, ring, election] = [client, client.ring("bucket"), store.election("boss")];
  const [semaphore, counter] = [store.semaphore("gpu", 2), store.counter("visits")];
  const calls: [(...args: never[]) => unknown, ...unknown[]][] = [
    [client.ensemble, "demo"],
    [client.keyspace, "demo"],
    [client.ring, "bucket", {}],
    [client.leader, "root", {}],
    [client.watchConnection, work],
    [admin.createEnsemble, "new", { members: ["n1"] }, {}],
    [admin.stepDown, "root", {}],
    [store.get, "k", {}],
    [store.put, "k", 2, { ttlMs: 60_000 }],
    [store.create, "new", 2, undefined],
    [store.update, "k", version, 2, {}],
    [store.modify, "k", () => 2, {}],
    [store.modify, "k", {}, () => 2],
    [store.touch, "k", 60_000, {}],
    [store.delete, "k", {}],
    [store.safeDelete, "k", version, {}],
    [store.clear, { prefix: "" }, {}],
    [store.list, {}, {}],
    [store.list().toArray],
    [store.watch, {}, {}],
    [store.mirror, {}, {}],
    [store.atomic],
    [store.transaction, (tx) => tx.put("k", 2), {}],
    [
      (...args: []) =>
        store
          .atomic()
          .put("k", 2)
          .commit(...args),
      {},
    ],
    [
      (...args: ["k", 2]) =>
        store
          .atomic()
          .put(...args)
          .commit(),
      "k",
      2,
      {},
    ],
    [(...args: ["k"]) => store.transaction((tx) => tx.get(...args)), "k", undefined],
    [(...args: ["k"]) => store.transaction((tx) => tx.delete(...args)), "k", undefined],
    [store.lock, "job", work, {}],
    [store.acquire, "job", brief],
    [store.election, "boss"],
    [election.campaign, brief],
    [store.semaphore, "gpu", 2],
    [semaphore.acquire, brief],
    [store.counter, "visits"],
    [counter.add, 1, {}],
    [ring.put, "k", 2, {}],
    [ring.read, "k", {}],
  ];
  return { store, version, calls };
}

it("refuses any argument after the last, and changes nothing", async () => {
  const { store, version, calls } = await allCalls();
  const surplus = fc.anything().filter((value) => value !== undefined);
  const law = fc.asyncProperty(fc.oneof(surplus, fc.constantFrom({ ttlMs: 1 }, work, 5000)), async (extra) => {
    for (const [at, [call, ...args]] of calls.entries()) {
      const code = await codeOf(() => Reflect.apply(call, null, [...args, extra]));
      expect({ at, code }).toEqual({ at, code: "INVALID_ARGUMENT" });
    }
  });
  await fc.assert(law, { numRuns: 20 });
  expect({ entries: await store.list().toArray(), visits: await store.counter("visits").get() }).toEqual({
    entries: [{ key: "k", value: 1, version }],
    visits: 0,
  });
});

it("rejects, and does not throw, in a call that returns a promise", async () => {
  const store = await storeOf(cluster(), "demo");
  await expect(Reflect.apply(store.put, null, ["k", 1, {}, {}])).rejects.toThrow("put(key, value, options)");
});

it("takes the index and the array of `map` and `forEach`, and a trailing undefined", async () => {
  const client = await cluster().connect();
  const [store] = ["demo"].map(client.ensemble);
  expect(await Promise.all(["a", "b"].map(store.counter).map((counter) => counter.get()))).toEqual([0, 0]);
  await Reflect.apply(store.put, null, ["gone", 1, {}, undefined]);
  await store.transaction(async (tx) => {
    await Promise.all(["gone"].map(tx.get));
    await Promise.all(Array.from(["gone"], tx.get));
    ["gone"].forEach(tx.delete);
  });
  expect(await store.get("gone")).toBeUndefined();
});

it("takes them in place of the options of a call on one key, and never for a value", async () => {
  const store = await storeOf(cluster(), "demo");
  const keys = ["mapped", "absent"];
  await store.put("mapped", 1);
  expect(await Promise.all(keys.map(store.get as never))).toMatchObject([{ value: 1 }, undefined]);
  await Promise.all(keys.map(store.delete as never));
  for (const call of [store.put, store.touch])
    expect(await codeOf(Promise.all(keys.map(call as never)))).toBe("INVALID_ARGUMENT");
  expect(await store.getMany(keys)).toEqual([undefined, undefined]);
});

it("names the remedy for a misplaced signal, promise or ttlMs", async () => {
  const store = await storeOf(cluster(), "demo");
  const lifetime = { ttlMs: 5000 } as never;
  await expect(store.get("k", new AbortController().signal as never)).rejects.toThrow("write { signal }");
  await expect(store.put("k", 1, Promise.resolve({}) as never)).rejects.toThrow("await it");
  await expect(store.lock("job", lifetime, work)).rejects.toThrow("session({ ttlMs })");
  await expect(store.semaphore("gpu", 2).acquire(lifetime)).rejects.toThrow("session({ ttlMs })");
  await expect(store.election("boss").campaign(lifetime)).rejects.toThrow("session({ ttlMs })");
});

it("safeDelete needs both its version and its guard", async () => {
  const store = await storeOf(cluster(), "demo");
  const guard = await store.acquire("{t}cleanup");
  const [stale, first, second] = [await store.put("{t}a", 0), await store.put("{t}a", 1), await store.put("{t}b", 1)];
  expect(await codeOf(store.safeDelete("{t}a", stale.version, { guard }))).toBe("PRECONDITION_FAILED");
  await store.safeDelete("{t}a", first.version, { guard });
  await guard.release();
  expect(await codeOf(store.safeDelete("{t}b", second.version, { guard }))).toBe("LOCK_LOST");
  expect(await store.getMany(["{t}a", "{t}b"])).toEqual([undefined, second]);
});

it("takes a field of a selector that is undefined for omitted, unless that would select all keys", async () => {
  const store = await storeOf(cluster(), "demo");
  const entry = await store.put("selected", 1);
  const entries = [entry, ...(await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map((n) => store.put(`selected${n}`, n))))];
  for (const other of ["key", "start", "end"])
    expect(await store.list({ prefix: "selected", [other]: undefined }).toArray()).toEqual(entries);
  expect(await codeOf(() => store.list({ prefix: undefined }))).toBe("INVALID_ARGUMENT");
});

describe("every write refuses", () => {
  const misleading = [
    ["guard: undefined", { guard: undefined }],
    ["a quorum of the ring", { w: 3 }],
    ["a signal in place of its options", new AbortController().signal],
    ["a promise in place of its options", Promise.resolve({})],
    ["a date in place of its options", new Date()],
  ] as const;
  it.each(misleading)("%s", async (_, given) => {
    const [store, options] = [await storeOf(cluster(), "demo"), given as never];
    const before = await store.put("k", 1);
    const writes = {
      put: () => store.put("k", 2, options),
      create: () => store.create("new", 2, options),
      update: () => store.update("k", before.version, 2, options),
      modify: () => store.modify("k", () => 2, options),
      touch: () => store.touch("k", 60_000, options),
      delete: () => store.delete("k", options),
      safeDelete: () => store.safeDelete("k", before.version, options),
      clear: () => store.clear({ key: "k" }, options),
      add: () => store.counter("visits").add(1, options),
      commit: () => store.atomic().put("k", 2).commit(options),
      putOfCommit: () => store.atomic().put("k", 2, options).commit(),
      transaction: () => store.transaction((tx) => tx.put("k", 2), options),
      putOfTransaction: () => store.transaction((tx) => tx.put("k", 2, options)),
    };
    for (const [name, write] of Object.entries(writes))
      expect({ name, code: await codeOf(write) }).toEqual({ name, code: "INVALID_ARGUMENT" });
    expect(await store.get("k")).toEqual(before);
  });
});

it("refuses an option or an argument that the call would not apply", async () => {
  const client = await cluster().connect();
  const store = client.ensemble("demo");
  await store.put("k", "old");
  const calls = {
    valueAsVersion: () => store.update("k", "old", "new"),
    bareArgument: () => store.modifyWith("k", "add", 5 as never),
    optionsAsParts: () => store.modifyWith("k", "add", brief as never),
    quorumOfRead: () => store.get("k", { r: 3 } as never),
    sharedElection: () => store.election("boss").campaign({ mode: "shared" }),
    exclusivePermit: () => store.semaphore("gpu", 2).acquire({ mode: "exclusive" }),
    resolveOfRead: () => client.ring("bucket").read("k", { resolve: work } as never),
  };
  const refusal = { code: "INVALID_ARGUMENT", message: expect.not.stringContaining("no modifier") };
  for (const [name, call] of Object.entries(calls))
    expect({ name, error: await call().catch((error) => error) }).toMatchObject({ name, error: refusal });
});
