/**
 * A stripe stores some bytes as five database records: four shards and their parity, as in RAID 4. Any one of them can
 * be lost, damaged or outdated. The shard's number is the first byte of its key, so the five lie far apart in the
 * database's files.
 *
 * The shards together hold a CRC-32 over name and content, the content's length (32 bits each), the content, zeros,
 * and the CRC again. So two versions of a stripe differ in two shards, and one outdated shard cannot bring an old one back.
 */
import { crc32 } from "node:zlib";
import type { Database, DatabaseBatch, Range } from "../database/database.ts";
import { contentAt, encodeRecord } from "../database/records.ts";

export const dataShards = 4;
const shards = [0, 1, 2, 3, 4] as const;
const headBytes = 8;
const crcBytes = 4;
/** The size of a stripe's records, relative to its content. */
export const stripeFactor = shards.length / dataShards;

/** Returns the key of a shard, which begins with a digit. */
export const shardKey = (shard: number, name: Buffer): Buffer => Buffer.concat([Buffer.of(0x30 + shard), name]);

/** Returns the database's ranges for a range of names. */
export function shardRanges({ gte, lt }: Range): Range[] {
  return shards.map((shard) => ({ gte: shardKey(shard, gte), lt: shardKey(shard, lt) }));
}

/** The range of all stripes. */
export const allStripes: Range = { gte: Buffer.of(0x30), lt: Buffer.of(0x30 + shards.length) };

function encodeStripe(name: Buffer, content: Uint8Array): [key: Buffer, record: Buffer][] {
  const shardWords = Math.ceil((headBytes + content.length + crcBytes) / (4 * dataShards));
  const words = new Int32Array(shards.length * shardWords);
  const bytes = Buffer.from(words.buffer);
  bytes.writeUInt32BE(crc32(content, crc32(name)), 0);
  bytes.writeUInt32BE(content.length, 4);
  bytes.set(content, headBytes);
  words[dataShards * shardWords - 1] = words[0] as number;
  // The parity is the last shard, so nothing lies behind it: a typed array ignores a write past its end.
  for (let shard = 0; shard < dataShards; shard++)
    for (let from = shard * shardWords, to = dataShards * shardWords; to < words.length; from++, to++)
      words[to] = (words[to] as number) ^ (words[from] as number);
  return shards.map((shard) => {
    const key = shardKey(shard, name);
    return [key, encodeRecord(key, bytes.subarray(4 * shard * shardWords, 4 * (shard + 1) * shardWords))];
  });
}

export function putStripe(batch: DatabaseBatch, name: Buffer, content: Uint8Array): void {
  for (const [key, record] of encodeStripe(name, content)) batch.put(key, record);
}

export interface ReadStripe {
  readonly content: Buffer;
  /** A shard was damaged, and has been computed from the others. */
  readonly isRestored: boolean;
}

/** Returns undefined if more than one shard is lost. */
export function readStripe(db: Pick<Database, "get">, name: Buffer): ReadStripe | undefined {
  const read = (shard: number): Buffer => db.get(shardKey(shard, name))?.subarray(contentAt) ?? Buffer.alloc(0);
  const data = shards.slice(0, dataShards).map(read);
  const whole = contentOf(name, data);
  if (whole !== undefined) return { content: whole, isRestored: false };
  const parity = read(dataShards);
  // An outdated shard passes its own checksum, so each one is suspected in turn.
  for (let lost = 0; lost < dataShards; lost++) {
    const restored = Buffer.from(parity);
    for (const other of data.toSpliced(lost, 1))
      for (let at = 0; at < restored.length; at++) restored[at] = (restored[at] as number) ^ (other[at] ?? 0);
    const content = contentOf(name, data.with(lost, restored));
    if (content !== undefined) return { content, isRestored: true };
  }
  return undefined;
}

/** Whether all five records of a stripe are as they were written. */
export function isIntactStripe(db: Database, name: Buffer): boolean {
  const read = readStripe(db, name);
  if (read === undefined || read.isRestored) return false;
  return encodeStripe(name, read.content).every(([key, record]) => db.get(key)?.equals(record) === true);
}

function contentOf(name: Buffer, data: readonly Buffer[]): Buffer | undefined {
  const bytes = Buffer.concat(data);
  if (bytes.length < headBytes || headBytes + bytes.readUInt32BE(4) > bytes.length) return undefined;
  if (bytes.readUInt32BE(0) !== bytes.readUInt32BE(bytes.length - crcBytes)) return undefined;
  const content = bytes.subarray(headBytes, headBytes + bytes.readUInt32BE(4));
  return bytes.readUInt32BE(0) === crc32(content, crc32(name)) ? content : undefined;
}
