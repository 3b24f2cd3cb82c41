/**
 * The content hash of an object. A put carries it, the tree entry stores it, and a read recomputes it (PROTOCOL P10).
 * It is SHA-256 over key, version and value, truncated to `hashBytes`. The ballot is excluded, so rewriting an object
 * in a new epoch keeps its hash.
 *
 * Hashed layout: kind (0 tombstone, 1 value), length of the key, length of the version (32 bits each, big endian), key,
 * version, value. The lengths come first, so no two objects have the same bytes. The kind distinguishes an empty value
 * from a tombstone, and is also stored in one bit of the hash.
 */
import { createHash, hash } from "node:crypto";
import { hashBytes } from "#protocol/consensus/object";
import { prefixViews, viewOf, writeText } from "./bytes.ts";

const headerBytes = 9;
/** This bit of the hash's first byte is set for a value and clear for a tombstone. */
const kindBit = 1;
/** Inputs up to this size, which includes most objects, are copied into one buffer and hashed in one call. */
const scratchBytes = 32_768;
const scratch = Buffer.allocUnsafe(scratchBytes);
const scratchView = prefixViews(scratch);

/** Returns the full digest as a binary string (one character per byte), before `kindBit` is applied. */
function digestOf(key: string, version: string, value: Uint8Array | null): string {
  // UTF-8 takes at most three bytes for a UTF-16 code unit.
  const bound = headerBytes + 3 * (key.length + version.length);
  const buffer = bound <= scratchBytes ? scratch : Buffer.allocUnsafe(bound);
  const keyBytes = writeText(buffer, key, headerBytes);
  const versionBytes = writeText(buffer, version, headerBytes + keyBytes);
  buffer[0] = value === null ? 0 : 1;
  buffer.writeUInt32BE(keyBytes, 1);
  buffer.writeUInt32BE(versionBytes, 5);
  let end = headerBytes + keyBytes + versionBytes;
  if (value !== null) {
    if (end + value.length > buffer.length)
      return createHash("sha256").update(buffer.subarray(0, end)).update(value).digest("binary");
    buffer.set(value, end);
    end += value.length;
  }
  // With a binary string as its result, the one-shot `hash` costs a third of what it costs with a Buffer (Node 20).
  return hash("sha256", buffer === scratch ? scratchView(end) : viewOf(buffer, 0, end), "binary");
}

export function contentHash(key: string, version: string, value: Uint8Array | null): Uint8Array {
  const digest = digestOf(key, version, value);
  const cut = new Uint8Array(hashBytes);
  for (let at = 0; at < hashBytes; at++) cut[at] = digest.charCodeAt(at);
  cut[0] = value === null ? (cut[0] as number) & ~kindBit : (cut[0] as number) | kindBit;
  return cut;
}

/** Whether `hashed` is the content hash of this key, version and value. */
export function hasContentHash(key: string, version: string, value: Uint8Array | null, hashed: Uint8Array): boolean {
  if (hashed.length !== hashBytes || isTombstoneHash(hashed) !== (value === null)) return false;
  const digest = digestOf(key, version, value);
  if (((digest.charCodeAt(0) ^ (hashed[0] as number)) & ~kindBit) !== 0) return false;
  for (let at = 1; at < hashBytes; at++) if (digest.charCodeAt(at) !== hashed[at]) return false;
  return true;
}

/**
 * Whether the content hash belongs to a tombstone. A caller can thus recognize a tombstone without reading the object.
 */
export function isTombstoneHash(hashed: Uint8Array): boolean {
  return ((hashed[0] as number) & kindBit) === 0;
}

export function sameHash(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}
