/** No key or name of a user has a special meaning. */
import { expect, it } from "vitest";
import { compareKeys } from "#machines/protocol/key-order";
import type { Entry, Selector } from "#machines/protocol/public-types";
import { MemoryVnodeStore } from "#services/storage/vnode-memory";
import { clientOf, codeOf, ended, serving } from "../locks/clients.ts";
import { formed } from "../manager/formed.ts";
import { TestCluster } from "../node/cluster.ts";

const internalLooking = ["lock/job", "counter/c", "session/s", "frontier", "watched", "expiring", "", "~", "\0", "}"];
const keys = [
  ...internalLooking.map((key) => `\0${key}`),
  `\0${"k".repeat(1023)}`,
  ...["\u0001", "~", "__proto__", "constructor", "toJSON"],
].sort(compareKeys);
const keysOf = (entries: Iterable<Entry<unknown>>): string[] => [...entries].map(({ key }) => key);

it("keys that look like internal ones are entries beside the locks and counters of the same names", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  const end = <T>(call: Promise<T>): Promise<T> => ended(cluster, call);
  const mirror = await end(store.mirror());
  const narrow = await end(store.mirror({ prefix: "\0~" }));
  const guard = await end(store.acquire("job"));
  await end(store.counter("c").add(7));
  await end(store.counter("\0c").add(8));
  await end(store.counter("__proto__").add(9));
  const written = await end(Promise.all(keys.map((key) => store.put(key, key, { guard }))));
  expect(written.map(({ key, value }) => [key, value])).toEqual(keys.map((key) => [key, key]));
  expect(await end(store.getMany(keys))).toEqual(written);
  expect(await end(store.list().toArray())).toEqual(written);
  const snapshot = await end(store.snapshot());
  expect(snapshot.entries).toEqual(written);
  expect(Object.entries(snapshot.counters)).toEqual(Object.entries({ "\0c": 8, ["__proto__"]: 9, c: 7 }));
  await cluster.until(() => mirror.size === keys.length);
  expect(keysOf(mirror.entries()).sort(compareKeys)).toEqual(keys);
  expect(keysOf(narrow.entries())).toEqual(["\0~"]);
  await expect(end(store.create("\0~", 1))).rejects.toThrow('create "\\u0000~" in');

  expect(await end(store.clear({ prefix: "\0" }))).toBe(internalLooking.length + 1);
  await cluster.until(() => mirror.size === 5 && narrow.size === 0);
  expect(await end(store.counter("c").get())).toBe(7);
  expect(await codeOf(cluster, store.put("k", 1, { guard }))).toBe("ok");
});

it("selectors, directions and cursors treat U+0000 as the lowest character", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  const end = <T>(call: Promise<T>): Promise<T> => ended(cluster, call);
  // Enough locks that pages of a snapshot end among them.
  await end(Promise.all(Array.from({ length: 1200 }, (_, n) => store.acquire(`held${n}`))));
  await end(Promise.all(keys.map((key) => store.put(key, 1))));
  expect(keysOf((await end(store.snapshot())).entries)).toEqual(keys);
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
        const page = keysOf(await end(listing.toArray()));
        if (page.length === 0) break;
        found.push(...page);
        cursor = { cursor: listing.cursor };
      }
      expect(reverse ? found.toReversed() : found).toEqual(keys.filter(isSelected));
    }
  }
});

it("access rules see a key as its user wrote it", async () => {
  const cluster = await formed(["n1"]);
  const { admin } = cluster.client();
  await cluster.result(admin.createEnsemble("constructor", { members: ["n1"] }));
  await cluster.result(admin.setAccess("any", { read: [], write: ["constructor/\0a"] }));
  await cluster.clock.advance(1000);
  const store = cluster.client("user").ensemble("constructor");
  const codes = ["\0a/1", "\0b/\0a", "\0~a"].map((key) => codeOf(cluster, store.put(key, 1)));
  expect(await Promise.all(codes)).toEqual(["ok", "FORBIDDEN", "FORBIDDEN"]);
  expect(keysOf(await cluster.result(store.list({ prefix: "\0a" }).toArray()))).toEqual(["\0a/1"]);
});

it("the ring takes such keys and buckets", async () => {
  const cluster = new TestCluster(["n1", "n2", "n3"], { vnodes: () => new MemoryVnodeStore() });
  cluster.start();
  await cluster.serving();
  const client = cluster.client();
  await cluster.result(Promise.all(keys.map((key) => client.ring(key, { w: 3 }).put(key, key))));
  for (const key of keys)
    expect((await cluster.result(client.ring(key).get(key)))[0]).toMatchObject({ status: "found", key, value: key });
});
