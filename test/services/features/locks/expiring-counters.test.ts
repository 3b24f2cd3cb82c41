/** A counter ends with its expiry or its deletion, and takes a `once` for one amount only. */
import { createReadStream, createWriteStream, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { startTestCluster } from "#api/testing";
import type { Counter } from "#services/types/public-types";
import { codeOf, patience, settings } from "#test/support/test-cluster";

const hour = 3_600_000;
/** So many ids that some of them have left the counter's record for receipts. */
const ids = Array.from({ length: 30 }, (_, n) => `sale ${n}`);

async function open() {
  const cluster = await startTestCluster({ settings });
  onTestFinished(cluster.stop);
  const client = await cluster.connect();
  return { cluster, client, store: client.ensemble("test") };
}

async function addEach(counter: Counter, by: number, ttlMs?: number): Promise<(number | string)[]> {
  const results: (number | string)[] = [];
  for (const once of ids)
    results.push(await counter.add(by, { once, ttlMs }).catch(({ code }: { code: string }) => code));
  return results;
}
const totals = ids.map((_, n) => 5 * (n + 1));
const refusals = ids.map(() => "INVALID_ARGUMENT");

it("a window counts from its first addition, through a change of leader, and gives its space back", async () => {
  const { cluster, client, store } = await open();
  const counters = async () => (await client.status()).ensembles["test"]?.size?.counters ?? 0;
  const hit = () => store.counter("rate").add(1, { ttlMs: hour });
  await store.counter("total").add(7);
  expect(new Set(await Promise.all(Array.from({ length: 64 }, hit))).size).toBe(64);
  await vi.waitUntil(async () => (await counters()) === 2, patience);
  await cluster.advance(0.9 * hour);
  await cluster.restart(await cluster.leader("test"));
  await store.counter("rate").get();
  expect([await hit(), await store.counter("rate").add()]).toEqual([65, 66]);
  await cluster.advance(0.2 * hour);
  expect((await store.snapshot()).counters).toEqual({ total: 7 });
  await store.counter("total").delete();
  await store.counter("total").delete();
  await vi.waitUntil(async () => (await counters()) === 0, patience);
  expect([await hit(), await codeOf(store.counter("rate").add(1, { ttlMs: 0 }))]).toEqual([1, "INVALID_ARGUMENT"]);
});

it("all once keys refuse another amount, and all end with their counter", async () => {
  const { cluster, store } = await open();
  const counter = store.counter("revenue");
  for (const end of [() => counter.delete(), () => cluster.advance(2 * hour), () => undefined]) {
    expect(await addEach(counter, 5, hour)).toEqual(totals);
    expect([await addEach(counter, 50), await addEach(counter, 5), await counter.get()]).toEqual([
      refusals,
      totals,
      150,
    ]);
    await end();
  }
});

it("a backup and its restore keep the expiry, and the amounts of the once keys", async () => {
  const [source, target] = await Promise.all([open(), open()]);
  const directory = mkdtempSync(join(tmpdir(), "quorate-counters-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await addEach(source.store.counter("revenue"), 5, 3 * hour);
  await source.cluster.advance(2 * hour);
  await source.client.backup(createWriteStream(join(directory, "backup")));
  await target.client.restore(createReadStream(join(directory, "backup")));
  const counter = target.store.counter("revenue");
  await target.cluster.advance(0.9 * hour);
  expect([await addEach(counter, 50), await addEach(counter, 5)]).toEqual([refusals, totals]);
  await target.cluster.advance(0.2 * hour);
  expect(await counter.get()).toBe(0);
});

it("a restore does not give a counter the once keys of one that has ended", async () => {
  const [source, target] = await Promise.all([open(), open()]);
  const directory = mkdtempSync(join(tmpdir(), "quorate-counters-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await addEach(source.store.counter("revenue"), 5, hour);
  await source.cluster.advance(2 * hour);
  await source.store.counter("revenue").add(1);
  await source.client.backup(createWriteStream(join(directory, "backup")));
  await target.cluster.advance(2 * hour);
  await target.client.restore(createReadStream(join(directory, "backup")));
  expect(await addEach(target.store.counter("revenue"), 5)).toEqual(totals.map((total) => total + 1));
});

it("concurrent additions to an expiring counter all count", async () => {
  const { store } = await open();
  const counts = await Promise.all(ids.map(() => store.counter("hits").add(5, { ttlMs: hour })));
  expect(counts.toSorted((a, b) => a - b)).toEqual(totals);
});
