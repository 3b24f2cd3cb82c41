// @module-tag slow
/** What a keyspace does differently from an ensemble: the table "What holds across shards" of docs/reference/GUARANTEES.md. */
import { crc32 } from "node:zlib";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { shardNames } from "#protocol/cluster/keyspace";
import { shardIn, tagOf } from "#services/rpc/tags";
import { createClient } from "#services/client/client";
import type { Keyspace } from "#services/types/public-types";
import { seededRandom } from "../../node/cluster.ts";
import { follow, KeyspaceCluster } from "./cluster.ts";

/** Starts three shards of one replica, and kills a node that has one of them. */
async function withDeadShard() {
  const cluster = await KeyspaceCluster.of(3, 1, undefined, { settings: { replaceAfterMs: 600_000 } });
  const keys = await cluster.fill(30);
  const [shard, node] = [await cluster.result(cluster.store.shardOf("key00")), await cluster.leaderOfKey("key00")];
  const isDead = (key: string): boolean => shardIn(shardNames("k", 3), key) === shard;
  return { cluster, store: cluster.store, keys, node, isDead };
}

describe("routing", () => {
  it("is a stored format", () => {
    const numbers = Array.from({ length: 256 }, (_, at) => at);
    // The CRC-32 of "123456789" is 0xCBF43926, and that of "é" in UTF-8 is 0x0E048D3E.
    expect(["123456789", "a{123456789}{b}", "é"].map((key) => shardIn(numbers, key))).toEqual([0x26, 0x26, 0x3e]);
    expect(shardIn(numbers.slice(0, 7), "123456789")).toBe(0xcb_f4_39_26 % 7);
    const isCrc = (key: string): boolean => shardIn(numbers.slice(0, 251), key) === crc32(tagOf(key)) % 251;
    fc.assert(fc.property(fc.oneof(fc.string({ maxLength: 80, size: "max" }), fc.string({ unit: "binary" })), isCrc));
    const tags = ["a{b}c", "{a}{b}", "a{}{b}", "a{{b}}", "a}{b", "{"].map(tagOf);
    expect(tags).toEqual(["b", "a", "a{}{b}", "{b", "a}{b", "{"]);
  });

  it("stores each key in the shard that shardOf names, with the value that it had at the call", async () => {
    const cluster = await KeyspaceCluster.of(4);
    const value = { count: 1 };
    const first = cluster.store.put("\u0000{a}", value);
    value.count = 2;
    await cluster.result(first);
    expect((await cluster.result(cluster.store.get("\u0000{a}")))?.value).toEqual({ count: 1 });
    const keys = await cluster.fill(40);
    for (const shard of shardNames("k", 4)) {
      const own = await cluster.keys(cluster.app.ensemble(shard));
      expect(own.length).toBeGreaterThan(4);
      expect(new Set(await cluster.result(Promise.all(own.map((key) => cluster.store.shardOf(key)))))).toEqual(
        new Set([shard]),
      );
    }
    expect(await cluster.keys()).toEqual(["\u0000{a}", ...keys]);
  });

  it("ends a first call at its timeout, its signal and the client's close while no node answers", async () => {
    const cluster = new KeyspaceCluster();
    const stop = new AbortController();
    const [short, cancelled] = [
      cluster.store.put("a", 1, { timeoutMs: 300 }),
      cluster.store.get("a", { signal: stop.signal }),
    ];
    const codes = [short, cancelled, cluster.store.acquire("job")].map((call) => call.catch(({ code }) => code));
    await cluster.clock.advance(400);
    stop.abort();
    await cluster.clock.advance(20_000);
    await cluster.result(cluster.app.close());
    expect(await Promise.all(codes)).toEqual(["UNAVAILABLE", "CANCELLED", "CLOSED"]);
  });
});

it("commits, transactions and guards need one tag, also within one shard, and otherwise write nothing", async () => {
  const cluster = await KeyspaceCluster.of(1);
  const { store } = cluster;
  const guard = await cluster.result(store.acquire("{b}/lock"));
  const refused = [
    store.atomic().put("{a}/1", 1).put("{b}/1", 1).commit(),
    store.atomic().check("a", undefined).put("b", 1).commit(),
    store.atomic().put("{a}/1", 1).commit({ guard }),
    store.transaction(async (tx) => tx.put("{a}/1", (await tx.get("{b}/1")) ?? 0)),
    store.transaction((tx) => tx.getMany(["a", "b"])),
    store.put("{a}/1", 1, { guard }),
    store.delete("a", { guard }),
  ].map((call) =>
    call.then(
      () => "ok",
      ({ code, message }) => `${code} ${/different tags/.test(message)}`,
    ),
  );
  expect(new Set(await cluster.result(Promise.all(refused)))).toEqual(new Set(["INVALID_ARGUMENT true"]));
  expect(await cluster.keys()).toEqual([]);
  await cluster.result(store.atomic().put("b", 1).put("x/{b}", 2).commit({ guard }));
  await cluster.result(store.put("{b}/1", 3, { guard }));
  expect(await cluster.keys()).toEqual(["b", "x/{b}", "{b}/1"]);
});

describe("a session", () => {
  it("owns entries and locks in all shards, and ends them together", async () => {
    const cluster = await KeyspaceCluster.of(4);
    const { store } = cluster;
    const session = await cluster.result(store.session());
    const names = ["a", "b", "c", "d", "e", "f", "g"];
    await cluster.result(store.atomic().put("commit", 1, { session }).commit());
    await cluster.result(Promise.all(names.map((name) => store.put(name, 1, { session }))));
    const locks = await cluster.result(Promise.all(names.map((name) => store.acquire(name, { session }))));
    await cluster.clock.advance(25_000);
    expect([(await cluster.keys()).length, locks.every(({ isHeld }) => isHeld)]).toEqual([8, true]);
    await cluster.result(session.end());
    expect(locks.some(({ signal }) => !signal.aborted)).toBe(false);
    await cluster.eventually(async () => (await cluster.keys()).length === 0, 2000);
    expect(await cluster.end(store.put("a", 1, { session }))).toBe("LOCK_LOST");
    expect(await cluster.end(store.acquire("a", { session }))).toBe("LOCK_LOST");
  });

  it("is lost with one of its shards, while default sessions of the others go on", async () => {
    const { cluster, store, keys, node, isDead } = await withDeadShard();
    const [alive = "", other = ""] = keys.filter((key) => !isDead(key));
    const session = await cluster.result(store.session({ ttlMs: 3000 }));
    await cluster.result(store.put("key00", 1, { session }));
    const [own, plain] = await cluster.result(Promise.all([store.acquire(alive, { session }), store.acquire(other)]));
    cluster.crash(node);
    await cluster.until(() => session.signal.aborted);
    expect([own.isHeld, plain.isHeld]).toEqual([false, true]);
    expect(await cluster.result(store.acquire(alive, { timeoutMs: 1000 }))).toMatchObject({ isHeld: true });
  });
});

it("a list merges pages in both directions, and goes on at any cursor", async () => {
  const cluster = await KeyspaceCluster.of(3);
  const keys = await cluster.fill(3500);
  expect(await cluster.keys()).toEqual(keys);
  // One shard has all keys of this tag, so its share of a limit is too small.
  const tagged = Array.from({ length: 90 }, (_, at) => `key1000/{t}${at + 10}`);
  await cluster.result(Promise.all(tagged.map((key) => cluster.store.put(key, 0))));
  const wanted = [...keys, ...tagged].filter((key) => key.startsWith("key10")).sort();
  for (const reverse of [false, true]) {
    const found: string[] = [];
    for (let cursor: string | undefined, count = 1; count > 0;) {
      const listing = cluster.store.list({ prefix: "key10" }, { limit: 70, reverse, ...(cursor && { cursor }) });
      const page = await cluster.result(listing.toArray());
      found.push(...page.map(({ key }) => key));
      [cursor, count] = [listing.cursor, page.length];
      expect(listing.isConsistent).toBe(false);
    }
    expect(found).toEqual(reverse ? wanted.toReversed() : wanted);
  }
  const one = cluster.store.list({ prefix: "key1000/{t}" });
  expect([(await cluster.result(one.toArray())).length, one.isConsistent]).toEqual([90, true]);
  expect(await cluster.result(cluster.store.clear({ prefix: "key10" }))).toBe(190);
});

it("a shard without a quorum fails its own keys only, and nothing that needs it ends as if complete", async () => {
  const { cluster, store, keys, node, isDead } = await withDeadShard();
  const alive = keys.find((key) => !isDead(key));
  const running = await cluster.result(store.mirror());
  cluster.crash(node);
  const brief = { timeoutMs: 1000 };
  const codes = await cluster.result(
    Promise.all(
      keys.map((key) =>
        store.put(key, -1, brief).then(
          () => "ok",
          ({ code }) => code,
        ),
      ),
    ),
  );
  expect(codes).toEqual(keys.map((key) => (isDead(key) ? "UNAVAILABLE" : "ok")));
  expect(await cluster.end(store.list({ prefix: `{${alive}}` }).toArray())).toBe("ok");
  const read = follow(store.watch());
  for (const call of [
    () => store.list({}, brief).toArray(),
    () => store.getMany(keys, brief),
    () => store.clear({ prefix: "x" }, brief),
  ])
    expect(await cluster.end(call())).toBe("UNAVAILABLE");
  expect(await cluster.end(store.mirror({}, brief))).toBe("TIMEOUT");
  expect([read.count("synced"), read.copy.size]).toEqual([0, keys.filter((key) => !isDead(key)).length]);
  expect(running.staleMs).toBeGreaterThan(4000);
  cluster.start([node]);
  await cluster.until(() => read.count("synced") === 1 && running.staleMs < 2000);
  expect(read.copy).toEqual(new Map([...running.entries()].map(({ key, value }) => [key, value])));
  expect(read.copy.size).toBe(30);
});

describe("a watch over all shards", () => {
  it("resumes at the cursor of any event, also after one shard has lost its history", async () => {
    const cluster = await KeyspaceCluster.of(3);
    const { store } = cluster;
    const keys = await cluster.fill(9);
    const watch = store.watch({}, { changes: "every" });
    const unopened = watch.cursor;
    const read = follow(watch);
    await cluster.until(() => read.count("synced") === 1);
    await cluster.result(
      Promise.all(keys.map((key, at) => (at % 3 === 0 ? store.delete(key) : store.put(key, "new")))),
    );
    await cluster.until(() => read.events.length === 19);
    await cluster.result(watch.close());
    const resumeAll = async (): Promise<number[]> => {
      const resumed = [unopened, ...read.events.map(({ cursor }) => cursor)].map((cursor, at) => {
        const copy = new Map<string, unknown>();
        for (const event of read.events.slice(0, at))
          if (event.type === "put") copy.set(event.entry.key, event.entry.value);
          else if (event.type === "delete") copy.delete(event.key);
        return follow(store.watch({}, { from: { cursor } }), copy);
      });
      await cluster.until(() => resumed.every((one) => one.events.at(-1)?.type === "synced"));
      for (const { copy } of resumed) expect(copy).toEqual(read.copy);
      return resumed.map((one) => one.count("reset"));
    };
    expect((await resumeAll()).slice(10)).toEqual(Array(10).fill(0));
    await cluster.result(cluster.app.admin.stepDown("k__shard1of3"));
    expect(new Set(await resumeAll())).toEqual(new Set([1]));
    for (const cursor of ["", "3", watch.cursor.slice(0, -1), watch.cursor.replace(/^3/, "2").replace(/~[^~]+$/, "")])
      expect(() => store.watch({}, { from: { cursor } })).toThrow("the cursor is damaged");
    expect(() => store.watch({ prefix: "x" }, { from: { cursor: watch.cursor } })).toThrow("another watch");
  });

  it("keeps the order of each tag, and a mirror shows whole commits", async () => {
    const cluster = await KeyspaceCluster.of(3);
    const { store } = cluster;
    const [read, mirror] = [follow(store.watch({}, { changes: "every" })), await cluster.result(store.mirror())];
    const torn: string[] = [];
    mirror.onChange(
      (_, key) =>
        void (mirror.get(`${key.slice(0, 3)}x`)?.value !== mirror.get(`${key.slice(0, 3)}y`)?.value && torn.push(key)),
    );
    await cluster.until(() => read.count("synced") === 1);
    const tags = ["{a}", "{b}", "{c}", "{d}"];
    const write = async (tag: string): Promise<void> => {
      for (let n = 0; n < 10; n += 1) await store.atomic().put(`${tag}x`, n).put(`${tag}y`, n).commit();
    };
    await cluster.result(Promise.all(tags.map(write)));
    await cluster.until(() => read.count("put") === 80 && tags.every((tag) => mirror.get(`${tag}y`)?.value === 9));
    for (const tag of tags) {
      const values = read.events.flatMap((event) =>
        event.type === "put" && event.entry.key.startsWith(tag) ? [event.entry.value] : [],
      );
      expect(values).toEqual(Array.from({ length: 20 }, (_, at) => at >> 1));
    }
    expect([torn, mirror.size]).toEqual([[], 8]);
  });
});

it("leaders check the keys of a shard against the rules of its keyspace", async () => {
  const cluster = await KeyspaceCluster.of(3);
  await cluster.fill(9);
  await cluster.result(cluster.app.admin.setAccess("ann", { read: ["k/key"], write: ["k/ann/"] }));
  await cluster.result(
    cluster.app.admin.setAccess("bob", { write: ["k__shard0of3/*", "k__shard1of3/*", "k__shard2of3/*"] }),
  );
  await cluster.clock.advance(2000);
  const as = (user: string): Keyspace =>
    createClient({
      cluster: "test",
      id: user,
      boot: "b",
      bus: cluster.network.bus(user, "b", user),
      clock: cluster.clock,
      random: seededRandom(5),
    }).keyspace("k");
  const [ann, bob] = [as("ann"), as("bob")];
  const lock = await cluster.result(ann.acquire("ann/{x}"));
  await cluster.result(ann.atomic().put("ann/{x}/1", 1).commit({ guard: lock }));
  expect((await cluster.result(ann.list({ prefix: "key" }).toArray())).length).toBe(9);
  const refused = [
    () => ann.put("key1", 1),
    () => ann.list().toArray(),
    () => ann.clear({ prefix: "key" }),
    () => ann.mirror(),
    () => ann.acquire("x"),
    () => bob.get("key1"),
  ];
  for (const call of refused) expect(await cluster.end(call())).toBe("FORBIDDEN");
  await expect(cluster.result(ann.atomic().put("{x}", 1).commit())).rejects.toThrow('may not write "k/{x}"');
  await cluster.clock.advance(3000);
  expect(lock.isHeld).toBe(true);
  await cluster.result(cluster.app.admin.setAccess("ann", { read: ["k/key"] }));
  await cluster.until(() => lock.signal.aborted);
});

it("leaders check an ensemble that is only named like a shard against its own rules", async () => {
  const cluster = await KeyspaceCluster.of(3);
  const name = "k__shard0of2";
  await cluster.result(cluster.app.admin.ensureEnsemble(name, { replicas: 3 }));
  await cluster.result(cluster.app.admin.setAccess("ann", { write: ["k/*"] }));
  await cluster.result(cluster.app.admin.setAccess("bob", { write: [`${name}/*`] }));
  await cluster.clock.advance(2000);
  const putAs = (id: string): Promise<string> => {
    const bus = cluster.network.bus(id, "b", id);
    const client = createClient({ cluster: "test", id, boot: "b", bus, clock: cluster.clock, random: seededRandom(5) });
    return cluster.end(client.ensemble(name).put("key", 1));
  };
  expect([await putAs("ann"), await putAs("bob")]).toEqual(["FORBIDDEN", "ok"]);
});
