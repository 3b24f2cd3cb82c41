/** A restored cluster is the saved one, and a lost shard costs only its own writes: docs/operations/BACKUPS.md. */
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, it } from "vitest";
import "#services/backup/client-calls";
import { internalsOf } from "#services/cluster/client-internals";
import { shardIn } from "#services/rpc/tags";
import type { BackupOptions, RestoreOptions } from "#services/types/public-types";
import { useTestCluster } from "#test/support/test-cluster";
import { KeyspaceCluster } from "../client/keyspace/cluster.ts";
import { inRealAndVirtualTime } from "../cluster/placement/placed-cluster.ts";

const realTime = useTestCluster("late");

/** Takes a backup, and returns the function that restores it. */
async function save(cluster: KeyspaceCluster, options: BackupOptions) {
  const file = new PassThrough();
  const [, bytes] = await inRealAndVirtualTime(cluster, Promise.all([cluster.app.backup(file, options), buffer(file)]));
  return (plan: RestoreOptions) => inRealAndVirtualTime(cluster, cluster.app.restore(Readable.from([bytes]), plan));
}

it("once keys and the sizes of semaphores come back, also in another number of shards", async () => {
  const cluster = await KeyspaceCluster.of(2);
  const { app, store } = cluster;
  const addAll = async (name: string): Promise<number[]> => {
    const counts: number[] = [];
    for (let at = 0; at < 90; at += 1)
      counts.push(
        await app
          .keyspace(name)
          .counter(`c${at % 3}`)
          .add(at % 2 === 0 ? 1 : -1, { once: `id${at}` }),
        await app
          .keyspace(name)
          .counter("sum")
          .add(1, { once: `id${at}` }),
      );
    return counts;
  };
  const counts = await cluster.result(addAll("k"));
  await cluster.result(store.semaphore("resized", 2).resize(5));
  await cluster.result(store.semaphore("resized", 5).acquire());
  await cluster.result(store.semaphore("plain", 2).acquire());
  const restore = await save(cluster, { ensembles: ["k"] });
  await cluster.result(app.admin.ensureKeyspace("copy", { shards: 4 }));
  expect(await restore({ as: { k: "copy" } })).toMatchObject({ entries: 4 });
  expect(await cluster.result(addAll("copy"))).toEqual(counts);
  await expect(cluster.result(app.keyspace("copy").semaphore("resized", 2).acquire())).rejects.toThrow("has 5 permits");
  expect(await cluster.end(app.keyspace("copy").semaphore("plain", 9).acquire())).toBe("ok");
});

it("a counter gets its saved total once, however late the restore is continued", async () => {
  const store = (await realTime().connect()).ensemble("late");
  const restore = () => internalsOf(store).restoreCount({ counter: "c", count: 10 }, {});
  await restore();
  await realTime().advance(48 * 3_600_000);
  await store.counter("c").add(1);
  await restore();
  expect(await store.counter("c").get()).toBe(11);
});

it("one ensemble of a file comes back placed, with tokens above those of the cluster and of the operator", async () => {
  const cluster = await KeyspaceCluster.of(1);
  const { app } = cluster;
  const tokenOf = async (name: string) => (await cluster.result(app.ensemble(name).acquire("l"))).fencingToken;
  await cluster.result(app.admin.ensureEnsemble("e", { replicas: 1 }));
  await cluster.fill(1);
  const restore = await save(cluster, { ensembles: ["e", "k"] });
  await cluster.result(cluster.commands.raiseEpoch("e", 2 ** 30));
  const issued = await tokenOf("e");
  await cluster.result(app.admin.deleteEnsemble("e"));
  expect(await restore({ only: ["e"], as: { e: "a" } })).toMatchObject({ ensembles: ["a"], entries: 0 });
  expect(await tokenOf("a")).toBeGreaterThan(issued);
  expect((await cluster.status()).ensembles["a"]).toMatchObject({ placed: true, replicas: 1 });
  const most = 7n << 60n;
  await restore({ only: ["e"], tokensAbove: most });
  expect(await tokenOf("e")).toBeGreaterThan(most);
  for (const bad of [
    { tokensAbove: most + 1n },
    { only: [] },
    { only: ["x"] },
    { merge: true },
    { only: ["e"], as: { k: "z" } },
  ])
    await expect(restore(bad)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});

it("ensureEnsemble with replicas warns of a pinned ensemble", async () => {
  const cluster = await new KeyspaceCluster().begin(1, { members: ["n1"] });
  const { node, logs } = cluster.member("n1");
  for (const name of ["e0", "new"]) await cluster.result(node.ensureEnsemble(name, { replicas: 3 }));
  expect(logs.filter((line) => line.includes("pinned"))).toEqual([expect.stringContaining("place e0 --replicas 3")]);
});

it("a lost shard is left out of a backup, emptied, and restored beside its clients", async () => {
  const cluster = await KeyspaceCluster.of(3, 1);
  const [lost, intact] = ["k__shard0of3", "k__shard1of3"];
  const keys = await cluster.fill(20);
  const own = keys.filter((key) => shardIn([true, false, false], key));
  const restore = await save(cluster, { ensembles: ["k"] });
  await cluster.result(Promise.all(keys.map((key) => cluster.store.put(key, "later"))));
  cluster.crash("n1");
  await expect(save(cluster, { ensembles: ["k"], timeoutMs: 1000 })).rejects.toThrow("skipUnavailable");
  const restoreRest = await save(cluster, { ensembles: ["k"], timeoutMs: 1000, skipUnavailable: true });
  await expect(restore({ only: [lost], timeoutMs: 1000 })).rejects.toThrow("--empty");
  expect(await cluster.end(cluster.commands.recoverEmpty(intact, "n3"))).toBe("INVALID_ARGUMENT");
  await cluster.result(cluster.commands.recoverEmpty(lost, "n2"));
  await cluster.result(cluster.store.put(own[0] ?? "", "later"));
  await expect(restore({ only: [lost] })).rejects.toThrow("the option merge");
  await expect(restore({ only: [intact], merge: true })).rejects.toThrow("was not emptied");
  await expect(restoreRest({ only: [lost], merge: true })).rejects.toThrow("has no data");
  expect(await restore({ only: [lost], merge: true })).toMatchObject({ ensembles: [lost], entries: own.length });
  const values = (await cluster.result(cluster.store.list().toArray())).map(({ value }) => value);
  expect(values).toEqual(keys.map((key, at) => (own.indexOf(key) > 0 ? at : "later")));
  expect(await restoreRest({ as: { k: "rest" } })).toMatchObject({
    entries: 20 - own.length,
    lacks: [expect.stringContaining(lost)],
  });
  cluster.start(["n1"]);
  await cluster.settled();
  expect((await cluster.result(cluster.commands.keptCopies())).get("n1")).toContain(lost);
});

/** Saves a keyspace, loses a shard, and starts it again without data. */
async function emptiedShard(index = 0) {
  const cluster = await KeyspaceCluster.of(3, 1);
  const shard = `k__shard${index}of3`;
  const only = [shard];
  const name = (await cluster.fill(20)).find((key) => shardIn([0, 1, 2], key) === index) ?? "";
  await cluster.result(cluster.store.semaphore(name, 1).resize(4));
  const restore = await save(cluster, { ensembles: ["k"] });
  cluster.crash(`n${index + 1}`);
  await cluster.result(cluster.commands.recoverEmpty(shard, `n${((index + 1) % 3) + 1}`));
  return { cluster, name, restore: (plan: RestoreOptions) => restore({ only, ...plan }) };
}

it.each([1, 2])("shard %i is filled too, although the name of the restore's mark belongs to shard 0", async (index) => {
  const { cluster, name, restore } = await emptiedShard(index);
  await restore({ merge: true });
  expect(await cluster.result(cluster.store.get(name))).toBeDefined();
  await expect(restore({ merge: true })).rejects.toThrow("has already filled");
});

it.each([true, false])("a shard that was filled with merge: %s takes no further merge", async (merge) => {
  const { cluster, name, restore } = await emptiedShard();
  await restore({ merge });
  await cluster.result(cluster.store.delete(name));
  await expect(restore({ merge: true })).rejects.toThrow("has already filled");
  expect(await cluster.result(cluster.store.get(name))).toBeUndefined();
  const restoreLater = await save(cluster, { ensembles: ["k"] });
  await restoreLater({ only: ["k__shard0of3"], as: { k__shard0of3: "copy" }, members: ["n2"] });
  const semaphores = await cluster.result(internalsOf(cluster.app.ensemble("copy")).readResized({}));
  expect(semaphores).toMatchObject([{ semaphore: name, permits: 4 }]);
});

it("a merge does not refill a shard whose clients have deleted all its keys", async () => {
  const { cluster, restore } = await emptiedShard();
  await restore({ merge: true });
  await cluster.result(cluster.store.clear({ prefix: "" }));
  await expect(restore({ merge: true })).rejects.toThrow("has already filled");
  await expect(restore({ only: ["k__shard1of3"], merge: true })).rejects.toThrow("was not emptied");
  expect(await cluster.result(cluster.store.list().toArray())).toEqual([]);
  await restore({});
  expect(await cluster.result(cluster.store.list().toArray())).not.toEqual([]);
});

it("a merge keeps the size that a client has given a semaphore since the loss", async () => {
  const { cluster, name, restore } = await emptiedShard();
  await cluster.result(cluster.store.semaphore(name, 1).resize(2));
  const warnings: string[] = [];
  await restore({ merge: true, onWarning: (text) => void warnings.push(text) });
  expect(await cluster.result(cluster.store.semaphore(name, 2).available())).toBe(2);
  expect(warnings).toEqual([expect.stringContaining(`the semaphore "${name}"`)]);
});
