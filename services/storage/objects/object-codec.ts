/**
 * The encoding of objects in the store. A record's checksum also covers its key, so a misplaced record does not verify.
 * The index determines which object is expected. No function here throws on damaged bytes.
 *
 * Key: kind (one letter), length of the ensemble's name, name, key in UTF-8. The length separates ensembles whose names
 * are prefixes of each other. Keys sort by their UTF-8 bytes.
 *
 * Record: format, CRC-32, kind (0 tombstone, 1 value), epoch, seq (doubles), content hash, length of the version (16
 * bits), version, value. Kind 2 has the place of a large value instead: file, offset, length (32 bits
 * each).
 */
import { type Ballot, sameBallot } from "#protocol/consensus/ballot";
import { invariant } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import { hashBytes, type LeafEntry, type StoredObject } from "#protocol/consensus/object";
import type { ReadResult } from "#protocol/ports";
import { crcOfBytes, writeText } from "./bytes.ts";
import { hasContentHash, sameHash } from "./content-hash.ts";
import { crcOfText } from "../../runtime/crc.ts";

/** A decoded value, or a description of why decoding failed. */
export type Decoded<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly what: string };

/** A range of bytes in the log. */
export interface ValuePlace {
  readonly file: number;
  readonly offset: number;
  readonly length: number;
}

/** The place of an object's record in the log, and what else the index knows about the object without reading it. */
export interface RecordPlace extends ValuePlace {
  readonly valueBytes: number;
  /** The record refers to its value instead of holding it. */
  readonly isLarge: boolean;
}

/** Reads a large value. Returns undefined if it cannot be read. */
export type ReadValue = (place: ValuePlace) => Buffer | undefined;

const objectKind = 0x6f; // o

const format = 1;
const crcAt = 1;
const coveredAt = 5;
const objectEpochAt = coveredAt + 1;
const objectHashAt = objectEpochAt + 16;
const versionLengthAt = objectHashAt + hashBytes;
const versionAt = versionLengthAt + 2;
const referenceKind = 2;
const placeBytes = 12;

// ---------------------------------------------------------------------------------------------------------------- keys

const prefixes = new Map<EnsembleName, Buffer>();

/** The common prefix of all object keys of `ensemble`. */
export function objectPrefix(ensemble: EnsembleName): Buffer {
  let prefix = prefixes.get(ensemble);
  if (prefix === undefined) {
    const name = Buffer.from(ensemble);
    invariant(name.length > 0 && name.length < 256, `ensemble ${ensemble} has a name of 1 to 255 bytes`);
    prefix = Buffer.concat([Buffer.from([objectKind, name.length]), name]);
    prefixes.set(ensemble, prefix);
  }
  return prefix;
}

/** Returns the key that the checksum of an object's record covers. Up to format 5, the database had the record under it. */
export function objectKeyOf(ensemble: EnsembleName, key: string): Buffer {
  const prefix = objectPrefix(ensemble);
  const bytes = Buffer.allocUnsafe(prefix.length + Buffer.byteLength(key));
  bytes.set(prefix);
  writeText(bytes, key, prefix.length);
  return bytes;
}

// ------------------------------------------------------------------------------------------------------------- records

function checksum(recordKeyBytes: Uint8Array, record: Buffer): number {
  return crcOfBytes(record, coveredAt, crcOfBytes(recordKeyBytes));
}

/** Whether a record is long enough, and has the checksum that belongs to this key. */
export function isIntactRecord(ensemble: EnsembleName, key: string, record: Buffer): boolean {
  if (record.length < versionAt || record[0] !== format) return false;
  return (
    record.readUInt32BE(crcAt) === crcOfBytes(record, coveredAt, crcOfText(key, crcOfBytes(objectPrefix(ensemble))))
  );
}

export function writeBallot(record: Buffer, ballot: Ballot, at: number): void {
  record.writeDoubleBE(ballot.epoch, at);
  record.writeDoubleBE(ballot.seq, at + 8);
}

export function readBallot(record: Buffer, at: number): Ballot {
  return { epoch: record.readDoubleBE(at), seq: record.readDoubleBE(at + 8) };
}

/** @param isLarge the record refers to the value instead of holding it. */
export function recordBytes(object: StoredObject, isLarge: boolean): number {
  return versionAt + Buffer.byteLength(object.version) + (isLarge ? placeBytes : (object.value?.length ?? 0));
}

/**
 * Encodes an object into `record`, which has the length that `recordBytes` gives.
 * @param place the place of a large value.
 */
export function writeObject(
  record: Buffer,
  recordKeyBytes: Uint8Array,
  object: StoredObject,
  place?: ValuePlace,
): Buffer {
  invariant(object.hash.length === hashBytes, `a content hash has ${hashBytes} bytes`);
  const versionBytes = writeText(record, object.version, versionAt);
  invariant(versionBytes < 65_536, "a version has less than 65,536 bytes");
  const valueAt = versionAt + versionBytes;
  record[0] = format;
  record[coveredAt] = object.value === null ? 0 : place === undefined ? 1 : referenceKind;
  writeBallot(record, object.ballot, objectEpochAt);
  record.set(object.hash, objectHashAt);
  record.writeUInt16BE(versionBytes, versionLengthAt);
  if (place !== undefined)
    for (const [n, number] of [place.file, place.offset, place.length].entries())
      record.writeUInt32BE(number, valueAt + 4 * n);
  else if (object.value !== null) record.set(object.value, valueAt);
  record.writeUInt32BE(checksum(recordKeyBytes, record), crcAt);
  return record;
}

/** Returns the place of a large value, without verifying the record. Undefined if the record holds its value. */
export function uncheckedPlaceIn(record: Buffer): ValuePlace | undefined {
  const at = record.length - placeBytes;
  if (record[coveredAt] !== referenceKind || at < versionAt) return undefined;
  return { file: record.readUInt32BE(at), offset: record.readUInt32BE(at + 4), length: record.readUInt32BE(at + 8) };
}

/** Returns the place of a large value, if its record is intact. */
export function largePlaceIn(ensemble: EnsembleName, key: string, record: Buffer | undefined): ValuePlace | undefined {
  const place = record && uncheckedPlaceIn(record);
  return place && isIntactRecord(ensemble, key, record as Buffer) ? place : undefined;
}

/** Returns the length of a record's value without verifying the record. A tombstone has the length 0. */
export function valueBytesIn(record: Buffer): number {
  if (record[coveredAt] === referenceKind) return record.readUInt32BE(record.length - 4);
  return record.length - versionAt - record.readUInt16BE(versionLengthAt);
}

/**
 * Returns the object with its value and hash as views of its encoded `record`. The object's own value and hash may be
 * views of a large network buffer, which caching them would keep alive.
 */
export function inRecord(object: StoredObject, record: Buffer): StoredObject {
  const { value } = object;
  const hash = record.subarray(objectHashAt, objectHashAt + hashBytes);
  return { ...object, value: value === null ? null : record.subarray(record.length - value.length), hash };
}

/** Decodes a record and verifies its checksum. */
export function decodeObject(
  ensemble: EnsembleName,
  key: string,
  record: Buffer,
  readValue?: ReadValue,
): Decoded<StoredObject> {
  if (record.length < versionAt) return { ok: false, what: "the object's record is too short, or cannot be read" };
  if (record[0] !== format) return { ok: false, what: "the object's record has no known format" };
  if (!isIntactRecord(ensemble, key, record)) return { ok: false, what: "the object's record fails its checksum" };
  const valueAt = versionAt + record.readUInt16BE(versionLengthAt);
  const kind = record[coveredAt];
  const place = uncheckedPlaceIn(record);
  if (valueAt > record.length || (kind !== 0 && kind !== 1 && place === undefined)) {
    return { ok: false, what: "the object's record is malformed" };
  }
  const value = place === undefined ? record.subarray(valueAt) : readValue?.(place);
  if (value === undefined) return { ok: false, what: "the object's value is missing from the log" };
  const object: StoredObject = {
    key,
    value: kind === 0 ? null : value,
    version: record.toString("utf8", versionAt, valueAt),
    ballot: readBallot(record, objectEpochAt),
    hash: record.subarray(objectHashAt, objectHashAt + hashBytes),
  };
  return { ok: true, value: object };
}

// ------------------------------------------------------------------------------------------------------------- reading

/** Decodes a record, and verifies both its checksum and its content hash. */
export function decodeVerified(
  ensemble: EnsembleName,
  key: string,
  record: Buffer,
  readValue?: ReadValue,
): Decoded<StoredObject> {
  const decoded = decodeObject(ensemble, key, record, readValue);
  if (!decoded.ok) return decoded;
  const { version, value, hash } = decoded.value;
  if (hasContentHash(key, version, value, hash)) return decoded;
  return { ok: false, what: "the object's content does not have its hash" };
}

const damaged = (what: string): ReadResult => ({ kind: "damaged", what });

/** Decodes and verifies a record, and checks that its ballot and hash match the index's `entry`. */
export function verifyObject(
  ensemble: EnsembleName,
  entry: LeafEntry,
  record: Buffer | undefined,
  readValue?: ReadValue,
): ReadResult {
  if (record === undefined) return damaged("the object is missing from the store");
  const decoded = decodeVerified(ensemble, entry.key, record, readValue);
  if (!decoded.ok) return damaged(decoded.what);
  const object = decoded.value;
  if (sameBallot(object.ballot, entry.ballot) && sameHash(object.hash, entry.hash)) return { kind: "found", object };
  return damaged("the object is not the one that the tree names");
}
