/** The feed behind the gateway's `changes` on a keyspace. */
import { expect, it } from "vitest";
import { openStore } from "#gateway/store";
import { KeyspaceCluster } from "./cluster.ts";

it("a wait ends with the first change of any shard, and not when the other shards' waits do", async () => {
  const cluster = await KeyspaceCluster.of(3);
  const store = await cluster.result(openStore(cluster.app, "k", {}));
  const { cursor } = await cluster.result(store.changes("", undefined, { waitMs: 0 }));
  const [beganMs, waitMs] = [cluster.clock.now(), 20_000];
  const [{ steps }] = await cluster.result(
    Promise.all([store.changes("", cursor, { waitMs }), cluster.store.put("key", 1)]),
  );
  expect(steps.map((step) => step.event())).toMatchObject([{ type: "put", entry: { key: "key", value: 1 } }]);
  expect(cluster.clock.now() - beganMs).toBeLessThan(waitMs / 2);
});
