/** Lists and watches with large values, with too many requests, and after the loss of all disks. */
import { expect, it, vi } from "vitest";
import { toJsonBytes } from "#protocol/operations/lock";
import type { ScanResult } from "#protocol/ports";
import { Store } from "#services/storage/store";
import { clientOf, ended, serving } from "../locks/clients.ts";

/** `told` has the key of each put, and the type of each other event. */
async function watching() {
  const cluster = await serving();
  const told: string[] = [];
  void (async () => {
    for await (const event of clientOf(cluster, "b").store.watch({ prefix: "s/" }, { changes: "every" }))
      told.push(event.type === "put" ? event.entry.key : event.type);
  })();
  await cluster.until(() => told.includes("synced"));
  return { cluster, told, store: clientOf(cluster, "a").store };
}

it.each([
  ["s/large", 150_000, ["s/large"]],
  ["s/large", 520_000, ["s/large"]],
  ["other", 300_000, []],
])("a crash after a put of %s with %d bytes gives no `reset` (W5)", async (key, bytes, expected) => {
  const { cluster, told, store } = await watching();
  await ended(cluster, store.put(key, Buffer.alloc(bytes)));
  cluster.kill((await cluster.serving()).name);
  await ended(cluster, store.put("s/next", Buffer.alloc(key === "other" ? 1 : bytes)));
  await cluster.until(() => told.includes("s/next"));
  expect(told).toEqual(["synced", ...expected, "s/next"]);
});

it("a mirror fails if its cluster is replaced by one whose ensemble has the same name and epoch (W2)", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  await ended(cluster, store.put("s/1", 1));
  const mirror = await ended(cluster, store.mirror());
  for (const name of [...cluster.members.keys()]) cluster.kill(name);
  cluster.disks.clear();
  cluster.start();
  await cluster.until(() => mirror.signal.aborted, 60_000);
  expect(() => mirror.get("s/1")).toThrow("there are two clusters");
});

it("a leader does not read the disk for a page that nobody waits for any more", async () => {
  const cluster = await serving();
  await cluster.put();
  const slowly = () =>
    new Promise<ScanResult>((resolve) => cluster.clock.setTimer(() => resolve({ keys: [], last: null }), 100));
  const scan = vi.spyOn(Store.prototype, "scan").mockImplementation(slowly);
  const leader = await cluster.serving();
  for (let limit = 1; limit <= 50; limit += 1) {
    const value = toJsonBytes({ start: "", end: "", after: "", reverse: false, values: true, limit });
    cluster.send(leader, cluster.frame(leader, { op: "list", key: "", value, timeoutMs: 250 }));
  }
  await cluster.clock.advance(6000);
  const scans = scan.mock.calls.length;
  scan.mockRestore();
  expect(scans).toBe(2);
});

it("a page without values does not read many large values in one turn (S3)", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  for (let n = 0; n < 20; n += 1) await ended(cluster, store.put(`k${n}`, Buffer.alloc(500_000)));
  let pages = 0;
  cluster.loses = (_, { messages }) => {
    pages += messages.filter((one) => one.type === "request" && one.op === "list").length;
    return false;
  };
  expect(await ended(cluster, store.list({}, { values: false }).toArray())).toHaveLength(20);
  expect(pages).toBe(3);
});

it.each([9, 100, 500])("a list of keys of %d characters reads each record about once", async (length) => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  const keys = Array.from({ length: 1500 }, (_, n) => String(n).padStart(length, "0"));
  await ended(cluster, Promise.all(keys.map((key) => store.put(key, "x".repeat(128)))));
  const scan = vi.spyOn(Store.prototype, "scan");
  const listed = await ended(cluster, store.list({}).toArray());
  const scans: ScanResult[] = await Promise.all(scan.mock.results.map(({ value }) => value));
  expect(listed.map(({ key }) => key)).toEqual(keys);
  expect(scans.flatMap((one) => one.keys).length / keys.length).toBeCloseTo(1, 1);
});
