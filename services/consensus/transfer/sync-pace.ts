/**
 * Estimates how long a new leader still has to fetch before it can serve (PROTOCOL R29). An exchange visits the keys in the
 * order of their hashes, so the segment of the next key tells which share of the work is done.
 */
import { segmentCount } from "#protocol/consensus/tree";
import type { PeerId } from "#protocol/identifiers";
import { segmentOf } from "../../storage/tree/shape.ts";

/** Fewer fetches say little, because the congestion window is still growing. */
const minFetches = 3;
/** A handover costs an election, which takes about as long as this many of the quickest fetch: its messages are small. */
const electionFetches = 8;

export class SyncPace {
  #source: PeerId | undefined;
  #sinceMs = 0;
  /** An interrupted exchange may have copied the segments before this one. */
  #firstSegment = 0;
  #lastMs = 0;
  #quickestMs = Infinity;
  #fetches = 0;

  /**
   * Records that a fetch begins with `key`.
   * @returns whether the rest would take longer than `limitMs`, and longer than a handover.
   */
  isTooSlow(source: PeerId, key: string, nowMs: number, limitMs: number): boolean {
    const segment = segmentOf(key);
    if (source === this.#source) this.#quickestMs = Math.min(this.#quickestMs, nowMs - this.#lastMs);
    else {
      this.#source = source;
      this.#sinceMs = nowMs;
      this.#firstSegment = segment;
      this.#quickestMs = Infinity;
      this.#fetches = 0;
    }
    this.#lastMs = nowMs;
    const done = this.#fetches++;
    const leftMs = ((nowMs - this.#sinceMs) * (segmentCount - segment)) / Math.max(1, segment - this.#firstSegment);
    return done >= minFetches && leftMs > Math.max(limitMs, electionFetches * this.#quickestMs);
  }
}
