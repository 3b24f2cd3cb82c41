/** A rewrite never makes an entry permanent, frees it from its session or undoes a `touch`, unless the caller says so (T5). */
import "#services/features/transactions/client/transaction";
import { inspect } from "node:util";
import fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startTestCluster, type TestCluster } from "#api/testing";
import type { EnsembleClient, Keyspace, WriteOptions } from "#services/types/public-types";
import { codeOf, settings } from "#test/support/test-cluster";
import { beginStory } from "#test/verification/scenarios/story";

const hour = 3_600_000;
type Store = EnsembleClient<number> | Keyspace<number>;
type Lifetime = Pick<WriteOptions, "ttlMs" | "keepTtl">;
let cluster: TestCluster;
let keys = 0;
const newKey = (): string => `key${(keys += 1)}`;
const hoursOf = (entry: { readonly expiresInMs?: number } | undefined) =>
  entry?.expiresInMs && Math.round(entry.expiresInMs / hour);

beforeAll(async () => {
  const modifiers = { next: (value: unknown) => Number(value) + 1, same: (value: unknown) => value };
  cluster = await startTestCluster({ settings, modifiers });
  await (await cluster.connect()).admin.ensureKeyspace("sharded", { shards: 2 });
});
afterAll(() => cluster.stop());

const choosing: Record<string, (store: Store, key: string, options?: Lifetime) => Promise<unknown>> = {
  modify: (store, key, options) => store.modify(key, (value = 0) => value + 1, options),
  modifyWith: (store, key, options) => store.modifyWith(key, "next", {}, options),
  unchanged: (store, key, options) => store.modifyWith(key, "same", {}, options),
  transaction: (store, key, options) => store.transaction((tx) => tx.get(key).then(() => tx.put(key, 1, options))),
};
const ways: typeof choosing = {
  ...choosing,
  put: (store, key, options) => store.put(key, 1, options),
  guarded: (store, key, options) => store.lock(key, (guard) => store.put(key, 1, { ...options, guard })),
  update: async (store, key, options) => store.update(key, (await store.get(key))!.version, 1, options),
  atomic: (store, key, options) => store.atomic().put(key, 1, options).commit(),
};

describe.each(["ensemble", "keyspace"] as const)("in an %s", (kind) => {
  const open = async (): Promise<Store> =>
    kind === "ensemble" ? (await cluster.connect()).ensemble("test") : (await cluster.connect()).keyspace("sharded");

  it("each drawn sequence of rewrites leaves the expiry that its callers have chosen", async () => {
    const store = await open();
    const lifetimes = fc.constantFrom<Lifetime | undefined>(
      undefined,
      { keepTtl: true },
      { keepTtl: true, ttlMs: 3 * hour },
      { ttlMs: 5 * hour },
      { ttlMs: 5 * hour + 0.4 },
      { keepTtl: false },
      { ttlMs: undefined },
      { ttlMs: undefined, keepTtl: undefined, session: undefined } as Lifetime,
    );
    const steps = fc.array(fc.tuple(fc.constantFrom(...Object.keys(ways)), lifetimes), { minLength: 1, maxLength: 6 });
    const law = fc.asyncProperty(steps, async (drawn) => {
      const key = newKey();
      let hours: number | undefined = hoursOf(await store.put(key, 0, { ttlMs: hour }));
      for (const [way, options] of drawn) {
        const isRefused = way in choosing && JSON.stringify(options ?? {}) === "{}" && hours !== undefined;
        const result = await ways[way]!(store, key, options).catch((error: Error) => error.message);
        if (!isRefused)
          hours = (options?.keepTtl === true ? hours : undefined) ?? hoursOf({ expiresInMs: options?.ttlMs as number });
        const entry = await store.get(key);
        const told = isRefused
          ? new RegExp(`"${key}".*keepTtl.*ttlMs`).test(String(result))
          : typeof result !== "string";
        const returned = "version" in Object(result) ? hoursOf(result as object) : hours;
        expect([told, hoursOf(entry), returned]).toEqual([true, hours, hours]);
      }
    });
    await fc.assert(law, { numRuns: 40 });
  });

  it("keepTtl keeps the deadline and the session", async () => {
    const store = await open();
    const session = await store.session({ ttlMs: hour });
    const cases = Object.entries(ways).map(([way, rewrite]) => ({ way, rewrite, timed: newKey(), owned: newKey() }));
    for (const { timed, owned } of cases)
      await Promise.all([store.put(timed, 0, { ttlMs: 3 * hour }), store.put(owned, 0, { session })]);
    await cluster.advance(2 * hour);
    for (const { way, rewrite, timed, owned } of cases) {
      const unchosen = way in choosing ? await codeOf(rewrite(store, owned)) : "INVALID_ARGUMENT";
      for (const key of [timed, owned]) await rewrite(store, key, { keepTtl: true, ttlMs: 9 * hour });
      expect([way, unchosen, ...(await store.getMany([timed, owned])).map(hoursOf)]).toEqual([
        way,
        "INVALID_ARGUMENT",
        1,
        undefined,
      ]);
    }
    await session.end();
    await cluster.advance(1.1 * hour);
    expect((await store.getMany(cases.flatMap(({ timed, owned }) => [timed, owned]))).filter(Boolean)).toEqual([]);
  });

  it.each([
    ["keeps the expiry", () => ({ keepTtl: true }), 1],
    ["has looked at the expiry", (entry: { expiresInMs?: number }) => ({ ttlMs: entry.expiresInMs }), 2],
  ])("a transaction that %s does not undo a touch", async (_, lifetimeOf, expectedRuns) => {
    const [store, key] = [await open(), newKey()];
    await store.put(key, 0, { ttlMs: hour });
    let runs = 0;
    await store.transaction(async (tx) => {
      const entry = await tx.get(key);
      if ((runs += 1) === 1) await store.touch(key, 10 * hour);
      tx.put(key, 1, lifetimeOf(entry!));
    });
    expect([hoursOf(await store.get(key)), runs]).toEqual([10, expectedRuns]);
  });

  it("a rewrite of a permanent entry does not undo a touch that comes after its read", async () => {
    const [store, one, other] = [await open(), newKey(), newKey()];
    for (const key of [one, other]) await store.put(key, 0);
    const touch = (key: string) => store.touch(key, hour).then(() => 1);
    const rewrites = [
      store.modify(one, () => touch(one)),
      store.transaction((tx) => tx.get(other).then(async () => tx.put(other, await touch(other)))),
    ];
    expect(await Promise.all(rewrites.map(codeOf))).toEqual(["INVALID_ARGUMENT", "INVALID_ARGUMENT"]);
    expect((await store.getMany([one, other])).map(hoursOf)).toEqual([1, 1]);
  });
});

it("a transaction sees the expiry that its own write keeps, and must choose again", async () => {
  const [store, key] = [(await cluster.connect()).ensemble<number>("test"), newKey()];
  await store.put(key, 0, { ttlMs: hour });
  const rewriting = store.transaction(async (tx) => {
    tx.put(key, 1, { keepTtl: true });
    const own = await tx.get(key);
    expect([own?.value, hoursOf(own)]).toEqual([1, 1]);
    tx.put(key, 2);
  });
  expect(await codeOf(rewriting)).toBe("INVALID_ARGUMENT");
  for (const options of [{ keepTtl: "yes" as never }, { keepTtl: true, session: await store.session() }])
    expect(await codeOf(store.put(key, 3, options))).toBe("INVALID_ARGUMENT");
});

it("keepTtl keeps the expiry that an earlier write of the transaction has chosen", async () => {
  const store = (await cluster.connect()).ensemble<number>("test");
  const [keep, keepOr] = [{ keepTtl: true }, (hours: number) => ({ keepTtl: true, ttlMs: hours * hour })];
  const writes = ["delete", { keepTtl: false }, { ttlMs: 2 * hour }, keep, keepOr(3)] as const;
  const cases = [undefined, hour].flatMap((ttlMs) =>
    writes.flatMap((first) => [keep, keepOr(4)].map((second) => ({ ttlMs, first, second }))),
  );
  for (const { ttlMs, first, second } of cases) {
    const [apart, together] = [newKey(), newKey()];
    for (const key of [apart, together]) await store.put(key, 0, { ttlMs });
    await (first === "delete" ? store.delete(apart) : store.put(apart, 1, first));
    const expected = hoursOf(await store.put(apart, 2, second));
    await store.transaction((tx) => {
      if (first === "delete") tx.delete(together);
      else tx.put(together, 1, first);
      tx.put(together, 2, second);
    });
    expect([ttlMs, first, second, hoursOf(await store.get(together))]).toEqual([ttlMs, first, second, expected]);
  }
});

it("keepTtl does not hide an earlier write of the transaction that has chosen nothing", async () => {
  const [store, key] = [(await cluster.connect()).ensemble<number>("test"), newKey()];
  await store.put(key, 0, { ttlMs: hour });
  const rewriting = store.transaction(async (tx) => {
    await tx.get(key);
    tx.put(key, 1);
    tx.put(key, 2, { keepTtl: true, ttlMs: undefined });
  });
  expect(await codeOf(rewriting)).toBe("INVALID_ARGUMENT");
});

it.each(["modify", "transaction"])("in %s, keepTtl: false removes a session, and undefined does not", async (way) => {
  const [store, key] = [(await cluster.connect()).ensemble<number>("test"), newKey()];
  const session = await store.session({ ttlMs: hour });
  await store.put(key, 0, { session });
  expect(await codeOf(choosing[way]!(store, key, { session: undefined } as Lifetime))).toBe("INVALID_ARGUMENT");
  await choosing[way]!(store, key, { keepTtl: false });
  await session.end();
  expect((await store.get(key))?.value).toBe(1);
});

it("every ttlMs with a fraction is rounded up", async () => {
  const [store, key] = [(await cluster.connect()).ensemble<number>("test"), newKey()];
  const ttlMs = hour + 0.4;
  expect((await store.put(key, 0, { ttlMs })).expiresInMs).toBe(hour + 1);
  await store.touch(key, 2 * ttlMs);
  expect(hoursOf(await store.get(key))).toBe(2);
  expect(await store.counter(key).add(1, { ttlMs })).toBe(1);
  await (await store.session({ ttlMs })).end();
  for (const bad of [0, -0.5, NaN, Infinity, "5"])
    expect(await codeOf(store.put(key, 0, { ttlMs: bad as number }))).toBe("INVALID_ARGUMENT");
});

it("the expiresInMs of a transaction's entry can be printed and assigned", async () => {
  const [store, key] = [(await cluster.connect()).ensemble<number>("test"), newKey()];
  await store.put(key, 0, { ttlMs: hour });
  const entry = (await store.transaction((tx) => tx.get(key)))!;
  expect(inspect(entry)).toMatch(/expiresInMs: \d+/);
  expect(Object.assign(entry, { expiresInMs: 1 })).toStrictEqual({
    key,
    value: 0,
    version: entry.version,
    expiresInMs: 1,
  });
});

it("a transaction that copies an entry beside a heartbeat names the remedy at its timeout", async () => {
  const s = beginStory("a copy beside a heartbeat");
  const store = s.client().ensemble;
  await s.settle(store.put("k", "up", { ttlMs: hour }));
  const copying = store.transaction(async (tx) => {
    const { value = "" } = { ...(await tx.get("k")) };
    await store.touch("k", hour);
    tx.put("k", value, { keepTtl: true });
  });
  await expect(s.settle(copying)).rejects.toThrow("use only its value, and keepTtl");
});
