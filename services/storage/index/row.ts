/**
 * A row is the index's entry for one key. It has the same bytes in memory and in a snapshot. The functions here address
 * a row by a view and the offset at which the row begins.
 *
 *   0    the next row of its chain (segment-table.ts), or of its free list (rows.ts)
 *   4    flags (8 bits) and segment (24 bits)
 *   8    the place of the object's record: file, offset and length, then the length of the value
 *   24   the hash of the segment, if this is the segment's first row, and otherwise zeros
 *   40   the tree entry: length of the key (16 bits), key, epoch, seq (doubles), content hash
 *
 * The first 24 bytes are little-endian words. The tree entry is big endian, exactly as the segment's hash covers it.
 * Zeros pad a row to a multiple of eight bytes.
 */
import { invariant } from "#common/errors";
import type { Ballot } from "#protocol/consensus/ballot";
import { hashBytes, type LeafEntry } from "#protocol/consensus/object";
import { writeText } from "../objects/bytes.ts";
import type { RecordPlace } from "../objects/object-codec.ts";
import { segmentOf } from "../tree/shape.ts";

export const nextAt = 0;
export const flagsAt = 4;
export const fileAt = 8;
export const offsetAt = 12;
export const lengthAt = 16;
export const valueBytesAt = 20;
export const segmentHashAt = 24;
export const entryAt = 40;
export const keyAt = entryAt + 2;
/** The ballot and the content hash follow the key. */
export const tailBytes = 16 + hashBytes;

/** The record refers to a large value, which follows it in the same frame. */
export const largeFlag = 1;
/** The row has changed since the last checkpoint. */
export const changedFlag = 2;
/** The key was removed. Such a row is on a free list, or records the removal in a snapshot. */
export const removedFlag = 4;

const maxKeyBytes = 60_000;

export const hasFlag = (view: DataView, at: number, flag: number): boolean =>
  (view.getUint8(at + flagsAt) & flag) !== 0;
export const segmentIn = (view: DataView, at: number): number => view.getInt32(at + flagsAt, true) >>> 8;
export const keyBytesIn = (view: DataView, at: number): number => view.getUint16(at + entryAt);
export const rowBytesIn = (view: DataView, at: number): number => (keyAt + keyBytesIn(view, at) + tailBytes + 7) & ~7;
export const tailIn = (view: DataView, at: number): number => at + keyAt + keyBytesIn(view, at);
export const epochIn = (view: DataView, at: number): number => view.getFloat64(tailIn(view, at));
/** Equivalent to `isTombstoneHash` for the row's content hash. */
export const isTombstoneIn = (view: DataView, at: number): boolean => (view.getUint8(tailIn(view, at) + 16) & 1) === 0;

export function ballotIn(view: DataView, at: number): Ballot {
  const tail = tailIn(view, at);
  return { epoch: view.getFloat64(tail), seq: view.getFloat64(tail + 8) };
}

export function placeIn(view: DataView, at: number): RecordPlace {
  return {
    file: view.getUint32(at + fileAt, true),
    offset: view.getUint32(at + offsetAt, true),
    length: view.getUint32(at + lengthAt, true),
    valueBytes: view.getUint32(at + valueBytesAt, true),
    isLarge: hasFlag(view, at, largeFlag),
  };
}

/** Compares the keys of two rows in the order of their UTF-8 bytes. */
export function compareKeysIn(one: DataView, oneAt: number, other: DataView, otherAt: number): number {
  const oneBytes = keyBytesIn(one, oneAt);
  const otherBytes = keyBytesIn(other, otherAt);
  const end = keyAt + Math.min(oneBytes, otherBytes);
  let n = keyAt;
  while (n + 4 <= end && one.getInt32(oneAt + n, true) === other.getInt32(otherAt + n, true)) n += 4;
  for (; n < end; n++) {
    const order = one.getUint8(oneAt + n) - other.getUint8(otherAt + n);
    if (order !== 0) return order;
  }
  return oneBytes - otherBytes;
}

/** Copies `bytes`, rounded up to a multiple of four. For the length of a row, a loop is faster than creating a view. */
export function copyWords(from: DataView, fromAt: number, to: DataView, toAt: number, bytes: number): void {
  for (let n = 0; n < bytes; n += 4) to.setInt32(toAt + n, from.getInt32(fromAt + n, true), true);
}

/** Whether two rows have the same ballot and content hash. */
export function sameTailIn(one: DataView, oneAt: number, other: DataView, otherAt: number): boolean {
  const oneTail = tailIn(one, oneAt);
  const otherTail = tailIn(other, otherAt);
  for (let n = 0; n < tailBytes; n += 4)
    if (one.getInt32(oneTail + n, true) !== other.getInt32(otherTail + n, true)) return false;
  return true;
}

const probeBytes = Buffer.alloc(65_536);
/** A row outside any index, at offset 0. Searches and changes encode their key in it, so that they allocate nothing. */
export const probe = new DataView(probeBytes.buffer, probeBytes.byteOffset, probeBytes.length);

/** Sets the key and the segment of `probe`, and clears its flags. */
export function probeKey(key: string): DataView {
  const keyBytes = writeText(probeBytes, key, keyAt);
  invariant(keyBytes <= maxKeyBytes, "a key has at most 60,000 bytes");
  probe.setUint16(entryAt, keyBytes);
  probe.setInt32(flagsAt, segmentOf(key) << 8, true);
  return probe;
}

/** Encodes a whole row in `probe`, with a segment hash of zeros. */
export function probeRow({ key, ballot, hash }: LeafEntry, place: RecordPlace): DataView {
  invariant(hash.length === hashBytes, "a content hash has 16 bytes");
  probeKey(key);
  const tail = tailIn(probe, 0);
  probe.setUint8(flagsAt, place.isLarge ? largeFlag : 0);
  probe.setUint32(fileAt, place.file, true);
  probe.setUint32(offsetAt, place.offset, true);
  probe.setUint32(lengthAt, place.length, true);
  probe.setUint32(valueBytesAt, place.valueBytes, true);
  probe.setFloat64(segmentHashAt, 0);
  probe.setFloat64(segmentHashAt + 8, 0);
  probe.setFloat64(tail, ballot.epoch);
  probe.setFloat64(tail + 8, ballot.seq);
  for (let n = 0; n < hashBytes; n++) probeBytes[tail + 16 + n] = hash[n] as number;
  probe.setFloat64(tail + tailBytes, 0);
  return probe;
}
