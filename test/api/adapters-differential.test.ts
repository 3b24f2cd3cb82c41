// @module-tag slow
/**
 * Each adapter against its library's own memory store: the same seeded random calls give the same results.
 * QUORATE_KEYV names a directory in which another version of Keyv is installed.
 */
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import session from "express-session";
import fc from "fast-check";
import type Keyv from "keyv";
import { expect, test } from "vitest";
import { SessionStore } from "#api/express-session";
import { KeyvQuorate } from "#api/keyv";
import { sized } from "#test/support/short-run";
import { storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("cache", "sessions");
const runs = { seed: Number(process.env["QUORATE_SEED"] ?? 1), numRuns: sized(6, 200), endOnFailure: true };
const sequenceOf = <T>(call: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(call, { minLength: 60, maxLength: 80 });

const awkwardKeys = [
  "k",
  "K",
  "a:b",
  "page",
  ":",
  "::",
  "__proto__",
  "\0",
  "\u001fk",
  "\ufeffk",
  "\u{1f600}",
  " ",
  "k".repeat(900),
];
const awkwardValue = fc.oneof(
  fc.jsonValue({ maxDepth: 2, stringUnit: "binary" }),
  fc.constantFrom<unknown>(
    ...["", ":", ":base64:x", "\ufeff", "half \ud83d", null, false, 0, 2 ** 53, "x".repeat(70_000)],
    ...[Buffer.from([0, 255]), new Date(0), { gone: undefined }, JSON.parse('{"__proto__":{"admin":true}}') as unknown],
  ),
);

// ---------------------------------------------------------------------------------------------------------------- Keyv

const keyvDirectory = resolve(process.env["QUORATE_KEYV"] ?? import.meta.dirname);
const { default: AnyKeyv } = createRequire(join(keyvDirectory, "x.js"))("keyv") as { default: typeof Keyv };

const key = fc.constantFrom(...awkwardKeys);
const keys = fc.array(key, { maxLength: 4 });
const separator = fc.constantFrom("::", ":", "/", "\u001f");
const ttl = fc.constantFrom(undefined, 0, 3_600_000, 3_600_000.5, 1e18, Infinity, NaN);
const keyvCall = fc.oneof(
  { weight: 6, arbitrary: fc.tuple(fc.constant("set"), key, awkwardValue, ttl) },
  {
    weight: 2,
    arbitrary: fc.tuple(
      fc.constant("setMany"),
      fc.array(fc.record({ key, value: awkwardValue, ttl }), { maxLength: 4 }),
    ),
  },
  { weight: 5, arbitrary: fc.tuple(fc.constantFrom("get", "has", "delete"), key) },
  { weight: 4, arbitrary: fc.tuple(fc.constantFrom("getMany", "hasMany", "deleteMany"), keys) },
  { weight: 2, arbitrary: fc.tuple(fc.constant("iterator")) },
  { weight: 1, arbitrary: fc.tuple(fc.constant("clear")) },
  { weight: 1, arbitrary: fc.tuple(fc.constant("expire"), key) },
);

async function callKeyv(keyv: Keyv, [method, ...args]: readonly [string, ...unknown[]]): Promise<unknown> {
  if (method === "expire") {
    // The memory store keeps an expired entry until a `get` meets it.
    const expired = args[0] as string;
    return [await keyv.set(expired, 1, -1000), await keyv.has(expired), await keyv.get(expired)];
  }
  const result = (Reflect.get(keyv, method) as (...all: unknown[]) => unknown).apply(keyv, args);
  if (method !== "iterator") return result;
  // The memory store iterates in the order of insertion, and an ensemble in the order of keys.
  const entries = new Map<string, unknown>();
  for await (const [name, value] of result as AsyncIterable<[string, unknown]>) entries.set(name, value);
  return entries;
}

test.each([true, false])("Keyv with two namespaces in one ensemble, and useKeyPrefix: %s", async (useKeyPrefix) => {
  const ensemble = await storeOf(cluster(), "cache");
  const property = fc.asyncProperty(
    sequenceOf(fc.tuple(fc.nat(1), keyvCall)),
    separator,
    async (calls, namespaceSeparator) => {
      await ensemble.clear({ prefix: "" });
      const caches = ["page", "pages"].map((namespace) => ({
        ours: new AnyKeyv({ store: new KeyvQuorate(ensemble), namespace, useKeyPrefix, throwOnErrors: true }),
        theirs: new AnyKeyv({ namespace, useKeyPrefix, throwOnErrors: true }),
      }));
      // Only the wrapper of Keyv 6 has a separator.
      for (const { ours } of caches) Object.assign(ours.store, { namespaceSeparator });
      for (const [at, call] of calls) {
        const { ours, theirs } = caches[at] as (typeof caches)[number];
        expect([call[0], await callKeyv(ours, call)]).toEqual([call[0], await callKeyv(theirs, call)]);
      }
    },
  );
  await fc.assert(property, runs);
});

// ----------------------------------------------------------------------------------------------------- express-session

const hour = 3_600_000;
const cookie = fc.oneof(
  fc
    .constantFrom(hour, 2 * hour, 1e13, -hour)
    .map((ms) => ({ originalMaxAge: ms, expires: new Date(Date.now() + ms) })),
  fc.constantFrom(null, false, undefined, new Date(NaN)).map((expires) => ({ path: "/", expires })),
);
const visit = fc.record({ cookie, data: awkwardValue });
const sessionCall = fc.oneof(
  { weight: 8, arbitrary: fc.tuple(fc.constantFrom("set", "touch"), key, visit) },
  { weight: 6, arbitrary: fc.tuple(fc.constantFrom("get", "get", "destroy"), key) },
  { weight: 3, arbitrary: fc.tuple(fc.constantFrom("all", "all", "length", "length", "clear")) },
);

async function callStore(store: session.Store, [method, ...args]: readonly [string, ...unknown[]]): Promise<unknown> {
  const call = Reflect.get(store, method) as (...all: unknown[]) => void;
  const result = await (promisify(call) as (...all: unknown[]) => Promise<unknown>).apply(store, args);
  // The interface of a store allows null or undefined for a missing session, and an array or an object for all sessions.
  if (method !== "all") return JSON.stringify(result ?? null);
  return Object.values(result as object)
    .map((one) => JSON.stringify(one))
    .toSorted();
}

test("express-session", async () => {
  const ensemble = await storeOf(cluster(), "sessions");
  const property = fc.asyncProperty(sequenceOf(sessionCall), async (calls) => {
    await ensemble.clear({ prefix: "" });
    const [ours, theirs] = [new SessionStore(ensemble), new session.MemoryStore()];
    for (const call of calls)
      expect([call[0], await callStore(ours, call)]).toEqual([call[0], await callStore(theirs, call)]);
  });
  await fc.assert(property, runs);
});
