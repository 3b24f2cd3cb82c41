/** An emptied ensemble serves nobody until a restore or its operator opens it (docs/operations/RECOVERY.md). */
import { Readable } from "node:stream";
import { expect, it } from "vitest";
import "#services/backup/client-calls";
import { waitingKey } from "#services/backup/restore-mark";
import { shardIn } from "#services/rpc/tags";
import type { RestoreOptions } from "#services/types/public-types";
import { KeyspaceCluster } from "../client/keyspace/cluster.ts";
import { inRealAndVirtualTime } from "../cluster/placement/placed-cluster.ts";
import { backupText, entry } from "./jobs.ts";
import { save } from "./saved.ts";

const briefly = { timeoutMs: 2000 };

/** Saves a keyspace with one copy of each shard, and loses a shard. `key` lies in that shard. */
async function withLostShard(index: number) {
  const cluster = await KeyspaceCluster.of(3, 1);
  const shard = `k__shard${index}of3`;
  const keys = await cluster.fill(20);
  const key = keys.find((one) => shardIn([0, 1, 2], one) === index) ?? "";
  await cluster.result(cluster.store.counter(key).add(5));
  const restore = await save(cluster, { ensembles: ["k"] });
  cluster.crash(`n${index + 1}`);
  const heir = `n${((index + 1) % 3) + 1}`;
  const empty = (): Promise<void> => cluster.result(cluster.commands.recoverEmpty(shard, heir));
  const read = (): Promise<string> => cluster.end(cluster.store.get(key, briefly));
  return { cluster, shard, keys, key, heir, empty, read, restore };
}

it.each([0, 1, 2])("shard %i refuses every call, names the remedy, and is filled once", async (index) => {
  const { cluster, shard, key, empty, restore } = await withLostShard(index);
  const { store } = cluster;
  await empty();
  const remedy = `quorate restore FILE --only ${shard}`;
  for (const call of [
    () => store.get(key, briefly),
    () => store.create(key, "taken", briefly),
    () => store.delete(key, briefly),
    () => store.counter(key).add(1, briefly),
    () => store.acquire(key, briefly),
    () => store.list({}, briefly).toArray(),
  ])
    await expect(cluster.result<unknown>(call())).rejects.toThrow(remedy);
  expect((await cluster.status()).health?.warnings).toContainEqual(
    expect.objectContaining({ kind: "restore-unfinished", message: expect.stringContaining(remedy) }),
  );

  await restore({ only: [shard] });
  expect(await cluster.result(store.counter(key).get())).toBe(5);
  expect(await cluster.result(store.list().toArray())).toHaveLength(20);
  await cluster.result(store.delete(key));
  for (const plan of [{}, { continue: true }])
    await expect(restore({ only: [shard], ...plan })).rejects.toMatchObject({ code: "ENSEMBLE_EXISTS" });
  expect(await cluster.result(store.get(key))).toBeUndefined();
});

it("its operator opens it by deleting the mark", async () => {
  const { cluster, shard, empty, read } = await withLostShard(1);
  await empty();
  await cluster.result(cluster.app.ensemble(shard).delete(waitingKey));
  expect(await read()).toBe("ok");
});

it("nothing is served, whenever its node crashes during the recovery", async () => {
  for (let crashMs = 0; crashMs < 8; crashMs += 1) {
    const { cluster, shard, heir, read } = await withLostShard(0);
    cluster.commands.recoverEmpty(shard, heir).catch(() => undefined);
    await cluster.until(() => cluster.member(heir).logs.some((line) => line.includes("recovered an ensemble")));
    await cluster.clock.advance(crashMs);
    cluster.crash(heir);
    cluster.start([heir]);
    await cluster.clock.advance(10_000);
    expect(await read(), `after a crash at ${crashMs} ms`).not.toBe("ok");
  }
});

it("a backup that has no data of it does not open it", async () => {
  const { cluster, shard, keys, empty, read, restore } = await withLostShard(0);
  const restoreSkipped = await save(cluster, { ensembles: ["k"], timeoutMs: 1000, skipUnavailable: true });
  await empty();
  await (
    await save(cluster, { ensembles: ["k"] })
  )({ only: [shard] });
  expect(await read()).not.toBe("ok");
  await cluster.result(
    Promise.all(keys.flatMap((key) => (shardIn([0, 1, 2], key) === 0 ? [] : cluster.store.delete(key)))),
  );
  await restoreSkipped({});
  expect(await read()).not.toBe("ok");
  await restore({ only: [shard] });
  expect(await cluster.result(cluster.store.list().toArray())).toHaveLength(20);
});

it("the restore of one shard writes nothing into another", async () => {
  const { cluster, shard, keys, key, empty } = await withLostShard(1);
  await empty();
  const stray = keys.find((one) => shardIn([0, 1, 2], one) === 2) ?? "";
  await cluster.result(cluster.store.delete(stray));
  const { text } = backupText([
    { ensemble: shard, keyspace: "k", members: ["n2"], epoch: 1 },
    // Release 0.10.0 leaves this semaphore in each shard that it has filled.
    { counter: "-", count: 0, semaphore: "quorate restore has filled this ensemble", permits: 1 },
    entry(key, "saved"),
    entry(stray, "saved"),
  ]);
  const warnings: string[] = [];
  const plan: RestoreOptions = { only: [shard], onWarning: (warning) => void warnings.push(warning) };
  await inRealAndVirtualTime(cluster, cluster.app.restore(Readable.from([Buffer.from(text)]), plan));
  expect(await cluster.result(cluster.store.getMany([key, stray]))).toMatchObject([{ value: "saved" }, undefined]);
  expect(warnings).toEqual([expect.stringContaining(stray)]);
});
