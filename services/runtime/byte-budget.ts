/**
 * Limits the bytes that the leaders of one node replicate at a time, behind which their heartbeats queue. Further writes
 * wait in order. The congestion window applies only over a full link, because slow disks delay a round too.
 */
import type { Clock } from "#protocol/ports";
import { betweenNodesMs, CongestionWindow, firstBytes, type Flight, maxWindowBytes } from "./congestion-window.ts";
import { type Admission, Waiters } from "./waiters.ts";

/** Each object counts against the limit with this many bytes in addition to its value, to account for its processing cost. */
export const objectOverheadBytes = 4096;

export class ByteBudget {
  readonly #clock: Clock;
  readonly #lowerLimit: () => number;
  readonly #waiting = new Waiters();
  readonly #link: { readonly isFull: boolean };
  readonly #window = new CongestionWindow();
  #usedBytes = 0;
  /** A second write is always admitted, which uses this link while the first crosses those of the followers. */
  #lastBytes = 0;
  #isScheduled = false;

  /** @param lowerLimit returns a limit that applies at the moment in addition to the usual one. */
  constructor(
    clock: Clock,
    lowerLimit: () => number = () => Infinity,
    link: { readonly isFull: boolean } = { isFull: false },
  ) {
    this.#link = link;
    this.#clock = clock;
    this.#lowerLimit = lowerLimit;
  }

  /** Whether a write must call `wait` first. If false, a write of any size may start. */
  get isExhausted(): boolean {
    return this.#isUsedUp || this.#waiting.size > 0;
  }

  /** @returns the bytes that are being replicated now. */
  charge(bytes: number): number {
    this.#lastBytes = bytes;
    return (this.#usedBytes += bytes);
  }

  /** Records a round that has reached its quorum. */
  replied(flight: Flight, durationMs: number): void {
    this.#window.replied(flight, durationMs, 3 * betweenNodesMs);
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

  /** The window has a floor, because the clients' requests delay the acknowledgements too. */
  get #isUsedUp(): boolean {
    if (this.#usedBytes > Math.max(this.#window.bytes, firstBytes, this.#lastBytes) && this.#link.isFull) return true;
    return this.#usedBytes >= Math.min(maxWindowBytes, this.#lowerLimit());
  }

  #admit(): void {
    this.#waiting.admitUntil(() => this.#isUsedUp);
    this.#isScheduled = false;
  }
}
