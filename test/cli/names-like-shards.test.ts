// @module-tag slow
/** Decision 0039: the cluster state says what is a shard, and a name does not. */
import { createWriteStream } from "node:fs";
import { beforeAll, expect, it } from "vitest";
import { placementViewOf } from "#cli/inspect/placement-command";
import { shardNames } from "#protocol/cluster/keyspace";
import { type BackupLine, writeBackup } from "#services/backup/file-format";
import { shardIn } from "#services/rpc/tags";
import type { QuorateClient } from "#services/types/public-types";
import { codeOf } from "#test/support/test-cluster";
import { useCommandLine } from "./in-process.ts";

const names = [...shardNames("users", 2), "plain__shard0of2"];
const { cluster, quorate, path } = useCommandLine("plain", ...names);
let client: QuorateClient;
beforeAll(async () => void (client = await cluster().connect()));

it("ensembles with the names of shards make no keyspace", async () => {
  const status = await client.status();
  expect(status.keyspaces).toBeUndefined();
  expect(placementViewOf(status).notShards).toEqual(names.toSorted());
  expect((await quorate("cluster status")).out).toContain("users__shard0of2/n");
  expect(await codeOf(client.admin.ensureKeyspace("users", { shards: 2 }))).toBe("ENSEMBLE_EXISTS");
  const guard = await client.ensemble("plain__shard0of2").acquire("l");
  expect(await codeOf(client.ensemble("plain").put("k", 1, { guard }))).toBe("INVALID_ARGUMENT");
  await guard.release();
});

it("a backup saves and restores each by itself", async () => {
  for (const name of names) await client.ensemble(name).put("k", name);
  expect((await client.backup(createWriteStream(path("all")))).ensembles).toEqual(["plain", ...names].toSorted());
  expect((await client.backup(createWriteStream(path("named")), { ensembles: names })).entries).toBe(3);
  for (const name of names) await client.ensemble(name).delete("k");
  await client.restore(path("all"));
  for (const name of names) expect((await client.ensemble(name).get("k"))?.value).toBe(name);
});

it.each([
  ["all shards, and each key in its own", "whole", 2, true],
  ["the same key in two", "twice", 2, false],
  ["one name of two", "half", 1, false],
])("an older file with %s", async (_, name, count, isKeyspace) => {
  const ensembles = shardNames(name, 2).slice(0, count);
  async function* lines(): AsyncGenerator<BackupLine> {
    for (const ensemble of ensembles) {
      yield { ensemble, members: ["n1"], epoch: 1 };
      if (!isKeyspace || shardIn(ensembles, "c") === ensemble) yield { counter: "c", count: 3 };
    }
  }
  await writeBackup(path(name), "test", lines());
  const { code, err } = await quorate("restore", path(name));
  expect([code, err.includes("no whole keyspace")]).toEqual([0, !isKeyspace]);
  const stores = isKeyspace ? [client.keyspace(name)] : ensembles.map((one) => client.ensemble(one));
  for (const store of stores) expect(await store.counter("c").get()).toBe(3);
});
