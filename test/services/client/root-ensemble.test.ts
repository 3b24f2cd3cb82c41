/** The root ensemble holds the cluster state, which no client can decode. Reading it is a mistake of the caller, and not damage. */
import { expect, it } from "vitest";
import type { EnsembleClient } from "#machines/protocol/public-types";
import { endOf, formed } from "../manager/formed.ts";

const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
const reads: Record<string, (root: EnsembleClient) => Promise<unknown>> = {
  get: (root) => root.get("cluster"),
  getMany: (root) => root.getMany(["cluster"]),
  toArray: (root) => root.list().toArray(),
  list: (root) => first(root.list()),
  snapshot: (root) => root.snapshot(),
  watch: (root) => first(root.watch()),
  mirror: (root) => root.mirror(),
};

it("every read of the cluster state is refused with INVALID_ARGUMENT", async () => {
  const cluster = await formed(["n1", "n2"]);
  const root = cluster.client().ensemble("root");
  const ends: Record<string, string> = {};
  for (const [name, read] of Object.entries(reads)) ends[name] = await endOf(cluster, () => read(root));
  expect(ends).toEqual(Object.fromEntries(Object.keys(reads).map((name) => [name, "INVALID_ARGUMENT"])));
});

it("a read that returns no value works, as in a loop over all ensembles", async () => {
  const cluster = await formed(["n1", "n2"]);
  const root = cluster.client().ensemble("root");
  expect(await cluster.result(root.list({ prefix: "jobs/" }).toArray())).toEqual([]);
  expect(await cluster.result(root.list({}, { values: false }).toArray())).toMatchObject([{ key: "cluster" }]);
});
