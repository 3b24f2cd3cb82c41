/**
 * The last writes that a member has stored. If it becomes the leader, it tells watchers what the leader before could not tell any more.
 * See docs/decisions/0023-watches.md.
 */
import { type Ballot, compareBallots, zeroBallot } from "#machines/protocol/ballot";
import type { StoredObject } from "#machines/protocol/object";
import { Recent } from "../tree/recent.ts";
import { versionOf } from "./answers.ts";

/** While an ensemble has this key, somebody may watch, and its members keep their last writes. */
export const watchedKey = "\u0000watched";

export type Write = Pick<StoredObject, "key" | "value" | "version" | "ballot">;

/** A member keeps up to twice as much. */
const generationBytes = 3 * 2 ** 20;
const writeOverhead = 250;

export class RecentWrites {
  readonly #hasWatchedKey: () => boolean;
  #isWatched: boolean | undefined;
  /** By ballot. */
  #writes: Recent<string, Write> | null = null;
  /** Of a leader: its epoch, and the newest ballot of an earlier one that it has seen in its store. */
  #epoch = 0;
  #newestOld = zeroBallot;

  constructor(hasWatchedKey: () => boolean) {
    this.#hasWatchedKey = hasWatchedKey;
  }

  get isWatched(): boolean {
    this.#isWatched ??= this.#hasWatchedKey();
    return this.#isWatched;
  }

  add({ key, value, version, ballot }: Write): void {
    if (key === watchedKey) this.#isWatched = value !== null;
    this.#writes = this.isWatched ? (this.#writes ?? new Recent(generationBytes, generationBytes)) : null;
    // A copy: the value may be a small part of a large frame.
    this.#writes?.set(
      versionOf(ballot),
      { key, value: value && new Uint8Array(value), version, ballot },
      writeOverhead + key.length + (value?.length ?? 0),
    );
  }

  lead(epoch: number): void {
    this.#epoch = epoch;
    this.#newestOld = zeroBallot;
    this.#isWatched = undefined;
  }

  /** The store has an object of this ballot, or has had it until now. */
  see(ballot: Ballot): void {
    if (ballot.epoch < this.#epoch && compareBallots(ballot, this.#newestOld) > 0) this.#newestOld = ballot;
  }

  /** All writes between this ballot and the leader's own epoch; null if one is missing. The leader must have seen each of its keys. */
  after({ epoch, seq }: Ballot): Write[] | null {
    if (this.#newestOld.epoch > epoch) return null;
    const writes: Write[] = [];
    for (let next = seq + 1; compareBallots({ epoch, seq: next }, this.#newestOld) <= 0; next += 1) {
      const write = this.#writes?.get(versionOf({ epoch, seq: next }));
      if (write === undefined) return null;
      writes.push(write);
    }
    return writes;
  }
}
