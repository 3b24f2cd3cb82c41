/** Each key lies in its own shard, also after the keyspace has changed: docs/guides/KEYSPACES.md. */
import { expect, it } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import type { Keyspace } from "#services/types/public-types";
import { KeyspaceCluster } from "./cluster.ts";

it("a shard refuses a new key, lock or counter of another shard", async () => {
  const cluster = await KeyspaceCluster.of(2);
  const owner = await cluster.result(cluster.store.shardOf("x"));
  for (const name of ["k__shard0of2", "k__shard1of2"]) {
    const shard = cluster.app.ensemble(name);
    const calls = [
      () => shard.create("x", 1),
      () => shard.put("a{x}", 1),
      () => shard.counter("x").add(1),
      () => shard.acquire("x"),
      () => shard.transaction(async (tx) => void tx.put("b{x}", 1)),
    ];
    for (const call of calls) expect(await cluster.end(call())).toBe(name === owner ? "ok" : "INVALID_ARGUMENT");
  }
  expect(await cluster.keys()).toEqual(["a{x}", "b{x}", "x"]);
});

it("every call follows a keyspace that was created again with other shards", async () => {
  const cluster = await KeyspaceCluster.of(2);
  const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
  const stop = new AbortController();
  const calls: Record<string, (store: Keyspace) => Promise<unknown>> = {
    shardOf: async (store) => expect(await store.shardOf("x")).toMatch(/of3$/),
    watch: (store) => first(store.watch()),
    watchKey: (store) => first(store.watch({ key: "x" })),
    mirror: (store) => store.mirror(),
    list: (store) => store.list().toArray(),
    clear: (store) => store.clear({ prefix: "z" }),
    getMany: (store) => store.getMany(["a", "b"]),
    transaction: (store) => store.transaction(async (tx) => void tx.put("t", (await tx.get("t")) ?? 1)),
    session: async (store) => store.put("s", 1, { session: await store.session() }),
    acquire: (store) => store.acquire("l"),
    add: (store) => store.counter("c").add(1),
    resize: (store) => store.semaphore("s", 1).resize(2),
    permit: (store) => store.semaphore("p", 1).acquire(),
    run: (store) => store.election("e").run(async () => stop.abort(), { signal: stop.signal }),
    claimed: (store) => first(internalsOf(store).readClaimedLocks(undefined, {})),
  };
  const clients = Object.entries(calls).map(([name, call]) => ({ name, call, store: cluster.client().keyspace("k") }));
  await cluster.result(Promise.all(clients.map(({ store }) => store.list().toArray())));
  await cluster.result(cluster.app.admin.deleteKeyspace("k"));
  await cluster.result(cluster.app.admin.ensureKeyspace("k", { shards: 3, reuseName: true }));
  for (const { name, call, store } of clients) expect.soft(await cluster.end(call(store)), name).toBe("ok");
});
