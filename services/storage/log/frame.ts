/**
 * A frame is the log's record of one turn: a batch that changes objects. Numbers are big endian.
 *
 *   header   magic, CRC of the header, chain value, turn (double), lengths of index and body, CRCs of index and body (32 bits each)
 *   index    the changes without their values, and the new sum of each changed tree. An entry has a kind (8 bits), the length of a database key
 *            (32 bits), that key, and a tail: a segment's index (only format 5); nothing for a removal; length of the record, ballot and hash; or a sum.
 *   body     the objects' records (object-codec.ts), then the large values, to which their records refer
 *
 * The index has its own checksum, so damage in the body loses objects, but not the knowledge of them (docs/internals/decisions/0015-trust.md). The header's
 * CRC covers the frame's position, so that a frame inside a user's value does not verify. The chain value covers the index and the previous frame's
 * chain value, so that frames of two histories do not fit together.
 *
 * Each log file begins with a frame without index and body, which repeats the turn and the chain value of the previous frame.
 */
import { crc32 } from "node:zlib";
import { invariant } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import { hashBytes, type LeafEntry } from "#protocol/consensus/object";
import type { WriteBatch } from "#protocol/ports";
import { crcOfBytes, viewOf, writeText } from "../objects/bytes.ts";
import { objectPrefix, readBallot, recordBytes, writeBallot, writeObject } from "../objects/object-codec.ts";

export interface ChainPosition {
  readonly turn: number;
  readonly chain: number;
}

export interface LogPlace {
  readonly file: number;
  readonly offset: number;
}

/** What a turn changes. The removals take effect first. */
export interface Changes extends Pick<WriteBatch, "removed"> {
  readonly objects: readonly { readonly ensemble: EnsembleName; readonly object: LeafEntry }[];
  /** The record of each of `objects`. They are adjacent in the log, from `recordsAt` on. */
  readonly records: readonly Buffer[];
  readonly recordsAt: LogPlace;
  readonly isBodyIntact: boolean;
}

export interface ReadFrame extends ChainPosition, LogPlace, Changes {
  /** The damaged segments that a store of format 5 has emptied, before all other changes of the turn. */
  readonly dropped: readonly { readonly ensemble: EnsembleName; readonly segment: number }[];
  readonly sums: ReadonlyMap<EnsembleName, Uint8Array>;
  readonly bytes: Buffer;
  readonly isStart: boolean;
}

const magic = Buffer.from("QLOG");
const crcAt = 4;
const chainAt = 8;
const turnAt = 12;
const indexLengthAt = 20;
const bodyLengthAt = 24;
const indexCrcAt = 28;
const bodyCrcAt = 32;
export const headerBytes = 36;
const [dropKind, removeKind, putKind, sumKind] = [0, 1, 2, 3] as const;
const tailBytes = [4, 0, 20 + hashBytes, hashBytes] as const;

/** The size of an object's entry in the index of a frame, without its key. */
export const putEntryBytes = (ensemble: EnsembleName): number => 5 + objectPrefix(ensemble).length + tailBytes[putKind];

const headerCrc = (header: Buffer, { file, offset }: LogPlace): number =>
  crcOfBytes(viewOf(header, chainAt, headerBytes), 0, (Math.imul(file, 0x9e37_79b1) ^ offset) >>> 0);

/** The chain value of the frame that begins with `header`, if it follows a frame with the chain value `before`. */
export const chainAfter = (before: number, header: Buffer): number =>
  crcOfBytes(viewOf(header, turnAt, bodyCrcAt), 0, before);

function sealHeader(header: Buffer, chain: number, place: LogPlace): void {
  header.set(magic);
  header.writeUInt32BE(chain, chainAt);
  header.writeUInt32BE(headerCrc(header, place), crcAt);
}

export function encodeStartFrame({ turn, chain }: ChainPosition, file: number): Buffer {
  const header = Buffer.alloc(headerBytes);
  header.writeDoubleBE(turn, turnAt);
  sealHeader(header, chain, { file, offset: 0 });
  return header;
}

/** Encodes a frame in two steps, because the trees' sums are known only after its records have been applied. */
export class NewFrame implements Changes {
  readonly removed: Changes["removed"];
  readonly objects: WriteBatch["objects"];
  readonly records: Buffer[] = [];
  readonly recordsAt: LogPlace;
  readonly isBodyIntact = true;
  /** The frame without its large values. `records` are views of it. */
  readonly head: Buffer;
  /** The large values, which follow `head` in the log. They are not copied. */
  readonly values: Uint8Array[] = [];
  readonly length: number;
  /** The place for which the frame is encoded. It verifies nowhere else. */
  readonly place: LogPlace;
  readonly #ensembles = new Set<EnsembleName>();
  readonly #bodyAt: number;
  #at = headerBytes;

  /** @param largeBytes a value of at least this length is written after the records, so that it need not be copied. */
  constructor(changes: Pick<NewFrame, "removed" | "objects">, place: LogPlace, largeBytes: number) {
    ({ removed: this.removed, objects: this.objects } = changes);
    this.place = place;
    let bodyAt = headerBytes;
    let bodyBytes = 0;
    const count = (kind: number, ensemble: EnsembleName, key: string): void => {
      this.#ensembles.add(ensemble);
      bodyAt += 5 + objectPrefix(ensemble).length + Buffer.byteLength(key) + (tailBytes[kind] as number);
    };
    for (const { ensemble, key } of this.removed) count(removeKind, ensemble, key);
    for (const { ensemble, object } of this.objects) {
      count(putKind, ensemble, object.key);
      bodyBytes += recordBytes(object, (object.value?.length ?? -1) >= largeBytes);
    }
    for (const ensemble of this.#ensembles) count(sumKind, ensemble, "");
    this.#bodyAt = bodyAt;
    this.recordsAt = { file: place.file, offset: place.offset + bodyAt };
    const head = (this.head = Buffer.allocUnsafe(bodyAt + bodyBytes));
    for (const { ensemble, key } of this.removed) this.#add(removeKind, ensemble, key);
    let recordAt = bodyAt;
    let end = head.length;
    for (const { ensemble, object } of this.objects) {
      const keyAt = this.#at + 5;
      const tailAt = this.#add(putKind, ensemble, object.key);
      const { value } = object;
      const isLarge = value !== null && value.length >= largeBytes;
      const record = head.subarray(recordAt, (recordAt += recordBytes(object, isLarge)));
      const valuePlace = isLarge ? { file: place.file, offset: place.offset + end, length: value.length } : undefined;
      this.records.push(writeObject(record, viewOf(head, keyAt, tailAt), object, valuePlace));
      if (isLarge) end += (this.values[this.values.length] = value).length;
      head.writeUInt32BE(record.length, tailAt);
      writeBallot(head, object.ballot, tailAt + 4);
      head.set(object.hash, tailAt + 20);
    }
    invariant(recordAt === head.length, "the records fill the head of their frame");
    this.length = end;
  }

  /** Completes the frame as the successor of `before`. @returns its own position. */
  seal(before: ChainPosition, sumOf: (ensemble: EnsembleName) => Uint8Array): ChainPosition {
    const { head } = this;
    for (const ensemble of this.#ensembles) head.set(sumOf(ensemble), this.#add(sumKind, ensemble, ""));
    invariant(this.#at === this.#bodyAt, "the entries fill the index of their frame");
    let bodyCrc = crcOfBytes(head, this.#bodyAt);
    for (const value of this.values) bodyCrc = crc32(value, bodyCrc);
    head.writeDoubleBE(before.turn + 1, turnAt);
    head.writeUInt32BE(this.#bodyAt - headerBytes, indexLengthAt);
    head.writeUInt32BE(this.length - this.#bodyAt, bodyLengthAt);
    head.writeUInt32BE(crc32(viewOf(head, headerBytes, this.#bodyAt)), indexCrcAt);
    head.writeUInt32BE(bodyCrc, bodyCrcAt);
    const chain = chainAfter(before.chain, head);
    sealHeader(head, chain, this.place);
    return { turn: before.turn + 1, chain };
  }

  /** Adds an entry to the index. @returns the offset of its tail, which the caller writes. */
  #add(kind: number, ensemble: EnsembleName, key: string): number {
    const { head } = this;
    const at = this.#at;
    const prefix = objectPrefix(ensemble);
    head[at] = kind;
    head.set(prefix, at + 5);
    const keyBytes = prefix.length + writeText(head, key, at + 5 + prefix.length);
    head.writeUInt32BE(keyBytes, at + 1);
    this.#at = at + 5 + keyBytes + (tailBytes[kind] as number);
    return at + 5 + keyBytes;
  }
}

/**
 * Yields the frames of a log file whose header and index verify, from the offset `start` on. After a damaged header, it
 * searches for the next one.
 */
export function* readFrames(file: number, content: Buffer, start = 0): Generator<ReadFrame> {
  for (let offset = content.indexOf(magic, start); offset !== -1; offset = content.indexOf(magic, offset)) {
    const rest = content.subarray(offset);
    if (rest.length < headerBytes || rest.readUInt32BE(crcAt) !== headerCrc(rest, { file, offset })) {
      offset += 1;
      continue;
    }
    const bodyAt = headerBytes + rest.readUInt32BE(indexLengthAt);
    const length = bodyAt + rest.readUInt32BE(bodyLengthAt);
    const bytes = rest.subarray(0, length);
    if (bytes.length >= bodyAt && crc32(bytes.subarray(headerBytes, bodyAt)) === bytes.readUInt32BE(indexCrcAt))
      yield {
        ...decodeIndex(bytes, bodyAt),
        file,
        offset,
        bytes,
        turn: bytes.readDoubleBE(turnAt),
        chain: bytes.readUInt32BE(chainAt),
        recordsAt: { file, offset: offset + bodyAt },
        isStart: length === headerBytes,
        isBodyIntact: bytes.length === length && crc32(bytes.subarray(bodyAt)) === bytes.readUInt32BE(bodyCrcAt),
      };
    offset += length;
  }
}

function decodeIndex(
  frame: Buffer,
  bodyAt: number,
): Pick<ReadFrame, "dropped" | "removed" | "objects" | "records" | "sums"> {
  const dropped: ReadFrame["dropped"][number][] = [];
  const removed: Changes["removed"][number][] = [];
  const objects: Changes["objects"][number][] = [];
  const records: Buffer[] = [];
  const sums = new Map<EnsembleName, Uint8Array>();
  for (let [at, recordAt] = [headerBytes, bodyAt]; at < bodyAt;) {
    const kind = frame[at] as number;
    const keyAt = at + 7 + (frame[at + 6] as number);
    const tailAt = at + 5 + frame.readUInt32BE(at + 1);
    const ensemble = frame.toString("utf8", at + 7, keyAt);
    const key = frame.toString("utf8", keyAt, tailAt);
    at = tailAt + (tailBytes[kind] as number);
    const hash = frame.subarray(at - hashBytes, at);
    if (kind === dropKind) dropped.push({ ensemble, segment: frame.readUInt32BE(tailAt) });
    else if (kind === removeKind) removed.push({ ensemble, key });
    else if (kind === sumKind) sums.set(ensemble, hash);
    else {
      objects.push({ ensemble, object: { key, ballot: readBallot(frame, tailAt + 4), hash } });
      records.push(frame.subarray(recordAt, (recordAt += frame.readUInt32BE(tailAt))));
    }
  }
  return { dropped, removed, objects, records, sums };
}
