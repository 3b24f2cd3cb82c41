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

/** Over a full link, the limit is what was replicated in about this time, so that an admitted write ends soon. */
const fullLinkMs = 500;
const minFullLinkBytes = 256 * 1024;

export class ByteBudget {
  readonly #clock: Clock;
  readonly #lowerLimit: () => number;
  readonly #waiting = new Waiters();
  readonly #link: { readonly isFull: boolean };
  /** The bytes that were released lately. The sum decays exponentially over `fullLinkMs`. */
  #recentBytes = 0;
  #recentAtMs = 0;
  #usedBytes = 0;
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

  /** Whether a new write would queue behind others in a full link. */
  get isCongested(): boolean {
    return this.#usedBytes > 0 && this.#link.isFull;
  }

  charge(bytes: number): void {
    this.#usedBytes += bytes;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    if (this.#link.isFull) {
      const nowMs = this.#clock.now();
      this.#recentBytes = this.#recentBytes * Math.exp((this.#recentAtMs - nowMs) / fullLinkMs) + bytes;
      this.#recentAtMs = nowMs;
    }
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
    if (this.#usedBytes >= Math.max(minFullLinkBytes, this.#recentBytes) && this.#link.isFull) return true;
    return this.#usedBytes >= Math.min(maxReplicatingBytes, this.#lowerLimit());
  }

  #admit(): void {
    this.#waiting.admitUntil(() => this.#isUsedUp);
    this.#isScheduled = false;
  }
}
