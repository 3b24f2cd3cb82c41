/**
 * Limits the bytes that a client has in flight to the ring, and queues the other calls. The ring has no leader that
 * could refuse a call, so overload has to wait here, where a call that becomes too late has not been applied anywhere.
 *
 * The limit works like TCP's congestion window. It falls while responses are late, and rises while they are prompt.
 */
import type { Clock } from "#machines/protocol/ports";
import { maxInFlightBytes } from "../../rpc/sending/byte-window.ts";
import { ServiceTime } from "../../runtime/service-time.ts";

/** The coordinating node forwards each value to about three replicas. */
const maxLimitBytes = maxInFlightBytes / 3;
const firstLimitBytes = 256 * 1024;
/** The lowest limit admits one large request, or about a hundred small ones. */
const minLimitBytes = 32 * 1024;
/** A response is late if it has spent this share of its call's timeout in queues. */
const lateShare = 0.2;
/** Requests take turns among nodes with different queues, so one can take this multiple of the time of the last. */
const tolerance = 2;

export class RingWindow {
  /** The ids of the calls that wait for room, oldest first. */
  readonly waiting = new Set<number>();
  readonly #serviceTime = new ServiceTime(tolerance);
  readonly #clock: Clock;
  #inFlightBytes = 0;
  #limitBytes = firstLimitBytes;
  #fastestMs = Infinity;
  /** The time at which the newest request with a prompt response was sent. */
  #promptSentAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasRoom(): boolean {
    return this.#inFlightBytes < this.#limitBytes;
  }

  /** The time that a request has lately taken once it was sent. */
  get expectedMs(): number {
    return this.#serviceTime.expectedMs;
  }

  /** Whether a waiting call must be refused when `leftMs` of its `timeoutMs` remain. */
  isTooLate(leftMs: number, timeoutMs: number): boolean {
    return this.#serviceTime.isTooLate(leftMs, timeoutMs);
  }

  charge(bytes: number): void {
    this.#inFlightBytes += bytes;
  }

  release(bytes: number): void {
    this.#inFlightBytes -= bytes;
  }

  /** Records a request that has reached its quorum. Its bytes are not released yet. */
  succeeded(bytes: number, sentAtMs: number, timeoutMs: number): void {
    const durationMs = this.#clock.now() - sentAtMs;
    this.#fastestMs = Math.min(this.#fastestMs, durationMs);
    const lateness = (durationMs - this.#fastestMs) / (lateShare * timeoutMs);
    if (lateness > 1) return this.wasLate(bytes, sentAtMs);
    this.#serviceTime.record(sentAtMs, this.#clock);
    this.#promptSentAtMs = Math.max(this.#promptSentAtMs, sentAtMs);
    // A limit that holds no call back is untested, so raising it would only let the next burst fill the links.
    if (this.waiting.size === 0 && this.#limitBytes >= firstLimitBytes) return undefined;
    // The limit doubles with each round trip while nothing queues, and stays as it is shortly before responses are late.
    this.#limitBytes = Math.min(maxLimitBytes, this.#limitBytes + bytes * (1 - lateness) ** 2);
    return undefined;
  }

  /** Records a request that was answered late or not at all. A whole window of them halves the limit. */
  wasLate(bytes: number, sentAtMs: number): void {
    // A request that later ones have overtaken has waited for a failed node, and not in a queue.
    if (sentAtMs < this.#promptSentAtMs) return;
    this.#serviceTime.record(sentAtMs, this.#clock);
    this.#limitBytes = Math.max(minLimitBytes, Math.min(this.#limitBytes, this.#inFlightBytes) - bytes / 2);
  }
}
