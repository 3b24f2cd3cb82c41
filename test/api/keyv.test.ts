// @module-tag keyspace
/** Keyv's own test suite over an ensemble. */
import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import fc from "fast-check";
import Keyv from "keyv";
import * as vitest from "vitest";
import { createMachine } from "xstate";
import { durable } from "#api/actors";
import { KeyvQuorate } from "#api/keyv";
import type { EnsembleClient } from "#services/types/public-types";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { clientOf, ended, serving } from "../services/features/locks/clients.ts";

const shared = useTestCluster("cache");
let store: EnsembleClient;

vitest.beforeAll(async () => {
  store = await storeOf(shared(), "cache");
});

const made = (): KeyvQuorate => new KeyvQuorate(store);

keyvTestSuite(vitest as never, Keyv, made as never);
keyvIteratorTests(vitest as never, Keyv, made as never);

vitest.test("entries expire in the ensemble, too", async () => {
  const cluster = await serving();
  const { store: other } = clientOf(cluster, "b");
  const keyv = new Keyv({ store: new KeyvQuorate(other), namespace: "codes" });
  await ended(cluster, keyv.set("alice", 4711, 1000));
  vitest.expect((await ended(cluster, other.get("codes:alice")))?.expiresInMs).toBeLessThanOrEqual(1010);
  await cluster.clock.advance(1500);
  vitest.expect(await ended(cluster, other.get("codes:alice"))).toBeUndefined();
});

vitest.test.for([{}, { useKeyPrefix: false }, { serialize: undefined, deserialize: undefined }])(
  "an entry ends at Keyv's deadline although it lives on in the ensemble, with the options %o",
  async (options, { onTestFinished }) => {
    const adapter = made();
    const keyv = new Keyv({ store: adapter, namespace: "overdue", ...options } as never);
    vitest.vi.useFakeTimers();
    onTestFinished(() => void vitest.vi.useRealTimers());
    await keyv.clear();
    await keyv.set("ended", "text", 600_000);
    await keyv.set("empty", undefined, 600_000);
    // A field of the application's value is no deadline.
    await keyv.set("lasting", { name: "x", expires: 1 });
    await keyv.set("later", 1, 600_001);
    vitest.vi.advanceTimersByTime(600_001);

    vitest.expect(await keyv.has("ended")).toBe(false);
    vitest.expect(await keyv.hasMany(["ended", "empty", "lasting", "later"])).toEqual([false, false, true, true]);
    const key = "useKeyPrefix" in options ? "ended" : "overdue:ended";
    vitest.expect([await adapter.get(key), await adapter.getMany([key])]).toEqual([undefined, [undefined]]);
    const listed: string[] = [];
    for await (const [name] of adapter.iterator("overdue")) listed.push(name.replace("overdue:", ""));
    vitest.expect(listed).toEqual(["lasting", "later"]);
    vitest.expect(await store.list({ prefix: "overdue" }).toArray()).toHaveLength(4);
    vitest.expect([await keyv.delete("ended"), await keyv.delete("later")]).toEqual([false, true]);
  },
);

vitest.test("a client in the place of an ensemble is refused", () => {
  vitest.expect(() => new KeyvQuorate({ ensemble: () => store } as never)).toThrow("takes an ensemble");
});

vitest.describe("instances of Keyv with two namespaces on one store", () => {
  const refusal = vitest.expect.objectContaining({ code: "INVALID_ARGUMENT" }) as Error;

  vitest.test("are refused, and the first stays as it was", async () => {
    const one = made();
    const pages = new Keyv({ store: one, namespace: "pages" });
    vitest.expect(() => new Keyv({ store: one, namespace: "tokens" })).toThrow(refusal);
    await pages.set("k", 1);
    await pages.clear();
    vitest.expect(await pages.get("k")).toBeUndefined();
  });

  vitest.test("keep their entries if the store was in use, and refuse the calls that could confuse them", async () => {
    const one = made();
    const pages = new Keyv({ store: one, namespace: "pages", throwOnErrors: true });
    await pages.set("k", "page");
    const tokens = new Keyv({ store: one, namespace: "tokens" });
    await tokens.set("k", "token");
    await vitest.expect(pages.clear()).rejects.toThrow(refusal);
    await vitest.expect(pages.iterator?.(undefined).next()).rejects.toThrow(refusal);
    vitest.expect([await pages.get("k"), await tokens.get("k")]).toEqual(["page", "token"]);
  });

  vitest.test("are not assumed when one instance changes its namespace", async () => {
    const keyv = new Keyv({ store: made(), throwOnErrors: true });
    keyv.namespace = "renamed";
    await keyv.set("k", 1);
    await keyv.clear();
    vitest.expect(await keyv.get("k")).toBeUndefined();
  });
});

/** Values of an application that resemble those of Keyv. */
const lookalikes = ["{}", '{"value":true}', '{"value":1,"expires":null}', '{"value":', '{"expires":1}', { value: 1 }];

vitest.test("without key prefixes, a cache neither reads nor deletes the application's key of that name", async () => {
  const cache = new Keyv({ store: made(), useKeyPrefix: false });
  for (const value of lookalikes) {
    await store.put("bare", value);
    vitest.expect(await cache.has("bare")).toBe(false);
    await cache.set("bare", "cached");
    await cache.delete("bare");
    vitest.expect((await store.get("bare"))?.value).toEqual(value);
  }
});

vitest.test("without a namespace, an unmarked value of release 0.10.0 is read, replaced and deleted", async () => {
  const cache = new Keyv({ store: made(), namespace: undefined });
  for (const key of ["replaced", "deleted"]) await store.put(key, '{"value":"old"}');
  vitest.expect(await cache.get(["replaced", "deleted"])).toEqual(["old", "old"]);
  await cache.set("replaced", "new");
  // Release 0.10.0 reads this form too.
  vitest.expect((await store.get("replaced"))?.value).toEqual({ "quorate/keyv": '{"value":"new"}' });
  vitest.expect(await cache.delete("deleted")).toBe(true);
});

// Keyv 6 needs Node.js 22, so this test makes its calls. adapters-differential.test.ts can run the real one.
vitest.test("under Keyv 6, iterator yields all keys of a namespace, whatever the separator is", async () => {
  const adapter = made();
  Reflect.get(adapter, "capabilities");
  const law = fc.asyncProperty(fc.string({ maxLength: 2 }), fc.string(), async (separator, name) => {
    const key = `wrapped${separator}${name}`;
    await adapter.set(key, '{"value":1}');
    const listed: unknown[] = [];
    for await (const entry of adapter.iterator("wrapped")) listed.push(entry);
    await adapter.delete(key);
    vitest.expect(listed).toEqual([[key, '{"value":1}']]);
  });
  await fc.assert(law, { numRuns: 30 });
});

vitest.test("without a namespace, clear and iterator reach what the cache has written, and nothing else", async () => {
  await store.clear({ prefix: "" });
  await durable(createMachine({ id: "order", after: { 60_000: {} } }), { store }).start("o1");
  const serializers = [
    {},
    { serialize: undefined, deserialize: undefined },
    { serialize: (data) => `v1 ${JSON.stringify(data)}`, deserialize: (text) => JSON.parse(text.slice(3)) },
  ];
  const values = fc.array(fc.oneof(fc.string(), fc.integer(), fc.constantFrom(...lookalikes)), { maxLength: 6 });
  const law = fc.asyncProperty(fc.constantFrom(...serializers), values, values, async (serializer, own, cached) => {
    for (const [at, value] of own.entries()) await store.put(`own/${at}`, value);
    const before = await store.list().toArray();
    const cache = Object.assign(new Keyv({ store: made(), namespace: undefined }), serializer);
    const entries = cached.map((value, at) => [`page::${at}`, value] as const);
    for (const [key, value] of entries) await cache.set(key, value);
    vitest.expect(await cache.get(entries.map(([key]) => key))).toEqual(cached);
    const listed: unknown[] = [];
    for await (const [key] of made().iterator()) listed.push(key);
    vitest.expect(listed).toEqual(entries.map(([key]) => key));
    await cache.clear();
    vitest.expect(await store.list().toArray()).toEqual(before);
  });
  await fc.assert(law, { numRuns: 30, examples: [[{}, lookalikes, lookalikes]] });
});
