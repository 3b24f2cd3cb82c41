/**
 * Reads the segment records that the database held up to format 5.
 *
 * Key: the letter `s`, length of the ensemble's name, name, the segment's index (24 bits).
 * Content: index (32 bits), in format 2 a ballot that is not used any more, then the entries sorted by key bytes: length
 * of the key (16 bits), key, epoch, seq (doubles), content hash.
 */
import { hashBytes, type LeafEntry } from "#protocol/consensus/object";
import { segmentCount } from "#protocol/consensus/tree";
import type { EnsembleName } from "#protocol/identifiers";
import { decodeRecord } from "../database/records.ts";
import { hashInto } from "../tree/hashes.ts";

export const segmentKind = 0x73; // s
/** The size of the fields that follow the key in a segment's entry. */
export const entryTailBytes = 16 + hashBytes;

export interface Segment {
  readonly content: Buffer;
  readonly entries: readonly LeafEntry[];
}

/** The common key prefix of an ensemble's segments. */
export function segmentPrefix(ensemble: EnsembleName): Buffer {
  const name = Buffer.from(ensemble);
  return Buffer.concat([Buffer.of(segmentKind, name.length), name]);
}

export function segmentKey(ensemble: EnsembleName, index: number): Buffer {
  return Buffer.concat([segmentPrefix(ensemble), Buffer.of(index >>> 16, index >>> 8, index)]);
}

/** Parses a segment's key. Returns undefined if the key is malformed. */
export function segmentPlace(key: Buffer): { ensemble: EnsembleName; index: number } | undefined {
  const end = 2 + (key[1] ?? 0);
  if (key.length !== end + 3 || end === 2) return undefined;
  const index = key.readUIntBE(end, 3);
  return index < segmentCount ? { ensemble: key.toString("utf8", 2, end), index } : undefined;
}

/** Returns undefined if the record is missing or does not verify. @param entriesAt the offset of the first entry. */
export function decodeSegment(key: Buffer, record: Buffer | undefined, entriesAt = 4): Segment | undefined {
  const content = decodeRecord(key, record);
  if (content === undefined || content.length < entriesAt) return undefined;
  if (content.readUInt32BE(0) !== segmentPlace(key)?.index) return undefined;
  const entries: LeafEntry[] = [];
  for (let at = entriesAt; at < content.length;) {
    if (at + 2 > content.length) return undefined;
    const ballotAt = at + 2 + content.readUInt16BE(at);
    const end = ballotAt + entryTailBytes;
    if (end > content.length) return undefined;
    entries.push({
      key: content.toString("utf8", at + 2, ballotAt),
      ballot: { epoch: content.readDoubleBE(ballotAt), seq: content.readDoubleBE(ballotAt + 8) },
      hash: content.subarray(end - hashBytes, end),
    });
    at = end;
  }
  return { content, entries };
}

export function hashOfSegment(content: Buffer): Uint8Array {
  const hash = new Uint8Array(hashBytes);
  hashInto(content, hash);
  return hash;
}
