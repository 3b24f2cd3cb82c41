// @module-tag slow
/** The limits of keyspaces in docs/reference/LIMITS.md. */
/* oxlint-disable vitest/no-standalone-expect -- `limit` defines a test. */
import { expect } from "vitest";
import { KeyspaceCluster } from "#test/services/client/keyspace/cluster";
import { limit } from "./rows.ts";

limit("shards of a keyspace", async ({ figure, at, past }) => {
  const cluster = await new KeyspaceCluster(["n1"]).begin(0);
  const ensure = (shards: number) => cluster.result(cluster.app.admin.ensureKeyspace("k", { shards, replicas: 1 }));
  await past(ensure(figure() + 1));
  await past(ensure(0));
  expect(await cluster.result(cluster.app.ensembles())).toEqual([]);
  await at(ensure(figure()));
  expect(await cluster.fill(1000)).toEqual(await cluster.keys());
});

limit("name of a [keyspace]", async ({ figure, at, past }) => {
  const cluster = await new KeyspaceCluster(["n1"]).begin(0);
  const ensure = (length: number) =>
    cluster.result(cluster.app.admin.ensureKeyspace("k".repeat(length), { shards: 100, replicas: 1 }));
  await past(ensure(figure() + 1));
  await at(ensure(figure()));
});
