/**
 * Estimates how long a new leader still has to fetch before it can serve (PROTOCOL R29). An exchange visits the keys in the
 * order of their hashes, so the segment of the next key tells which share of the work is done.
 */
import { segmentCount } from "#machines/protocol/consensus/tree";
import type { PeerId } from "#machines/protocol/identifiers";
import { segmentOf } from "../../storage/tree/shape.ts";

/** Fewer fetches say little, because the congestion window is still growing. */
const minFetches = 3;
/** A handover costs an election, which takes about as long as this many fetches. */
const electionFetches = 8;

export class SyncPace {
  #source: PeerId | undefined;
  #sinceMs = 0;
  #fetches = 0;

  /**
   * Records that a fetch begins with `key`.
   * @returns whether the rest would take longer than `limitMs`, and longer than a handover.
   */
  isTooSlow(source: PeerId, key: string, nowMs: number, limitMs: number): boolean {
    if (source !== this.#source) {
      this.#source = source;
      this.#sinceMs = nowMs;
      this.#fetches = 0;
    }
    const done = this.#fetches++;
    const leftToDone = segmentCount / (segmentOf(key) + 1) - 1;
    return done >= minFetches && done * leftToDone > electionFetches && (nowMs - this.#sinceMs) * leftToDone > limitMs;
  }
}
