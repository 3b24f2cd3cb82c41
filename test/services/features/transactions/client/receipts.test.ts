/** The receipt of a transaction is none of the user's data, and counts in the form of either release (X10). */
import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "#api/client";
import { startTestCluster } from "#api/testing";
import type { EnsembleClient, Transaction } from "#services/types/public-types";
import { codeOf, settings, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("drawn", "older");
const hour = 3_600_000;
const never = (): never => expect.unreachable("a repeat has run its function");
const keysOf = async (store: Pick<EnsembleClient, "list">) => (await store.list().toArray()).map(({ key }) => key);

async function open() {
  const own = await startTestCluster({ nodes: 1, settings });
  onTestFinished(own.stop);
  return { own, client: await own.connect() };
}

it("no call on entries meets a receipt, whatever the id and the keys are", async () => {
  const client = await cluster().connect();
  const store = client.ensemble("drawn");
  const mirror = await store.mirror();
  const ids = fc.oneof(fc.string({ minLength: 1, unit: "binary" }), fc.constantFrom("\0", "once/a", "a/b"));
  const used = new Set<string>();
  const law = fc.asyncProperty(ids, async (once) => {
    fc.pre(!used.has(once));
    used.add(once);
    const twins = [once, `once/${once}`, `\0accepted/${once}`];
    await store.transaction(() => once, { once });
    expect(await store.getMany(twins)).toEqual([undefined, undefined, undefined]);
    for (const key of twins) await store.transaction(async (tx) => tx.put(key, (await tx.get(key)) ?? 1));
    expect(await store.transaction(never, { once })).toBe(once);
    expect(new Set(await keysOf(store))).toEqual(new Set(twins));
    expect((await store.snapshot()).entries).toHaveLength(3);
    expect(await store.clear({ prefix: "" })).toBe(3);
    expect(await store.transaction(never, { once })).toBe(once);
  });
  await fc.assert(law, { numRuns: 15 });
  await store.put("last", 1);
  await expect.poll(() => [...mirror.entries()].map(({ key }) => key)).toEqual(["last"]);
  await expect.poll(async () => (await client.status()).ensembles["drawn"]?.size?.keys).toBe(1);
});

it("an id needs the right to itself, or to once/ID", async () => {
  const { own, client } = await open();
  await client.admin.setAccess("shop", { write: ["test/shop/"] });
  await client.admin.setAccess("older", { write: ["test/shop/", "test/once/"] });
  const run = async (user: string, once: string) =>
    (await connect({ ...own.clientOptions, user }))
      .ensemble("test")
      .transaction((tx: Transaction) => tx.put("shop/a", user), { once });
  expect(await codeOf(run("shop", "shop/1"))).toBe("ok");
  expect(await codeOf(run("older", "2"))).toBe("ok");
  await client.admin.setAccess("reader", { read: ["test/shop/"] });
  expect(await codeOf(run("reader", "shop/1"))).toBe("FORBIDDEN");
  await expect(run("shop", "2")).rejects.toMatchObject({
    code: "FORBIDDEN",
    message: expect.stringContaining("begin it with a prefix that you may write"),
  });
});

it("a receipt of 0.10.0 counts until it expires, and another entry under its key does not", async () => {
  const store = await storeOf(cluster(), "older");
  await store.put("once/old", { result: "first" }, { ttlMs: hour });
  await store.put("once/permanent", { result: "the user's" });
  await store.put("once/other", { code: 4711 }, { ttlMs: hour });
  const results = () =>
    Promise.all(["old", "permanent", "other"].map((once) => store.transaction(() => "new", { once })));
  expect(await results()).toEqual(["first", "new", "new"]);
  expect((await store.get("once/other"))?.value).toEqual({ code: 4711 });
  await cluster().advance(2 * hour);
  expect(await results()).toEqual(["new", "new", "new"]);
});

it("a receipt of 0.10.0 that is written during the work stops the commit", async () => {
  const store = await storeOf(cluster(), "older");
  const work = async (tx: Transaction) => {
    await store.put("once/racing", { result: "first" }, { ttlMs: hour });
    tx.put("paid twice", true);
  };
  expect(await store.transaction(work, { once: "racing" })).toBe("first");
  expect(await store.get("paid twice")).toBeUndefined();
});

it("a backup keeps each receipt with its lifetime, also for other shards, and counts none as an entry", async () => {
  const [source, target] = await Promise.all([open(), open()]);
  const ids = ["a", "b", "c", "d", "{a}1", "{b}1", "{c}1"];
  await source.client.admin.ensureKeyspace("shop", { shards: 2, replicas: 1 });
  await target.client.admin.ensureKeyspace("shop", { shards: 4, replicas: 1 });
  for (const once of ids) await source.client.keyspace("shop").transaction(() => once, { once });
  await source.own.advance(20 * hour);
  const out = new PassThrough();
  const [file, saved] = await Promise.all([text(out), source.client.backup(out).finally(() => out.end())]);
  const restored = await target.client.restore(Readable.from([Buffer.from(file)]));
  expect({ saved: saved.entries, restored: restored.entries }).toEqual({ saved: 0, restored: 0 });
  const store = target.client.keyspace("shop");
  expect(await keysOf(store)).toEqual([]);
  expect(await Promise.all(ids.map((once) => store.transaction(never, { once })))).toEqual(ids);
  await target.own.advance(5 * hour);
  expect(await store.transaction(() => "again", { once: "a" })).toBe("again");
});

it("a restore into a cleared ensemble forgets the ids that were used since the backup, and no others", async () => {
  const { client } = await open();
  const store = client.ensemble("test");
  const counter = store.counter("sold");
  const sell = async (order: number) => {
    await store.transaction((tx) => tx.put(`order/${order}`, true), { once: `${order}` });
    await counter.add(1, { once: `${order}` });
  };
  const orders = Array.from({ length: 30 }, (_, n) => n);
  for (const order of orders.slice(0, 12)) await sell(order);
  const out = new PassThrough();
  const [file] = await Promise.all([text(out), client.backup(out).finally(() => out.end())]);
  for (const order of orders) await sell(order);
  await store.clear({ prefix: "" });
  await counter.delete();
  await client.restore(Readable.from([Buffer.from(file)]));
  for (const order of orders) await sell(order);
  expect({ orders: (await keysOf(store)).length, sold: await counter.get() }).toEqual({ orders: 30, sold: 30 });
});
