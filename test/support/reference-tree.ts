/** The hash tree of PROTOCOL.md, computed from scratch and without the store's code. */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import type { LeafEntry } from "#protocol/consensus/object";

const hashOf = (bytes: Buffer): Buffer => createHash("sha256").update(bytes).digest().subarray(0, 16);

function encodeEntry({ key, ballot, hash }: LeafEntry): Buffer {
  const [head, numbers] = [Buffer.alloc(2), Buffer.alloc(16)];
  head.writeUInt16BE(Buffer.byteLength(key));
  numbers.writeDoubleBE(ballot.epoch);
  numbers.writeDoubleBE(ballot.seq, 8);
  return Buffer.concat([head, Buffer.from(key), numbers, hash]);
}

export const byKeyBytes = (a: { key: string }, b: { key: string }): number =>
  Buffer.compare(Buffer.from(a.key), Buffer.from(b.key));

export function referenceTopHash(entries: Iterable<LeafEntry>): Uint8Array {
  const segments = new Map<number, Buffer[]>();
  for (const entry of [...entries].sort(byKeyBytes)) {
    const index = crc32(entry.key) >>> 12;
    const head = Buffer.alloc(4);
    head.writeUInt32BE(index);
    segments.set(index, [...(segments.get(index) ?? [head]), encodeEntry(entry)]);
  }
  let hashes = new Map([...segments].map(([index, parts]) => [index, hashOf(Buffer.concat(parts))]));
  for (let level = 4; level >= 0; level--) {
    const pages = new Map<number, Buffer>();
    for (const [index, hash] of hashes) {
      if (!pages.has(index >>> 4)) pages.set(index >>> 4, Buffer.alloc(256));
      pages.get(index >>> 4)?.set(hash, 16 * (index & 15));
    }
    hashes = new Map([...pages].map(([index, page]) => [index, hashOf(page)]));
  }
  return Uint8Array.from(hashes.get(0) ?? Buffer.alloc(16));
}

/** Groups of keys that each share a segment. */
export function collidingKeys(groups: number, size: number): string[] {
  const bySegment = new Map<number, string[]>();
  const found: string[] = [];
  for (let n = 0; found.length < groups * size; n++) {
    const key = `c${(Math.imul(n, 0x9e37_79b1) >>> 0).toString(36)}`;
    const group = [...(bySegment.get(crc32(key) >>> 12) ?? []), key];
    bySegment.set(crc32(key) >>> 12, group);
    if (group.length === size) found.push(...group);
  }
  return found;
}
