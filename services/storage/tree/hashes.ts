/** The hashes of the tree's pages and segments, and the tree's sum: an incremental checksum over all segment hashes. */
import { hash } from "node:crypto";
import { hashBytes } from "#protocol/consensus/object";

/** Writes the first 16 bytes of the SHA-256 of `bytes` into `target`. */
export function hashInto(bytes: Uint8Array, target: Uint8Array, at = 0): void {
  // A binary string is cheaper than a Buffer as the result (see ../content-hash.ts).
  const digest = hash("sha256", bytes, "binary");
  for (let n = 0; n < hashBytes; n++) target[at + n] = digest.charCodeAt(n);
}

/** Returns a copy of the hash at offset `at`. For 16 bytes, a loop is faster than creating and copying a view. */
export function hashAt(bytes: Uint8Array, at: number): Uint8Array {
  const copy = new Uint8Array(hashBytes);
  for (let n = 0; n < hashBytes; n++) copy[n] = bytes[at + n] as number;
  return copy;
}

/** The hash of an empty page or segment. */
export const zeroHash = new Uint8Array(hashBytes);

export function isZero(bytes: Uint8Array, at: number): boolean {
  for (let n = at; n < at + hashBytes; n++) if (bytes[n] !== 0) return false;
  return true;
}

export function isHashAt(hash16: Uint8Array, bytes: Uint8Array, at: number): boolean {
  for (let n = 0; n < hashBytes; n++) if (hash16[n] !== bytes[at + n]) return false;
  return true;
}

const lanes = 4;

/**
 * An incremental checksum over the hashes of all segments: four lanes of 32 bits, each the sum of one word of every
 * hash. The order of additions does not matter. A missing, outdated or extra segment changes the sum: the words come
 * from SHA-256, so two sums match by chance once in 2^128. The sum protects against disk faults, not against an
 * attacker who chooses the segments.
 */
export class Sum {
  readonly #words = new Uint32Array(lanes);

  static from(bytes: Uint8Array): Sum {
    const sum = new Sum();
    sum.#move(bytes, 0, 1);
    return sum;
  }

  add(bytes: Uint8Array, at: number): void {
    this.#move(bytes, at, 1);
  }

  subtract(bytes: Uint8Array, at: number): void {
    this.#move(bytes, at, -1);
  }

  addSum(other: Sum): void {
    for (let lane = 0; lane < lanes; lane++)
      this.#words[lane] = (this.#words[lane] as number) + (other.#words[lane] as number);
  }

  #move(bytes: Uint8Array, at: number, sign: 1 | -1): void {
    for (let lane = 0; lane < lanes; lane++) {
      const start = at + 4 * lane;
      const word =
        ((bytes[start] as number) << 24) |
        ((bytes[start + 1] as number) << 16) |
        ((bytes[start + 2] as number) << 8) |
        (bytes[start + 3] as number);
      this.#words[lane] = (this.#words[lane] as number) + sign * word;
    }
  }

  /** Returns the sum as a new array of 16 bytes. */
  toBytes(): Uint8Array {
    const bytes = new Uint8Array(4 * lanes);
    for (const [lane, word] of this.#words.entries()) {
      for (let n = 0; n < 4; n++) bytes[4 * lane + n] = word >>> (24 - 8 * n);
    }
    return bytes;
  }
}
