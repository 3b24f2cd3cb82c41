// @module-tag slow
/** Creating and deleting keyspaces. Source: docs/guides/KEYSPACES.md. */
import { describe, expect, it } from "vitest";
import { shardNames } from "#protocol/cluster/keyspace";
import { storeNamed } from "#services/client/stores";
import { three } from "../../cluster/placement/placed-cluster.ts";
import { follow, KeyspaceCluster } from "./cluster.ts";

describe("ensureKeyspace", () => {
  it("may be called by all at once while the cluster forms, and makes 16 placed shards of 3 replicas", async () => {
    const cluster = new KeyspaceCluster();
    const nodes = cluster.start().map(({ node }) => node);
    await cluster.result(Promise.all([cluster.app.admin, ...nodes].map((caller) => caller.ensureKeyspace("k"))));
    const { keyspaces, ensembles } = await cluster.status();
    expect(keyspaces).toEqual({ k: { shards: shardNames("k", 16) } });
    for (const shard of shardNames("k", 16))
      expect(ensembles[shard]).toMatchObject({ leader: expect.any(String), replicas: 3, placed: true });
  });

  it("refuses bad input with a code, and writes nothing", async () => {
    const cluster = await KeyspaceCluster.of(2);
    const { admin } = cluster.app;
    await cluster.result(admin.ensureEnsemble("e", { replicas: 3 }));
    const before = await cluster.result(cluster.app.ensembles());
    for (const caller of [admin, cluster.member("n2").node]) {
      const specs = [
        { shards: 0 },
        { shards: 257 },
        { shards: 1.5 },
        { shards: "2" },
        { replicas: 0 },
        { members: three },
        null,
        4,
      ];
      for (const spec of specs)
        expect(await cluster.end(caller.ensureKeyspace("x", spec as never))).toBe("INVALID_ARGUMENT");
      for (const name of ["root", "a b", "x".repeat(49), "x__shard0of1"])
        expect(await cluster.end(caller.ensureKeyspace(name))).toBe("INVALID_ARGUMENT");
      await expect(cluster.result(caller.ensureKeyspace("k", { shards: 3 }))).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
        message: expect.stringContaining("has 2 shards, not 3"),
      });
      const codes = [
        await cluster.end(caller.ensureKeyspace("e")),
        await cluster.end(caller.ensureEnsemble("k", { replicas: 3 })),
        await cluster.end(caller.createEnsemble("k", { members: three })),
        await cluster.end(caller.ensureEnsemble("k__shard0of2", { members: three })),
        await cluster.end(caller.deleteEnsemble("k__shard0of2")),
        await cluster.end(caller.deleteEnsemble("k")),
        await cluster.end(caller.deleteKeyspace("e")),
        await cluster.end(caller.deleteKeyspace("x")),
        await cluster.end(caller.ensureKeyspace("x", { replicas: 4 }, { timeoutMs: 1000 })),
        await cluster.end(caller.ensureKeyspace("k")),
      ];
      expect(codes.join(" ")).toBe(
        `${"ENSEMBLE_EXISTS ".repeat(3)}${"INVALID_ARGUMENT ".repeat(4)}NO_SUCH_ENSEMBLE TIMEOUT ok`,
      );
    }
    expect(await cluster.result(cluster.app.ensembles())).toEqual(before);
  });

  it("leaves the replicas to place, which changes those of all shards or of none", async () => {
    const cluster = await KeyspaceCluster.of(4);
    const wanted = async () => {
      await cluster.clock.advance(3000);
      const { ensembles } = await cluster.status();
      return shardNames("k", 4).map((shard) => ensembles[shard]?.replicas);
    };
    expect(await cluster.end(cluster.app.admin.place("k", { replicas: 4 }))).toBe("INVALID_ARGUMENT");
    await cluster.result(cluster.app.admin.ensureKeyspace("k", { replicas: 1 }));
    expect(await wanted()).toEqual([3, 3, 3, 3]);
    await cluster.result(cluster.app.admin.place("k", { replicas: 1 }));
    expect(await wanted()).toEqual([1, 1, 1, 1]);
  });

  it("refuses the name of an ensemble of the nodes' options", async () => {
    const cluster = new KeyspaceCluster(three);
    cluster.declared = { named: { members: three } };
    await cluster.begin(0);
    expect(await cluster.end(cluster.app.admin.ensureKeyspace("named"))).toBe("ENSEMBLE_EXISTS");
  });
});

it.each([2, 4, 6, 9, 12, 16])(
  "the next call completes what the death of root's leader interrupts after %i ms",
  async (ms) => {
    const cluster = await new KeyspaceCluster().begin(0);
    const interrupted = async (call: () => Promise<void>): Promise<void> => {
      const { name } = await cluster.serving("root");
      const first = cluster.end(call());
      await cluster.clock.advance(ms);
      cluster.crash(name);
      await first;
      cluster.start([name]);
      await cluster.eventually(async () => (await cluster.end(call())) === "ok");
    };
    await interrupted(() => cluster.app.admin.ensureKeyspace("k", { shards: 3 }, { timeoutMs: 2000 }));
    expect(await cluster.fill(20)).toEqual(await cluster.keys());
    await interrupted(() => cluster.app.admin.deleteKeyspace("k"));
    await cluster.until(() => three.every((name) => cluster.member(name).storage.labels().length === 1));
    expect(await cluster.result(cluster.app.ensembles())).toEqual([]);
  },
);

it("a name that is used again starts empty and above the old tokens, also for a client and a node that missed it", async () => {
  const cluster = await KeyspaceCluster.of(2);
  const { store } = cluster;
  const { admin } = cluster.client("operator");
  const keys = await cluster.fill(20);
  const { fencingToken } = await cluster.result(store.acquire("job"));
  const watch = store.watch();
  const old = follow(watch);
  await cluster.until(() => old.count("synced") === 1);
  cluster.crash("n3");
  await cluster.eventually(async () => (await cluster.end(admin.deleteKeyspace("k"))) === "ok");
  expect(await cluster.end(admin.ensureKeyspace("k"))).toBe("ENSEMBLE_EXISTS");
  await cluster.result(admin.ensureKeyspace("k", { shards: 3, reuseName: true }));
  await cluster.result(Promise.all(keys.slice(10).map((key) => store.put(key, "new"))));
  cluster.start(["n3"]);
  await cluster.until(() => old.error !== undefined);
  expect(old.error).toMatchObject({ code: "NO_SUCH_ENSEMBLE" });
  await cluster.settled();
  const fresh = cluster.client("fresh").keyspace("k");
  const found = await cluster.result(fresh.getMany(keys));
  expect(found.map((entry) => entry?.value)).toEqual(keys.map((_, at) => (at < 10 ? undefined : "new")));
  expect((await cluster.result(fresh.acquire("job"))).fencingToken).toBeGreaterThan(fencingToken);
  const resumed = follow(fresh.watch(undefined, { from: { cursor: watch.cursor } }), old.copy);
  await cluster.until(() => resumed.count("synced") === 1);
  expect([...resumed.copy.keys()].sort()).toEqual(keys.slice(10));
  await cluster.until(() =>
    cluster
      .member("n3")
      .storage.labels()
      .every((label) => !label.includes("of2")),
  );
});

it("the other kind of name is refused with advice, and one function opens either", async () => {
  const cluster = await KeyspaceCluster.of(2);
  const { app } = cluster;
  await cluster.result(app.admin.ensureEnsemble("e", { replicas: 3 }));
  await expect(cluster.result(app.ensemble("k").get("a"))).rejects.toThrow("use client.keyspace");
  await expect(cluster.result(app.keyspace("e").get("a"))).rejects.toThrow("use client.ensemble");
  expect(await cluster.end(app.keyspace("none").put("a", 1))).toBe("NO_SUCH_ENSEMBLE");
  const stores = await cluster.result(Promise.all(["k", "e", "none"].map((name) => storeNamed(app, name))));
  expect(stores.map((store) => "shardOf" in store)).toEqual([true, false, false]);
});
