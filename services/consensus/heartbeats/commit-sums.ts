/**
 * Summarises a set of commit messages as 64 XOR checksums. Two nodes compare their sets at a cost that does not depend on the number of ensembles
 * that they share.
 */
import { hash } from "node:crypto";
import type { Ballot } from "#protocol/consensus/ballot";
import type { EnsembleName, PeerId } from "#protocol/identifiers";
import { beatBuckets, beatSumBytes } from "#protocol/messages";

/** Identifies a leader's commit message that one member has acknowledged. */
export interface CarriedCommit {
  readonly ensemble: EnsembleName;
  readonly leader: PeerId;
  readonly member: PeerId;
  readonly ballot: Ballot;
}

/** Serialises a commit for hashing. Names contain no line breaks, so different commits give different texts. */
export function textOf({ ensemble, leader, member, ballot }: CarriedCommit): string {
  return [ensemble, leader, member, ballot.epoch, ballot.seq].join("\n");
}

/** Returns the index of the checksum that covers this ensemble. */
export function bucketOf(ensemble: EnsembleName): number {
  return Number.parseInt(hash("sha256", ensemble, "hex").slice(0, 2), 16) % beatBuckets;
}

/** The bit set in which every bucket is equal. It is shared, so nobody may change it. */
export const allEqual: Uint8Array = new Uint8Array(beatBuckets / 8).fill(255);

export class Buckets {
  /** The checksums of all buckets, concatenated. */
  readonly sums = new Uint8Array(beatBuckets * beatSumBytes);
  /** An array that never changes, and that equals `sums`. It is null if none is known. */
  #copy: Uint8Array | null = null;

  /** Returns a copy of the checksums: the same array, until they change. */
  snapshot(): Uint8Array {
    return (this.#copy ??= this.sums.slice());
  }

  /** Whether all buckets equal another node's. An array that has matched is not compared again. */
  matches(sums: Uint8Array): boolean {
    if (sums !== this.#copy && Buffer.compare(this.sums, sums) === 0) this.#copy = sums;
    return sums === this.#copy;
  }

  /** XORs the hash of a commit into its bucket. A second call with the same text removes the commit again. */
  toggle(bucket: number, text: string): void {
    this.#copy = null;
    const hashed = Buffer.from(hash("sha256", text, "hex"), "hex");
    const from = bucket * beatSumBytes;
    for (let at = 0; at < beatSumBytes; at += 1)
      this.sums[from + at] = (this.sums[from + at] ?? 0) ^ (hashed[at] as number);
  }

  /** Compares with another node's checksums. @returns a bit set of the buckets that are equal. */
  equalTo(sums: Uint8Array): Uint8Array {
    const equal = new Uint8Array(beatBuckets / 8);
    // While the ensembles are idle all buckets are equal, and one comparison shows that.
    if (Buffer.compare(this.sums, sums) === 0) return equal.fill(255);
    for (let bucket = 0; bucket < beatBuckets; bucket += 1)
      if (this.#isEqual(bucket, sums)) equal[bucket >> 3] = (equal[bucket >> 3] ?? 0) | (1 << (bucket & 7));
    return equal;
  }

  #isEqual(bucket: number, sums: Uint8Array): boolean {
    const from = bucket * beatSumBytes;
    for (let at = from; at < from + beatSumBytes; at += 1) if (this.sums[at] !== sums[at]) return false;
    return true;
  }
}

/** Tests a bucket's bit in the result of `equalTo`. */
export function isEqualIn(equal: Uint8Array, bucket: number): boolean {
  return ((equal[bucket >> 3] ?? 0) & (1 << (bucket & 7))) !== 0;
}
