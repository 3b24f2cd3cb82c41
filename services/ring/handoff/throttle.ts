/**
 * Limits the ring's background work on one node while clients use the ring. All handoffs of the node, its releases and
 * its reaper share one budget, which is inversely proportional to the rate of requests. The budget counts work instead of time, so a slow network does not shrink it.
 */
import type { Clock } from "#protocol/ports";
import { pageRecords } from "../replica/replica.ts";

export interface ThrottleOptions {
  readonly clock: Clock;
  /** The requests a second that reach this node's vnodes, or 0 if none has in the last moments. */
  load(): number;
  /** The setting `ringHandoffRate`. */
  fixedRate(): number;
}

/** The costs of work, with the transfer of one small entry as the unit. */
export const costs = {
  /**
   * Handoffs wait at least this long in a new ring, while the nodes restart their requests and V8 compiles a new node's
   * code. At the end of the move they wait at most this long.
   */
  newRing: 250,
  comparison: 8,
  /** The share of the cost that remains if data is only scanned or deleted. */
  unsent: 1 / 8,
  byte: 1 / 8192,
} as const;

const busyBatchSize = 32;
/** The budget at one request a second, in entries a second. At 200 requests a second it has fallen to `minRate`, so that a move ends under any load. */
const rateAtOneRequest = 50_000;
const minRate = 250;
/** With a budget above this, so few requests arrive that most steps delay none. */
const nearlyIdleRate = 10_000;

export class Throttle {
  readonly #options: ThrottleOptions;
  /** The time up to which the budget is spent. */
  #spentUntilMs = 0;

  constructor(options: ThrottleOptions) {
    this.#options = options;
  }

  /** The number of entries in a step. Requests wait while a step is processed, so it is small under load. */
  get batchSize(): number {
    return this.#rate() < nearlyIdleRate ? busyBatchSize : pageRecords;
  }

  /** Books the cost of a step. @returns how long the caller must pause before its next one. */
  book(cost: number): number {
    const rate = this.#rate();
    if (rate === Infinity) return 0;
    const now = this.#options.clock.now();
    this.#spentUntilMs = Math.max(now, this.#spentUntilMs) + (1000 * cost) / rate;
    return this.#spentUntilMs - now;
  }

  /** The budget, in entries a second. */
  #rate(): number {
    const load = this.#options.load();
    if (load === 0) return Infinity;
    return this.#options.fixedRate() || Math.max(minRate, rateAtOneRequest / load);
  }
}
