/** Removed keys give their memory and their stored rows back: docs/internals/STORAGE.md, "The index". */
import { expect, it } from "vitest";
import { pack } from "#services/storage/index/packing";
import { pageBytes, PagePool } from "#services/storage/index/page-pool";
import { scanKeys } from "#services/storage/key-scans";
import { walkLog } from "#services/storage/log-walk";
import { StoreRig, writerRig } from "../rigs.ts";
import { times } from "../trace.ts";
import { entryOf, indexOf, insert, keyOf } from "./indexes.ts";

const noPause = (): Promise<void> => Promise.resolve();
const valuesFor = (keys: string[], value = "v") => Object.fromEntries(keys.map((key) => [key, value]));

it("a packing keeps entries, order, hashes, changes and deadlines, under writes", async () => {
  const keys = times(12_000, (n) => keyOf(n).padEnd(7 + (n % 30), "x"));
  const index = indexOf(keys.map((key) => entryOf(key)));
  const before = index.memoryBytes;
  const kept = keys.filter((_, n) => n % 10 === 0);
  for (const [n, key] of keys.entries()) if (n % 10 !== 0) index.remove(key);
  index.takeChanges(() => undefined);
  const write = (key: string): void => {
    insert(index, entryOf(key, 2));
    index.deadlines.set(key, { dueMs: key.length, tag: 1 });
  };
  kept.forEach(write);
  let pauses = 0;
  await pack(index, async () => {
    const key = kept.pop() as string;
    index.remove(key);
    kept.unshift(key.replace("k", "a"));
    write(kept[0] as string);
    pauses += 1;
  });
  const fresh = indexOf(kept.map((key) => entryOf(key, 2)));
  expect(index.memoryBytes).toBeLessThan(before / 5);
  expect([index.entries(null, 9999), index.sum]).toEqual([fresh.entries(null, 9999), fresh.sum]);
  const ordered: string[] = [];
  for (let at = 0; at < index.sorted.end; at = index.sorted.after(at))
    ordered.push(index.rows.key(index.sorted.rowAt(at)));
  expect(ordered).toEqual(kept.toSorted());
  expect(kept.map((key) => index.deadlines.get(key)?.dueMs)).toEqual(kept.map(({ length }) => length));
  let changes = 0;
  index.takeChanges(() => (changes += 1));
  expect([pauses > 2, changes]).toEqual([true, kept.length + pauses]);
});

it("a pool closes its gaps, and the next pool takes its slab", () => {
  const pool = new PagePool();
  const views: Buffer[] = [];
  const pages = times(40, (n) => pool.allocate((bytes) => (views[n] = bytes)));
  for (const [n, { bytes }] of pages.entries()) views[n] = bytes.fill(n);
  const slab = pages[39]!.bytes.buffer;
  for (const page of pages.slice(0, 5)) pool.free(page);
  expect(pool.spareBytes).toBeGreaterThanOrEqual(5 * pageBytes);
  for (const page of pages.slice(5, 10)) pool.free(page);
  expect([pool.spareBytes, views.slice(10).map((bytes) => bytes.at(-1))]).toEqual([0, times(30, (n) => 10 + n)]);
  const next = new PagePool();
  expect(times(33, () => next.allocate(() => undefined))[32]!.bytes.buffer === slab).toBe(true);
});

it("a walk and a scan find every object although its row moves meanwhile", async () => {
  const { contents, put, remove } = await writerRig();
  const keys = times(1200, keyOf);
  const odd = keys.filter((_, n) => n % 2 === 1);
  await put(valuesFor(keys, "v".repeat(1500)));
  await remove(...keys.filter((_, n) => n % 2 === 0));
  const index = contents.of("a");
  const seen = new Set<string>();
  for await (const step of walkLog(contents, { indexes: [index], check: () => undefined })) {
    for (const { entry, read } of step) if (read.kind === "found") seen.add(entry.key);
    const scan = scanKeys(contents, "a", {
      start: "",
      end: "z",
      reverse: false,
      limit: 9,
      maxBytes: 1e6,
      settledEpoch: 0,
    });
    await pack(index, noPause);
    expect((await scan).keys.map(({ object }) => object?.key)).toEqual(odd.slice(0, 9));
  }
  expect([...seen].sort()).toEqual(odd);
});

it("a store shrinks its index and compacts its database after many removals", async () => {
  const keys = times(2000, (n) => keyOf(n).padEnd(1000, "x"));
  const rig = await StoreRig.with(valuesFor(keys));
  await rig.idle();
  const before = rig.store.indexBytes();
  await rig.persist({ removed: keys.filter((_, n) => n % 20 !== 0).map((key) => ["a", key]) });
  await rig.idle();
  expect(rig.store.indexBytes()).toBeLessThan(before / 8);
  expect(rig.trace.steps.join()).toContain("compact");
  expect([await rig.restart("kill"), rig.store.size("a")?.keys, rig.read(keys[20]!), rig.events]).toEqual([
    [],
    100,
    "=v",
    [],
  ]);
});

it("a store counts its indexes again after each change of their size, and not while it is idle", async () => {
  const keys = times(1000, (n) => keyOf(n).padEnd(1000, "x"));
  const rig = await StoreRig.with({}, { tuning: { checkpointBytes: 2 ** 22 } });
  const steps = [
    () => rig.put(valuesFor(keys)),
    () => rig.store.hashPages("a"),
    () => rig.store.topHash("a"),
    () => rig.persist({ removed: keys.map((key) => ["a", key]) }),
    () => rig.idle(),
    () => rig.store.release("a", true),
  ];
  for (const step of steps) {
    const counted = rig.store.indexMemory();
    expect(rig.store.indexMemory()).toBe(counted);
    await step();
    expect(rig.store.indexMemory().heldBytes).toBe(rig.store.indexBytes());
  }
});
