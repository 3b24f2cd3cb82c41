/**
 * Ways to damage a node's data directory while nobody has it open. Bytes are flipped in files, where the checksums of LevelDB and of
 * the save file lie over them; and in records that are put back through LevelDB, where only Quorate's own checks are left:
 * that is what a flip in memory, or a write that went to another place, looks like.
 */
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { EnsembleName } from "#protocol/identifiers";
import { contentAt } from "#services/storage/database/records";
import { LevelDatabase } from "#services/storage/database/abstract-level-adapter";
import { nodeFiles } from "#services/storage/disk/node-files";
import { segmentKey } from "#services/storage/format-5/segments";
import { type Db, openLevel } from "#services/storage/leveldb/open";
import { readLiveTables } from "#services/storage/leveldb/salvage";
import { Log, logFolder } from "#services/storage/log/log";
import { objectKeyOf } from "#services/storage/objects/object-codec";
import { readStripe, putStripe, shardKey } from "#services/storage/snapshot/stripes";
import { segmentOf } from "#services/storage/tree/shape";
import { type StoredRows, storedRows } from "#simulation/stored-rows";

/** Flips one bit; `at` counts from the end when negative. */
export function flipByte(path: string, at: number, bit = 4): void {
  const bytes = readFileSync(path);
  const index = at < 0 ? bytes.length + at : at;
  if (!(index >= 0 && index < bytes.length)) throw new Error(`${path} has no byte ${at}: it has ${bytes.length}`);
  bytes[index] = (bytes[index] as number) ^ (1 << bit);
  writeFileSync(path, bytes);
}

/** Cuts a file down to a share of its length. */
export function cutFile(path: string, share: number): void {
  truncateSync(path, Math.floor(statSync(path).size * share));
}

export const factFiles = (dir: string): string[] => ["facts.a", "facts.b"].map((name) => join(dir, name));

/** Both copies in one file of promises. */
export function spoilFactFile(path: string): void {
  flipByte(path, 40);
  flipByte(path, statSync(path).size / 2 + 40);
}

/** The largest file of LevelDB with such an ending, and in use. */
async function objectFile(dir: string, ending: RegExp): Promise<string> {
  const live = await readLiveTables(nodeFiles, `${dir}/objects`);
  const names = readdirSync(`${dir}/objects`).filter(
    (name) => ending.test(name) && (!name.endsWith(".ldb") || live?.has(Number.parseInt(name, 10)) === true),
  );
  const sizes = names.map((name) => ({
    path: join(dir, "objects", name),
    bytes: statSync(join(dir, "objects", name)).size,
  }));
  const [largest] = sizes.sort((a, b) => b.bytes - a.bytes);
  if (largest === undefined || largest.bytes === 0) throw new Error(`no file ${String(ending)} in ${dir}/objects`);
  return largest.path;
}

export const logFile = (dir: string): Promise<string> => objectFile(dir, /\.log$/);
/** The newest file of the store's own log. */
export const walFile = (dir: string): string => join(dir, "log", readdirSync(join(dir, "log")).toSorted().at(-1) ?? "");
export const tableFile = (dir: string): Promise<string> => objectFile(dir, /\.ldb$/);
export const manifestFile = (dir: string): Promise<string> => objectFile(dir, /^MANIFEST-/);

export function removeCurrent(dir: string): void {
  rmSync(join(dir, "objects", "CURRENT"));
}

/** Opens the object store behind its node's back. */
export async function withObjects(dir: string, work: (db: Db) => Promise<void>): Promise<void> {
  const db = await openLevel(join(dir, "objects"), false);
  try {
    await work(db);
  } finally {
    await db.close();
  }
}

/** All log records moved into tables, as LevelDB does now and then. */
export function compact(dir: string): Promise<void> {
  return withObjects(dir, async (db) => {
    const compacting = db as unknown as { compactRange(start: Buffer, end: Buffer): Promise<void> };
    await compacting.compactRange(Buffer.from([0]), Buffer.from([255]));
  });
}

/** Flips one bit of one record of the object store: `random` gives a whole number below its bound. @returns where. */
export async function flipRecord(dir: string, random: (bound: number) => number): Promise<string> {
  let where = "";
  await withObjects(dir, async (db) => {
    const keys = await db.keys().all();
    const key = keys[random(keys.length)] as Buffer;
    const record = Buffer.from((await db.get(key)) ?? []);
    const at = random(record.length);
    const bit = random(8);
    record[at] = (record[at] as number) ^ (1 << bit);
    await db.put(key, record, { sync: true });
    where = `record ${key.toString("latin1")}, byte ${at} of ${record.length}, bit ${bit}`;
  });
  return where;
}

/** Flips a bit in a record of the database. `at` counts from the end when negative. */
export async function flipIn(db: Db, key: Buffer, at = -1): Promise<void> {
  const record = await db.get(key);
  if (record === undefined) throw new Error(`the database has no record ${JSON.stringify(key.toString("latin1"))}`);
  const index = at < 0 ? record.length + at : at;
  await db.put(key, Buffer.from(record).fill((record[index] as number) ^ 1, index, index + 1), { sync: true });
}

async function rowsOf(db: Db): Promise<StoredRows> {
  const records = await db.iterator().all();
  return storedRows(new Map(records.map(([key, record]) => [key.toString("latin1"), record])));
}

function rowIn(rows: StoredRows, ensemble: EnsembleName, key: string) {
  const row = rows.get(ensemble)?.get(key);
  if (row === undefined) throw new Error(`the stored index has no key ${key} of ${ensemble}`);
  return row;
}

export interface IndexFlip {
  readonly ensemble: EnsembleName;
  /** The damage is in the chunk that has the newest row of this key. */
  readonly key: string;
  /**
   * The parity makes up for one `shard`, and the log for a whole `chunk`. A `row` gets another content hash, and new
   * checksums, so that only the hash of its segment is against it.
   */
  readonly part: "shard" | "parity" | "chunk" | "row";
}

/** Damages the stored index. A checkpoint must have reached the key. */
export function flipIndex(dir: string, { ensemble, key, part }: IndexFlip): Promise<void> {
  return withObjects(dir, async (level) => {
    const { chunk } = rowIn(await rowsOf(level), ensemble, key);
    for (const shard of { shard: [1], parity: [4], chunk: [0, 1], row: [] }[part])
      await flipIn(level, shardKey(shard, chunk), contentAt);
    if (part !== "row") return;
    const db = new LevelDatabase(level);
    const [content, batch] = [readStripe(db, chunk)?.content as Buffer, db.batch()];
    const entry = Buffer.concat([Buffer.of(Buffer.byteLength(key) >> 8, Buffer.byteLength(key)), Buffer.from(key)]);
    // The key's length and the key are followed by 16 bytes of the ballot, and by the content hash.
    const at = content.lastIndexOf(entry) + entry.length + 16 + 3;
    putStripe(batch, chunk, content.fill((content[at] as number) ^ 1, at, at + 1));
    await batch.write();
  });
}

/** Flips a byte in the segment of a key, in a directory of the formats 2 to 5. */
export function flipSegment(dir: string, ensemble: EnsembleName, key: string): Promise<void> {
  return withObjects(dir, (db) => flipIn(db, segmentKey(ensemble, segmentOf(key)), -3));
}

function spoilObjects(dir: string, ensemble: EnsembleName, keys: readonly string[], erases: boolean): Promise<void> {
  return withObjects(dir, async (db) => {
    const [rows, log] = [await rowsOf(db), new Log(nodeFiles, join(dir, logFolder))];
    for (const key of keys) {
      // Up to format 5, the database has the objects, and there are no rows.
      if (rows.size === 0) await (erases ? db.del(objectKeyOf(ensemble, key)) : flipIn(db, objectKeyOf(ensemble, key)));
      else {
        const { file, offset, length } = rowIn(rows, ensemble, key).place;
        const path = log.pathOf(file);
        if (erases) writeFileSync(path, readFileSync(path).fill(0, offset, offset + length));
        else flipByte(path, offset + length - 1, 0);
      }
    }
  });
}

/** Flips a byte in the records of objects that a checkpoint has reached, in a directory of any format. */
export function flipObjects(dir: string, ensemble: EnsembleName, keys: readonly string[]): Promise<void> {
  return spoilObjects(dir, ensemble, keys, false);
}

/** Like `flipObjects`, but the records vanish. */
export function eraseObjects(dir: string, ensemble: EnsembleName, keys: readonly string[]): Promise<void> {
  return spoilObjects(dir, ensemble, keys, true);
}

/** Puts `from` in place of `to`. */
export function putBack(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}
