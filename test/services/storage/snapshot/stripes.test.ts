/** A stripe survives any fault of one of its five records, and never gives other bytes than it got. */
import { describe, expect, it } from "vitest";
import { checkpointName, findDamagedChunks } from "#services/storage/snapshot/checkpoint";
import { ChunkPacker, unpackChunk } from "#services/storage/snapshot/chunks";
import { isIntactStripe, putStripe, readStripe } from "#services/storage/snapshot/stripes";
import { entryOf, indexOf, keyOf } from "../index/indexes.ts";
import { shardsOf } from "../rigs.ts";
import { flip, times, tracedMemory } from "../trace.ts";

const name = Buffer.from("name");
const shards = shardsOf(name);
const contentOf = (length: number) => Buffer.from(times(length, (n) => 7 * n + 1));

async function written(content: Buffer, under = name) {
  const { db, memory } = await tracedMemory();
  const batch = db.batch();
  putStripe(batch, under, content);
  await batch.write();
  return { db, records: memory.records };
}

it("a check of the stored index names a checkpoint that is beyond repair", async () => {
  const { db, records } = await written(contentOf(50), checkpointName);
  for (const key of shardsOf(checkpointName).slice(0, 2)) records.delete(key);
  expect(await findDamagedChunks(db)).toEqual(["the checkpoint"]);
});

describe("a stripe", () => {
  it.each([0, 1, 4, 5, 20, 21, 1000])("of %i bytes comes back, also without any one shard", async (length) => {
    const content = contentOf(length);
    const { db, records } = await written(content);
    expect([readStripe(db, name), isIntactStripe(db, name)]).toEqual([{ content, isRestored: false }, true]);
    for (const [shard, key] of shards.entries()) {
      const record = records.get(key)!;
      records.delete(key);
      // A shard of a short stripe may have nothing but padding.
      const isRestored: unknown = length < 20 ? expect.any(Boolean) : shard < 4;
      expect([readStripe(db, name), isIntactStripe(db, name)]).toEqual([{ content, isRestored }, false]);
      records.set(key, record);
    }
  });

  it("comes back with any byte of a shard flipped or cut off, which a check notices", async () => {
    const content = contentOf(50);
    const { db, records } = await written(content);
    for (const key of shards) {
      const record = records.get(key)!;
      for (let at = 0; at < record.length; at++)
        for (const damaged of [flip(Buffer.from(record), at), record.subarray(0, at)]) {
          records.set(key, damaged);
          expect([readStripe(db, name)?.content, isIntactStripe(db, name)]).toEqual([content, false]);
        }
      records.set(key, record);
    }
  });

  it.each([
    ["its first byte", flip(contentOf(100), 0)],
    ["its last byte", flip(contentOf(100), -1)],
    ["its length", contentOf(200)],
  ])("is the newest one with any shard of a version that differs in %s", async (_, older) => {
    const old = await written(older);
    for (const key of shards) {
      const { db, records } = await written(contentOf(100));
      records.set(key, old.records.get(key)!);
      expect(readStripe(db, name)?.content).toEqual(contentOf(100));
    }
  });

  it("is lost without two shards, and under another name", async () => {
    for (const [at, one] of shards.entries())
      for (const other of shards.slice(at + 1)) {
        const { db, records } = await written(contentOf(100));
        for (const key of [one, other]) records.delete(key);
        expect([readStripe(db, name), isIntactStripe(db, name)]).toEqual([undefined, false]);
      }
    const { db, records } = await written(contentOf(100), Buffer.from("else"));
    for (const [at, record] of [...records.values()].entries()) records.set(shards[at]!, record);
    expect(readStripe(db, name)).toBeUndefined();
  });
});

it("packs the rows of several ensembles into chunks whose shards have at most 64 KiB", async () => {
  const [index, packer] = [indexOf(times(2500, (n) => entryOf(keyOf(n)))), new ChunkPacker()];
  const ensembles = ["a", "é".repeat(127), "b"];
  for (const ensemble of ensembles) index.save("", Infinity, packer.sinkFor(ensemble));
  const [chunks, copies] = [packer.finish(), new Map(ensembles.map((ensemble) => [ensemble, indexOf([])]))];
  expect([chunks.length, packer.rowBytes, new ChunkPacker().finish()]).toEqual([3, 3 * index.rows.usedBytes, []]);
  for (const chunk of chunks) {
    unpackChunk(chunk, (ensemble) => (view, at) => copies.get(ensemble)!.load(view, at));
    expect((await written(chunk)).records.get(shards[0]!)!.length).toBeLessThanOrEqual(65_536 + 5);
  }
  for (const copy of copies.values()) expect([copy.sum, copy.usage.size]).toEqual([index.sum, index.usage.size]);
});
