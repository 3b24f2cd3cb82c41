/**
 * The encoding of objects in the store. A record's checksum also covers its key, so a misplaced record does not verify.
 * The tree entry determines which object is expected. No function here throws on damaged bytes.
 *
 * Key: kind (one letter), length of the ensemble's name, name, key in UTF-8. The length separates ensembles whose names
 * are prefixes of each other. Keys sort by their UTF-8 bytes.
 *
 * Record: format, CRC-32, kind (0 tombstone, 1 value), epoch, seq (doubles), content hash, length of the version (16
 * bits), version, value. Kind 2 has a location in the value log instead of the value: file, offset, length (32 bits
 * each).
 */
import { type Ballot, sameBallot, zeroBallot } from "#machines/protocol/ballot";
import { invariant } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { hashBytes, type LeafEntry, type StoredObject } from "#machines/protocol/object";
import type { ReadResult, ScannedKey } from "#machines/protocol/ports";
import { treeHeight, type TreeDamage } from "#machines/protocol/tree";
import { crcOfBytes, crcOfText, writeText } from "./bytes.ts";
import { hasContentHash, sameHash } from "./content-hash.ts";
import type { ReadValue, ValuePlace } from "./value-log.ts";

/** A decoded value, or a description of why decoding failed. */
export type Decoded<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly what: string };

export const objectKind = 0x6f; // o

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
function objectPrefix(ensemble: EnsembleName): Buffer {
  let prefix = prefixes.get(ensemble);
  if (prefix === undefined) {
    const name = Buffer.from(ensemble);
    invariant(name.length > 0 && name.length < 256, `ensemble ${ensemble} has a name of 1 to 255 bytes`);
    prefix = Buffer.concat([Buffer.from([objectKind, name.length]), name]);
    prefixes.set(ensemble, prefix);
  }
  return prefix;
}

/** Returns the LevelDB key of an object's record. */
export function objectKeyOf(ensemble: EnsembleName, key: string): Buffer {
  const prefix = objectPrefix(ensemble);
  const bytes = Buffer.allocUnsafe(prefix.length + Buffer.byteLength(key));
  bytes.set(prefix);
  writeText(bytes, key, prefix.length);
  return bytes;
}

/** The range of an ensemble's object keys: `gte` is inclusive, and `lt` is exclusive. */
export function objectRange(ensemble: EnsembleName): { gte: Buffer; lt: Buffer } {
  const gte = objectPrefix(ensemble);
  const lt = Buffer.from(gte);
  // UTF-8 has no byte 0xff, so the last byte can always be incremented.
  lt[lt.length - 1] = (lt.at(-1) ?? 0) + 1;
  return { gte, lt };
}

/** Extracts the bytes of the user's key from a record's key. */
export function userKeyBytes(ensemble: EnsembleName, recordKeyBytes: Buffer): Buffer {
  return recordKeyBytes.subarray(objectPrefix(ensemble).length);
}

// ------------------------------------------------------------------------------------------------------------- records

function checksum(recordKeyBytes: Buffer | string, record: Buffer): number {
  const ofKey = typeof recordKeyBytes === "string" ? crcOfText(recordKeyBytes) : crcOfBytes(recordKeyBytes);
  return crcOfBytes(record, coveredAt, ofKey);
}

function writeBallot(record: Buffer, ballot: Ballot, at: number): void {
  record.writeDoubleBE(ballot.epoch, at);
  record.writeDoubleBE(ballot.seq, at + 8);
}

function readBallot(record: Buffer, at: number): Ballot {
  return { epoch: record.readDoubleBE(at), seq: record.readDoubleBE(at + 8) };
}

/** @param place the value's location, if it is stored in the value log. */
export function encodeObject(recordKeyBytes: Buffer, object: StoredObject, place?: ValuePlace): Buffer {
  invariant(object.hash.length === hashBytes, `a content hash has ${hashBytes} bytes`);
  const versionBytes = Buffer.byteLength(object.version);
  invariant(versionBytes < 65_536, "a version has less than 65,536 bytes");
  const record = Buffer.allocUnsafe(
    versionAt + versionBytes + (place === undefined ? (object.value?.length ?? 0) : placeBytes),
  );
  record[0] = format;
  record[coveredAt] = object.value === null ? 0 : 1;
  writeBallot(record, object.ballot, objectEpochAt);
  record.set(object.hash, objectHashAt);
  record.writeUInt16BE(versionBytes, versionLengthAt);
  writeText(record, object.version, versionAt);
  if (place !== undefined) return setValuePlace(recordKeyBytes, record, place);
  if (object.value !== null) record.set(object.value, versionAt + versionBytes);
  record.writeUInt32BE(checksum(recordKeyBytes, record), crcAt);
  return record;
}

/**
 * Writes a value log location into the last `placeBytes` of a record, and updates the checksum. Changes the record in
 * place.
 */
export function setValuePlace(recordKeyBytes: Buffer, record: Buffer, { file, offset, length }: ValuePlace): Buffer {
  record[coveredAt] = referenceKind;
  for (const [n, number] of [file, offset, length].entries())
    record.writeUInt32BE(number, record.length - placeBytes + 4 * n);
  record.writeUInt32BE(checksum(recordKeyBytes, record), crcAt);
  return record;
}

/** Returns the value log location in a record. Undefined if the value is stored inline, or the record is damaged. */
export function placeIn(recordKeyBytes: Buffer | string, record: Buffer): ValuePlace | undefined {
  const at = record.length - placeBytes;
  if (record[coveredAt] !== referenceKind || at < versionAt) return undefined;
  if (record.readUInt32BE(crcAt) !== checksum(recordKeyBytes, record)) return undefined;
  return { file: record.readUInt32BE(at), offset: record.readUInt32BE(at + 4), length: record.readUInt32BE(at + 8) };
}

/**
 * Returns the length of a record's value without verifying the record, or null for a tombstone.
 * @param hash if it is given and the record has another content hash, the result is undefined, as for a malformed record.
 */
export function valueBytesIn(record: Buffer, hash?: Uint8Array): number | null | undefined {
  if (record.length < versionAt) return undefined;
  if (hash !== undefined && !sameHash(hash, record.subarray(objectHashAt, versionLengthAt))) return undefined;
  if (record[coveredAt] === referenceKind) return record.readUInt32BE(record.length - 4);
  return record[coveredAt] === 0 ? null : record.length - versionAt - record.readUInt16BE(versionLengthAt);
}

/**
 * Returns the object with its value and hash as views of its encoded `record`. The object's own value and hash may be views of a large network
 * buffer, which caching them would keep alive.
 */
export function inRecord(object: StoredObject, record: Buffer): StoredObject {
  const { value } = object;
  const hash = record.subarray(objectHashAt, objectHashAt + hashBytes);
  return { ...object, value: value === null ? null : record.subarray(record.length - value.length), hash };
}

/** Decodes a record and verifies its checksum. `key` is the user's key within `recordKeyBytes`. */
export function decodeObject(
  recordKeyBytes: Buffer | string,
  key: string,
  record: Buffer,
  readValue?: ReadValue,
): Decoded<StoredObject> {
  if (record.length < versionAt) return { ok: false, what: "the object's record is too short" };
  if (record[0] !== format) return { ok: false, what: "the object's record has no known format" };
  if (record.readUInt32BE(crcAt) !== checksum(recordKeyBytes, record)) {
    return { ok: false, what: "the object's record fails its checksum" };
  }
  const valueAt = versionAt + record.readUInt16BE(versionLengthAt);
  const kind = record[coveredAt];
  const place = placeIn(recordKeyBytes, record);
  if (valueAt > record.length || (kind !== 0 && kind !== 1 && place === undefined)) {
    return { ok: false, what: "the object's record is malformed" };
  }
  const value = place === undefined ? record.subarray(valueAt) : readValue?.(place);
  if (value === undefined) return { ok: false, what: "the object's value is missing from the value log" };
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
  key: string,
  objectKey: Buffer | string,
  record: Buffer,
  readValue?: ReadValue,
): Decoded<StoredObject> {
  const decoded = decodeObject(objectKey, key, record, readValue);
  if (!decoded.ok) return decoded;
  const { version, value, hash } = decoded.value;
  if (hasContentHash(key, version, value, hash)) return decoded;
  return { ok: false, what: "the object's content does not have its hash" };
}

/** Decodes a record for a scan, without reading the value log. */
export function scannedKey(key: string, objectKey: Buffer | string, record: Buffer): ScannedKey {
  const decoded = decodeVerified(key, objectKey, record);
  if (decoded.ok)
    return { key, ballot: decoded.value.ballot, isDeleted: decoded.value.value === null, object: decoded.value };
  const isLarge = placeIn(objectKey, record) !== undefined;
  return { key, ballot: isLarge ? readBallot(record, objectEpochAt) : zeroBallot, isDeleted: false };
}

const damaged = (what: string): ReadResult => ({ kind: "damaged", part: "object", what });

/** Decodes and verifies a record, and checks that its ballot and hash match the tree's `entry`. */
export function verifyObject(
  entry: LeafEntry,
  objectKey: Buffer,
  record: Buffer | undefined,
  readValue?: ReadValue,
): ReadResult {
  if (record === undefined) return damaged("the object is missing from the store");
  const decoded = decodeVerified(entry.key, objectKey, record, readValue);
  if (!decoded.ok) return damaged(decoded.what);
  const object = decoded.value;
  if (isNamedBy(object, entry)) return { kind: "found", object };
  return damaged("the object is not the one that the tree names");
}

export function isNamedBy(object: StoredObject, entry: LeafEntry): boolean {
  return sameBallot(object.ballot, entry.ballot) && sameHash(object.hash, entry.hash);
}

/** Builds the `damaged` read result for a key whose lookup has reached a damaged page or segment of the hash tree. */
export function damagedTree({ level, index, what }: TreeDamage): Extract<ReadResult, { kind: "damaged" }> {
  return { kind: "damaged", part: "tree", what: `${placeName(level, index)}: ${what}` };
}

/** Formats a position in the tree for error messages. */
export function placeName(level: number, index: number): string {
  return level === treeHeight ? `segment ${index} of the tree` : `page ${index} on level ${level} of the tree`;
}
