/** docs/guides/LOCKS.md: what semaphores and counters keep in the store. */
import { expect, it } from "vitest";
import { lockKey } from "#protocol/operations/lock";
import { formed } from "../../cluster/manager/formed.ts";
import type { TestCluster } from "../../node/cluster.ts";
import { clientOf, codeOf, serving } from "./clients.ts";

function storedBytes(cluster: TestCluster, key: string): number {
  const read = cluster.leader()!.storage.read("demo", key);
  return read.kind === "found" ? (read.object.value?.length ?? 0) : 0;
}

it("an idle semaphore leaves no record and forgets its size, unless it was resized", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  const use = async (name: string, permits: number) => (await store.semaphore(name, permits).acquire())?.release();
  await cluster.result(use("plain", 2));
  expect(storedBytes(cluster, lockKey("semaphore", "plain"))).toBe(0);
  expect(await codeOf(cluster, use("plain", 3))).toBe("ok");

  await cluster.result(store.semaphore("sized", 2).resize(4));
  await cluster.result(use("sized", 4));
  expect(await codeOf(cluster, use("sized", 3))).toBe("INVALID_ARGUMENT");
});

it("a counter's record stays small, and each id counts once, also under a new leader", async () => {
  const cluster = await formed(["n1", "n2", "n3"]);
  const { client, store } = clientOf(cluster, "a");
  await cluster.result(client.admin.ensureEnsemble("demo", { members: ["n1", "n2", "n3"] }));
  const addAll = (name: string) =>
    cluster.result(
      Promise.all(Array.from({ length: 100 }, (_, at) => store.counter(name).add(1, { once: `id${at}` }))),
    );
  const counts = await addAll("c");
  expect(storedBytes(cluster, lockKey("counter", "c"))).toBeLessThan(600);

  cluster.kill(cluster.leader()!.name);
  await cluster.serving();
  await cluster.result(store.get("k"));
  expect(await addAll("c")).toEqual(counts);
  expect(Math.max(...(await addAll("other")))).toBe(100);
  expect(await cluster.result(store.list().toArray())).toEqual([]);
});
