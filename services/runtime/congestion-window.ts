/**
 * The congestion window of clients, leaders and exchanges: the bytes that may be on their way without a long queue in
 * the link, in which heartbeats and renewals would wait too (decision 0044).
 *
 * Each reply sets the window by Little's law. If 100 kB have passed in 50 ms, 1 MB would pass in 500 ms. So the window
 * opens within a few round trips, and falls within one. A sender may always have one request on its way.
 */
import type { Clock } from "#protocol/ports";
import { staleAfterMs } from "./service-time.ts";

export const maxWindowBytes = 4 * 2 ** 20;
export const firstBytes = 256 * 1024;
/** The queue that a sender may cause: this time, or this share of its call's timeout if that is less. */
const maxQueueMs = 500;
const queueShare = 0.2;
/** A window of `modestBytes` and two requests accepts a queue that is this much longer, which others or its own large values cause. */
const modestFactor = 3;
const modestBytes = 64 * 1024;
/** A client of large values never sees the bare distance, so their time beyond this counts as a queue. */
const maxDistanceMs = 1000;
/** Nodes size their windows as for calls of this timeout, so that they leave most of the queue to the clients. */
export const betweenNodesMs = 500;

const queueMsOf = (timeoutMs: number): number => Math.min(maxQueueMs, queueShare * timeoutMs);

/**
 * Whether a receiver must report that it has held a request for `heldMs`, because the sender could take that time for a
 * queue. A response without the report keeps the compact encoding of batches.
 */
export function looksLikeQueue(heldMs: number, timeoutMs: number): boolean {
  return heldMs >= queueMsOf(timeoutMs) / 5;
}

/** The size of a request, and of all that were on their way when it was sent, with itself. */
export interface Flight {
  readonly bytes: number;
  readonly flightBytes: number;
}

export class CongestionWindow {
  bytes: number;
  hasMetQueue = false;
  /** The fastest reply shows the distance, which is no queue. */
  #fastestMs = Infinity;
  #first: { readonly flightBytes: number; durationMs: number } | undefined;
  #metQueueAtMs = -Infinity;
  readonly #clock: Pick<Clock, "now"> | undefined;

  /** @param clock lets `limitFor` forget a stale queue. */
  constructor(maxFirstBytes = Infinity, clock?: Pick<Clock, "now">) {
    this.#clock = clock;
    this.bytes = Math.min(firstBytes, maxFirstBytes);
  }

  /** A call with a short timeout has no time to probe the link, so only a queue that was measured holds it back. */
  limitFor(timeoutMs: number): number {
    if (this.hasMetQueue) this.#forgetStaleQueue();
    return this.hasMetQueue || queueShare * timeoutMs >= maxQueueMs ? this.bytes : maxWindowBytes;
  }

  /**
   * @param heldMs the part of the duration that the receiver has spent on the request. It never shrinks the window.
   * @returns whether the reply was prompt.
   */
  replied({ bytes, flightBytes }: Flight, durationMs: number, timeoutMs = Infinity, heldMs = 0): boolean {
    const linkMs = Math.max(1, durationMs - heldMs);
    if (bytes > modestBytes) this.#fastestMs = Math.min(this.#fastestMs, maxDistanceMs);
    const fastestMs = (this.#fastestMs = Math.min(this.#fastestMs, linkMs));
    const queueMs = queueMsOf(timeoutMs);
    const modestMs = (modestFactor + Math.min(1, bytes / firstBytes)) * queueMs;
    const modestGain = Math.min((modestBytes + 2 * bytes) / flightBytes, modestMs / linkMs);
    // The receiver may have waited for a link of its own, so the window then doubles at most. After a queue it grows by
    // an eighth, unless it is modest and the link is empty.
    const isPrompt = linkMs <= fastestMs + queueMs / 4;
    const isCautious = this.hasMetQueue && !(isPrompt && this.bytes <= modestBytes);
    const maxGain = Math.max(isCautious ? 9 / 8 : 2, (fastestMs + queueMs) / (linkMs + heldMs));
    const gain = Math.min(maxGain, Math.max(modestGain, (fastestMs + queueMs) / linkMs));
    // A reply adds only its own share, and one to few bytes says nothing against a larger window.
    const grown = Math.min(maxWindowBytes, gain * flightBytes, this.bytes + (gain - 1) * bytes);
    this.bytes = gain < 1 ? gain * flightBytes : Math.max(this.bytes, grown);
    this.hasMetQueue ||= gain < 1;
    if (linkMs > fastestMs + queueMs) this.noteDelay();
    // At the start, the spacing of replies shows the bandwidth of a long link, unless their requests may have shared a frame.
    const first = (this.#first ??= { flightBytes, durationMs });
    first.durationMs = Math.min(first.durationMs, durationMs);
    const moreBytes = this.hasMetQueue ? 0 : flightBytes - first.flightBytes - 2 * modestBytes;
    if (moreBytes * queueMs > maxWindowBytes * (durationMs - first.durationMs)) this.bytes = maxWindowBytes;
    return isPrompt;
  }

  /** Records a request that got no reply in time, nor did any later one. */
  unanswered(flightBytes: number): void {
    this.bytes = Math.min(this.bytes, flightBytes / 4);
    this.hasMetQueue = true;
    this.noteDelay();
  }

  /** Records a sign that a queue is still there, even if this sender's share of it is too small to shrink the window. */
  noteDelay(): void {
    this.#metQueueAtMs = this.#clock?.now() ?? 0;
  }

  /** An outage looks like a queue, and must not leave its client worse off than a new one. A real queue shows again. */
  #forgetStaleQueue(): void {
    if (this.#clock === undefined || this.#clock.now() - this.#metQueueAtMs < staleAfterMs) return;
    this.hasMetQueue = false;
    this.bytes = Math.max(this.bytes, firstBytes);
    this.#first = undefined;
  }
}
