// @module-tag slow
// @module-tag keyspace
/** No key or name of a user has a special meaning. */
import { expect, it, vi } from "vitest";
import { connect } from "#api/client";
import { compareKeys } from "#protocol/operations/key-order";
import type { Entry, Selector } from "#services/types/public-types";
import { codeOf, patience, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("beside", "selected", "constructor");
const internalLooking = ["lock/job", "counter/c", "session/s", "frontier", "watched", "expiring", "", "~", "\0", "}"];
const keys = [
  ...internalLooking.map((key) => `\0${key}`),
  `\0${"k".repeat(1023)}`,
  ...["\u0001", "~", "__proto__", "constructor", "toJSON"],
].sort(compareKeys);
const keysOf = (entries: Iterable<Entry<unknown>>): string[] => [...entries].map(({ key }) => key);

it("keys that look like internal ones are entries beside the locks and counters of the same names", async () => {
  const store = await storeOf(cluster(), "beside");
  const mirror = await store.mirror();
  const narrow = await store.mirror({ prefix: "\0~" });
  const guard = await store.acquire("job", { session: await store.session({ ttlMs: patience.timeout }) });
  await store.counter("c").add(7);
  await store.counter("\0c").add(8);
  await store.counter("__proto__").add(9);
  const written = await Promise.all(keys.map((key) => store.put(key, key, { guard })));
  expect(written.map(({ key, value }) => [key, value])).toEqual(keys.map((key) => [key, key]));
  expect(await store.getMany(keys)).toEqual(written);
  expect(await store.list().toArray()).toEqual(written);
  const snapshot = await store.snapshot();
  expect(snapshot.entries).toEqual(written);
  expect(Object.entries(snapshot.counters)).toEqual(Object.entries({ "\0c": 8, ["__proto__"]: 9, c: 7 }));
  await vi.waitUntil(() => mirror.size === keys.length && narrow.size === 1, patience);
  expect(keysOf(mirror.entries()).sort(compareKeys)).toEqual(keys);
  expect(keysOf(narrow.entries())).toEqual(["\0~"]);
  await expect(store.create("\0~", 1)).rejects.toThrow('create "\\u0000~" in');

  expect(await store.clear({ prefix: "\0" })).toBe(internalLooking.length + 1);
  await vi.waitUntil(() => mirror.size === 5 && narrow.size === 0, patience);
  expect(await store.counter("c").get()).toBe(7);
  expect(await codeOf(store.put("k", 1, { guard }))).toBe("ok");
});

it("selectors, directions and cursors treat U+0000 as the lowest character", async () => {
  const store = await storeOf(cluster(), "selected");
  const session = await store.session({ ttlMs: patience.timeout });
  // Enough locks that pages of a snapshot end among them.
  await Promise.all(Array.from({ length: 1200 }, (_, n) => store.acquire(`held${n}`, { session })));
  await Promise.all(keys.map((key) => store.put(key, 1)));
  expect(keysOf((await store.snapshot()).entries)).toEqual(keys);
  const cases: [Selector, (key: string) => boolean][] = [
    [{}, () => true],
    [{ prefix: "\0" }, (key) => key.startsWith("\0")],
    [{ prefix: "\0l" }, (key) => key === "\0lock/job"],
    [{ end: "\0" }, () => false],
    [{ end: "\0m" }, (key) => key < "\0m"],
    [{ start: "\0m", end: "a" }, (key) => key >= "\0m" && key < "a"],
    ...keys.map((one): [Selector, (key: string) => boolean] => [{ key: one }, (key) => key === one]),
  ];
  for (const [selector, isSelected] of cases) {
    for (const reverse of [false, true]) {
      const found: string[] = [];
      for (let cursor = {}; ;) {
        const listing = store.list(selector, { limit: 2, reverse, values: reverse, ...cursor });
        const page = keysOf(await listing.toArray());
        if (page.length === 0) break;
        found.push(...page);
        cursor = { cursor: listing.cursor };
      }
      expect(reverse ? found.toReversed() : found).toEqual(keys.filter(isSelected));
    }
  }
});

it("access rules see a key as its user wrote it", async () => {
  const { admin } = await cluster().connect();
  await admin.setAccess("any", { write: ["*"] });
  await admin.setAccess("user", { write: ["constructor/\0a"] });
  const store = (await connect({ ...cluster().clientOptions, user: "user" })).ensemble("constructor");
  // The rules reach the leader through gossip.
  const hasRule = async () =>
    (await codeOf(store.get("k"))) === "FORBIDDEN" && (await codeOf(store.get("\0a"))) === "ok";
  await vi.waitUntil(hasRule, patience);
  const codes = ["\0a/1", "\0b/\0a", "\0~a"].map((key) => codeOf(store.put(key, 1)));
  expect(await Promise.all(codes)).toEqual(["ok", "FORBIDDEN", "FORBIDDEN"]);
  expect(keysOf(await store.list({ prefix: "\0a" }).toArray())).toEqual(["\0a/1"]);
});

it("the ring takes such keys and buckets", async () => {
  const client = await cluster().connect();
  await Promise.all(keys.map((key) => client.ring(key, { w: 3 }).put(key, key)));
  for (const key of keys)
    expect((await client.ring(key).get(key))[0]).toMatchObject({ status: "found", key, value: key });
});
