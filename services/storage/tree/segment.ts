/**
 * The encoding of a segment. The same bytes are hashed and stored. They are never changed in place, and are decoded
 * only as far as a lookup needs.
 *
 * Layout: index (32 bits), then the entries sorted by the UTF-8 bytes of their keys: length of the key (16 bits), key,
 * epoch, seq, content hash. The index is included so that a misplaced segment has the wrong hash.
 */
import type { Ballot } from "#machines/protocol/consensus/ballot";
import { invariant } from "#common/errors";
import { hashBytes, type LeafEntry } from "#machines/protocol/consensus/object";
import type { SegmentPage } from "#machines/protocol/consensus/tree";
import { copyBytes, writeText } from "../objects/bytes.ts";
import { hashAt, isHashAt } from "./hashes.ts";
import { segmentOf } from "./shape.ts";

const entriesAt = 4;
const lengthBytes = 2;
const ballotBytes = 16;
/** The size of an entry without its key. */
const entryOverhead = lengthBytes + ballotBytes + hashBytes;

let scratch = Buffer.allocUnsafe(4096);

/** Writes the key as UTF-8 into `scratch`, and returns its length in bytes. */
function writeKey(key: string): number {
  // UTF-8 takes at most three bytes for a UTF-16 code unit.
  if (3 * key.length > scratch.length) scratch = Buffer.allocUnsafe(6 * key.length);
  const length = writeText(scratch, key, 0);
  invariant(length < 65_536, "a key has less than 65,536 bytes");
  return length;
}

function readBallot(content: Buffer, at: number): Ballot {
  return { epoch: content.readDoubleBE(at), seq: content.readDoubleBE(at + 8) };
}

function writeBallot(content: Buffer, ballot: Ballot, at: number): void {
  content.writeDoubleBE(ballot.epoch, at);
  content.writeDoubleBE(ballot.seq, at + 8);
}

/** Compares the key in `scratch` with the key at offset `at` of `content`. */
function compareKeys(length: number, content: Buffer, at: number, atLength: number): number {
  const shared = Math.min(length, atLength);
  for (let n = 0; n < shared; n++) {
    const order = (scratch[n] as number) - (content[at + n] as number);
    if (order !== 0) return order;
  }
  return length - atLength;
}

/** Returns the byte range of the entry for the key in `scratch`, or an empty range at its insertion point. */
function seek(content: Buffer, keyLength: number): { at: number; end: number } {
  let at = entriesAt;
  while (at < content.length) {
    const length = content.readUInt16BE(at);
    const end = at + entryOverhead + length;
    const order = compareKeys(keyLength, content, at + lengthBytes, length);
    if (order === 0) return { at, end };
    if (order < 0) break;
    at = end;
  }
  return { at, end: at };
}

/** Decodes the entry at offset `at`. @param key the entry's key if the caller knows it, which saves decoding it. */
function entryAt(content: Buffer, at: number, key?: string): LeafEntry {
  const ballotAt = at + lengthBytes + content.readUInt16BE(at);
  return {
    key: key ?? content.toString("utf8", at + lengthBytes, ballotAt),
    ballot: readBallot(content, ballotAt),
    // The hash is copied, because a long-lived entry must not keep the whole segment alive.
    hash: hashAt(content, ballotAt + ballotBytes),
  };
}

const scratchEmpty = Buffer.alloc(entriesAt);

/** The result is valid until the next call. */
function emptyContent(index: number): Buffer {
  scratchEmpty.writeUInt32BE(index, 0);
  return scratchEmpty;
}

// ------------------------------------------------------------------------------------------------------------- reading

export function findEntry(content: Buffer, key: string): LeafEntry | undefined {
  const { at, end } = seek(content, writeKey(key));
  return at === end ? undefined : entryAt(content, at, key);
}

/** Whether the segment has an entry with this key, ballot and hash. */
export function hasEntry(content: Buffer, { key, ballot, hash }: LeafEntry): boolean {
  const length = writeKey(key);
  const { at, end } = seek(content, length);
  if (at === end) return false;
  const ballotAt = at + lengthBytes + length;
  return (
    content.readDoubleBE(ballotAt + 8) === ballot.seq &&
    content.readDoubleBE(ballotAt) === ballot.epoch &&
    isHashAt(hash, content, ballotAt + ballotBytes)
  );
}

/** Decodes all entries. An undefined `content` is the empty segment. */
export function decodeSegment(index: number, content: Buffer | undefined): SegmentPage {
  const entries: LeafEntry[] = [];
  if (content === undefined) return { index, entries };
  for (let at = entriesAt; at < content.length; at += entryOverhead + content.readUInt16BE(at)) {
    entries.push(entryAt(content, at));
  }
  return { index, entries };
}

/** Describes why `content` is not a valid segment for `index`. Returns undefined if it is valid. */
export function validateSegment(index: number, content: Buffer): string | undefined {
  if (content.length === 0) return "the segment was given up: something was to be written to it while it was damaged";
  if (content.length < entriesAt) return "the segment is too short";
  if (content.readUInt32BE(0) !== index) return "another segment lies where this one should";
  let at = entriesAt;
  while (at < content.length) {
    if (at + entryOverhead > content.length) return "the segment is cut off";
    const end = at + entryOverhead + content.readUInt16BE(at);
    if (end > content.length) return "the segment is cut off";
    if (segmentOf(content.toString("utf8", at + lengthBytes, end - ballotBytes - hashBytes)) !== index)
      return "the segment holds a key of another";
    at = end;
  }
  return at === entriesAt ? "the segment says nothing" : undefined;
}

// ------------------------------------------------------------------------------------------------------------- changing

/** Returns a copy in which the bytes from `at` to `end` are replaced by `room` uninitialized bytes. */
function splice(content: Buffer, at: number, end: number, room: number): Buffer {
  const next = Buffer.allocUnsafe(content.length - (end - at) + room);
  copyBytes(content, 0, at, next, 0);
  copyBytes(content, end, content.length, next, at + room);
  return next;
}

/** Returns a copy of the segment with the entry inserted or replaced. `entry.key` must belong to segment `index`. */
export function withEntry(content: Buffer | undefined, index: number, entry: LeafEntry): Buffer {
  invariant(entry.hash.length === hashBytes, `a content hash has ${hashBytes} bytes`);
  const before = content ?? emptyContent(index);
  const length = writeKey(entry.key);
  const { at, end } = seek(before, length);
  const next = splice(before, at, end, entryOverhead + length);
  next.writeUInt16BE(length, at);
  copyBytes(scratch, 0, length, next, at + lengthBytes);
  writeBallot(next, entry.ballot, at + lengthBytes + length);
  next.set(entry.hash, at + lengthBytes + length + ballotBytes);
  return next;
}

/**
 * Returns a copy without the key's entry, `content` itself if it has no such entry, or undefined if no entry is left.
 */
export function withoutEntry(content: Buffer | undefined, key: string): Buffer | undefined {
  if (content === undefined) return undefined;
  const { at, end } = seek(content, writeKey(key));
  if (at === end) return content;
  const next = splice(content, at, end, 0);
  return next.length === entriesAt ? undefined : next;
}
