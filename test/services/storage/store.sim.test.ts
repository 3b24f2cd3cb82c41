/** The store passes the suites on each kind of database, and agrees with a model. Source: P10, P18. */
import { expect, it, vi } from "vitest";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { SegmentTable } from "#services/storage/index/segment-table";
import { openStorage } from "#services/node/open-stores";
import { storageModelSuite, storageSuite, type StorageHarness } from "#test/support/suites/storage";
import { integritySuite } from "#test/support/suites/storage-integrity";
import { makeBatch, makeObject, shown, sound } from "#test/support/suites/storage-parts";
import { checkpointed, inDirectory, inMemory, memoryLevel, own } from "./harnesses.ts";

for (const [name, make] of Object.entries<() => StorageHarness>({
  LevelDB: () => inDirectory("level", {}),
  LMDB: () => inDirectory("lmdb", {}),
  "memory-level": () => inMemory(memoryLevel(), {}),
})) {
  storageSuite(`the store on ${name}`, make);
  storageModelSuite(`the store on ${name}`, make);
  integritySuite(`the store on ${name}`, () => checkpointed(make()));
}
storageModelSuite("the store on memory", () => inMemory(undefined, {}));
storageModelSuite("a store with many checkpoints and large values", () =>
  inMemory(undefined, { checkpointBytes: 1500, largeValueBytes: 2 }),
);

it("reads a few chunks at a clean start with 20,000 keys, and hashes no segment", async () => {
  const disk = new MemoryDisk();
  const store = openStorage({ dir: "", backend: "memory", memory: { disk }, ...own });
  await store.open();
  await store.persist(
    makeBatch({ objects: Array.from({ length: 20_000 }, (_, n) => ["a", makeObject(`k${n}`, "1")]) }),
  );
  await store.close();
  const [get, rehash] = [vi.spyOn(disk.records, "get"), vi.spyOn(SegmentTable.prototype, "rehash")];
  await store.open();
  expect([get.mock.calls.length < 50, rehash.mock.calls, store.size("a")?.keys]).toEqual([true, [], 20_000]);
  expect([shown(store.read("a", "k7")), await store.verify("a")]).toEqual(["=1", sound]);
});
