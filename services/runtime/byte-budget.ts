/**
 * Limits the bytes that the leaders of one node replicate at a time. Heartbeats queue behind replicated data, both in the NATS connection and in the
 * disk's write batches, so the limit bounds the delay of heartbeats. Writes beyond the limit wait in order, which applies backpressure to their
 * clients (services/rpc/sending/byte-window.ts).
 */
import type { Clock } from "#machines/protocol/ports";
import { type Admission, Waiters } from "./waiters.ts";

const maxReplicatingBytes = 4 * 1024 * 1024;
/** Each object counts against the limit with this many bytes in addition to its value, to account for its processing cost. */
export const objectOverheadBytes = 4096;

export class ByteBudget {
  readonly #clock: Clock;
  readonly #lowerLimit: () => number;
  readonly #waiting = new Waiters();
  #usedBytes = 0;
  #isScheduled = false;

  /** @param lowerLimit returns a limit that applies at the moment in addition to the usual one. */
  constructor(clock: Clock, lowerLimit: () => number = () => Infinity) {
    this.#clock = clock;
    this.#lowerLimit = lowerLimit;
  }

  /** Whether a write must call `wait` first. If false, a write of any size may start. */
  get isExhausted(): boolean {
    return this.#isUsedUp || this.#waiting.size > 0;
  }

  charge(bytes: number): void {
    this.#usedBytes += bytes;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    if (this.#waiting.size === 0 || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#admit());
  }

  /**
   * Queues a write until the budget has room. `run(true)` is called from a deferred callback, never synchronously from `wait` or `release`. `cancel`
   * calls `run(false)` synchronously. `run` must not throw.
   * @returns a function that cancels this one wait.
   */
  wait(owner: object, run: Admission): () => void {
    return this.#waiting.add(owner, run);
  }

  /** Removes all waiters of `owner`, and calls them synchronously with `false`. */
  cancel(owner: object): void {
    this.#waiting.cancel(owner);
  }

  get #isUsedUp(): boolean {
    return this.#usedBytes >= Math.min(maxReplicatingBytes, this.#lowerLimit());
  }

  #admit(): void {
    this.#waiting.admitUntil(() => this.#isUsedUp);
    this.#isScheduled = false;
  }
}
