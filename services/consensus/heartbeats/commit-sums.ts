/**
 * A set of commits as 64 sums, so that two nodes can compare theirs at a price that does not depend on how many ensembles they share. Equal
 * sums mean equal sets.
 */
import { hash } from "node:crypto";
import type { Ballot } from "#machines/protocol/ballot";
import type { EnsembleName, PeerId } from "#machines/protocol/identifiers";
import { beatBuckets, beatSumBytes } from "#machines/protocol/messages";

/** A leader's commit that one member has acknowledged. */
export interface CarriedCommit {
  readonly ensemble: EnsembleName;
  readonly leader: PeerId;
  readonly member: PeerId;
  readonly ballot: Ballot;
}

/** Names have no line breaks, so no two commits give the same text. */
export function textOf({ ensemble, leader, member, ballot }: CarriedCommit): string {
  return [ensemble, leader, member, ballot.epoch, ballot.seq].join("\n");
}

/** In which bucket the commits of an ensemble are. */
export function bucketOf(ensemble: EnsembleName): number {
  return Number.parseInt(hash("sha256", ensemble, "hex").slice(0, 2), 16) % beatBuckets;
}

export class Buckets {
  /** One after the other. */
  readonly sums = new Uint8Array(beatBuckets * beatSumBytes);

  /** Adds a commit by the hash of its text, or takes it away when it was added before: these sums have no carry. */
  toggle(bucket: number, text: string): void {
    const hashed = Buffer.from(hash("sha256", text, "hex"), "hex");
    const from = bucket * beatSumBytes;
    for (let at = 0; at < beatSumBytes; at += 1)
      this.sums[from + at] = (this.sums[from + at] ?? 0) ^ (hashed[at] as number);
  }

  /** @returns which buckets have the same sum in `sums`: a bit each. */
  equalTo(sums: Uint8Array): Uint8Array {
    const equal = new Uint8Array(beatBuckets / 8);
    // At rest all of them are, and that is seen at once.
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

/** @param equal as `equalTo` gives it. */
export function isEqualIn(equal: Uint8Array, bucket: number): boolean {
  return ((equal[bucket >> 3] ?? 0) & (1 << (bucket & 7))) !== 0;
}
