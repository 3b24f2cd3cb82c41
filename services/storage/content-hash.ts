/**
 * The content hash: what a put carries, a leaf remembers and a read recomputes (HAZARDS P10). SHA-256 over key, version
 * and value, cut to `hashBytes`. Never over the ballot: a re-stamp keeps it.
 *
 * Layout hashed: kind (0 tombstone, 1 value), length of the key, length of the version (32 bits each, big endian), key,
 * version, value. The lengths come first, so no two triples give the same bytes; the kind tells an empty value from none, and
 * is to be seen in the hash itself.
 */
import { createHash, hash } from "node:crypto";
import { hashBytes } from "#machines/protocol/object";
import { viewOf, writeText } from "./bytes.ts";

const headerBytes = 9;
/** In a hash's first byte: set for a value, not for a tombstone. */
const kindBit = 1;
/** Up to this many bytes are gathered in one buffer and hashed by one call, which is what most objects take. */
const scratchBytes = 32_768;
const scratch = Buffer.allocUnsafe(scratchBytes);

/** The whole digest, a character a byte, without the kind. */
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
  // As a string of one character a byte: the one-shot call costs a third of what it costs with a buffer (Node 20).
  return hash("sha256", viewOf(buffer, 0, end), "binary");
}

export function contentHash(key: string, version: string, value: Uint8Array | null): Uint8Array {
  const digest = digestOf(key, version, value);
  const cut = new Uint8Array(hashBytes);
  for (let at = 0; at < hashBytes; at++) cut[at] = digest.charCodeAt(at);
  cut[0] = value === null ? (cut[0] as number) & ~kindBit : (cut[0] as number) | kindBit;
  return cut;
}

/** Whether `hashed` is the content hash of these. */
export function hasContentHash(key: string, version: string, value: Uint8Array | null, hashed: Uint8Array): boolean {
  if (hashed.length !== hashBytes || isTombstoneHash(hashed) !== (value === null)) return false;
  const digest = digestOf(key, version, value);
  if (((digest.charCodeAt(0) ^ (hashed[0] as number)) & ~kindBit) !== 0) return false;
  for (let at = 1; at < hashBytes; at++) if (digest.charCodeAt(at) !== hashed[at]) return false;
  return true;
}

/** Whether a leaf names a tombstone: its object need not be read for that. */
export function isTombstoneHash(hashed: Uint8Array): boolean {
  return ((hashed[0] as number) & kindBit) === 0;
}

export function sameHash(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}
