/** A peer's reap floor (PROTOCOL R23). It is cached, because a follower checks it for each write of a new key. */
import { type Ballot, compareBallots, zeroBallot } from "#protocol/consensus/ballot";
import type { LeafResult, ReadResult } from "#protocol/ports";
import { decodeReapFloor, reapFloorKey } from "#protocol/consensus/reap-floor";

interface FloorSource {
  read(key: string): ReadResult;
  leaf(key: string): LeafResult;
}

export class ReapFloor {
  readonly #source: FloorSource;
  #cached: Ballot | null = null;

  constructor(source: FloorSource) {
    this.#source = source;
  }

  /** Called when the floor's object may have changed. */
  invalidate(): void {
    this.#cached = null;
  }

  /** The floor's seq in this epoch. It is 0 if the floor is of another epoch, or is damaged. */
  seqIn(epoch: number): number {
    const floor = this.#read();
    return floor?.epoch === epoch ? floor.seq : 0;
  }

  /** Whether a write with this ballot may be older than a tombstone that has been reaped. */
  covers(ballot: Ballot): boolean {
    const floor = this.#read();
    if (floor !== null) return compareBallots(ballot, floor) <= 0;
    // A floor is below the ballot of its own object, which the tree still has when the object is damaged.
    const leaf = this.#source.leaf(reapFloorKey);
    return leaf.kind !== "found" || compareBallots(ballot, leaf.entry.ballot) <= 0;
  }

  /** Whether the floor's object is damaged. @returns the damage, or null. */
  damage(): Extract<ReadResult, { kind: "damaged" }> | null {
    const read = this.#cached === null ? this.#source.read(reapFloorKey) : null;
    return read?.kind === "damaged" ? read : null;
  }

  /** @returns null if the object is damaged. */
  #read(): Ballot | null {
    if (this.#cached !== null) return this.#cached;
    const read = this.#source.read(reapFloorKey);
    if (read.kind !== "damaged") this.#cached = read.kind === "found" ? decodeReapFloor(read.object.value) : zeroBallot;
    return this.#cached;
  }
}
