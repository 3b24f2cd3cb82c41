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

vitest.test(
  "without key prefixes, an entry of version 0.1.0 is found, and does not return after it was replaced",
  async () => {
    await store.put("bare", JSON.stringify({ value: "old" }));
    const keyv = new Keyv({ store: made(), useKeyPrefix: false });
    vitest.expect(await keyv.get("bare")).toBe("old");
    await keyv.set("bare", "new");
    await keyv.clear();
    vitest.expect(await keyv.get("bare")).toBeUndefined();
  },
);

vitest.test("without a namespace, clear and iterator reach all that Keyv has written, and nothing else", async () => {
  await store.clear({ prefix: "" });
  await durable(createMachine({ id: "order", after: { 60_000: {} } }), { store }).start("o1");
  const lookalikes = ["{}", '{"value":1,"unit":"kg"}', '{"value":', '{"expires":1}', { value: 1 }, { expires: 1 }];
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
  await fc.assert(law, { numRuns: 30 });
});
