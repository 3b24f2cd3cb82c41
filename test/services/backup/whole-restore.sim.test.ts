/** A restored cluster is the saved one, and a lost shard costs only its own writes: docs/operations/BACKUPS.md. */
import { expect, it } from "vitest";
import "#services/backup/client-calls";
import { shardIn } from "#services/rpc/tags";
import { KeyspaceCluster } from "../client/keyspace/cluster.ts";
import { save } from "./saved.ts";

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
  for (const bad of [{ tokensAbove: most + 1n }, { only: [] }, { only: ["x"] }, { only: ["e"], as: { k: "z" } }])
    await expect(restore(bad)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});

it("ensureEnsemble with replicas warns of a pinned ensemble", async () => {
  const cluster = await new KeyspaceCluster().begin(1, { members: ["n1"] });
  const { node, logs } = cluster.member("n1");
  for (const name of ["e0", "new"]) await cluster.result(node.ensureEnsemble(name, { replicas: 3 }));
  expect(logs.filter((line) => line.includes("pinned"))).toEqual([expect.stringContaining("place e0 --replicas 3")]);
});

it("a lost shard is left out of a backup, emptied, and restored", async () => {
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
  await expect(restore({ only: [intact] })).rejects.toMatchObject({ code: "ENSEMBLE_EXISTS" });
  await expect(restoreRest({ only: [lost] })).rejects.toThrow("has no data");
  expect(await restore({ only: [lost] })).toMatchObject({ ensembles: [lost], entries: own.length });
  const values = (await cluster.result(cluster.store.list().toArray())).map(({ value }) => value);
  expect(values).toEqual(keys.map((key, at) => (own.includes(key) ? at : "later")));
  expect(await restoreRest({ as: { k: "rest" } })).toMatchObject({
    entries: 20 - own.length,
    lacks: [expect.stringContaining(lost)],
  });
  cluster.start(["n1"]);
  await cluster.settled();
  expect((await cluster.result(cluster.commands.keptCopies())).get("n1")).toContain(lost);
});

it("a restored ensemble without any key stays open, also when its tombstones are gone and its nodes restart", async () => {
  const cluster = await KeyspaceCluster.of(1);
  const restore = await save(cluster, { ensembles: ["k"] });
  await restore({ as: { k: "copy" } });
  const tombstones = async () => (await cluster.status()).ensembles["copy__shard0of1"].size?.tombstones;
  await cluster.eventually(async () => (await tombstones()) === 0, 600_000);
  for (const name of ["n1", "n2", "n3"]) cluster.crash(name);
  cluster.start();
  await cluster.settled();
  expect(await cluster.end(cluster.app.keyspace("copy").get("k"))).toBe("ok");
});
