/**
 * Holds a client's calls back while its congestion window is full. A call can still be refused here, but not in a link.
 *
 * A link keeps the order of its messages, so a prompt response shows that all earlier requests have left it. Those that still
 * wait, for a busy key or a silent replica, stop counting. Calls of different kinds wait in different _lanes_, and a lane
 * is held back only by its own bytes, so that small calls do not wait behind large ones.
 */
import type { Clock } from "#protocol/ports";
import { CongestionWindow, type Flight, maxWindowBytes } from "../../runtime/congestion-window.ts";

export const smallBytes = 1024;

/** The expected size of reads rises to a larger value at once, and decays by 1/8 with each smaller one. */
export function nextReadBytes(expectedBytes: number, receivedBytes: number): number {
  return Math.max(receivedBytes, Math.floor((7 * expectedBytes) / 8));
}

export interface Lane<Call> {
  /** The bytes of the lane's requests that have not ended, and of those among them that may be in the link. */
  openBytes: number;
  flightBytes: number;
  readonly waiting: Set<Call>;
}

/** What one request counts against the window. */
export interface Charge extends Flight {
  readonly lane: Lane<unknown>;
  readonly position: number;
  state: "in link" | "passed" | "released";
}

export class SendQueue<Call extends { readonly timeoutMs: number }> {
  /** The size that the next read is expected to return. */
  readBytes = 0;
  maxOpenBytes = maxWindowBytes;
  readonly window: CongestionWindow;
  readonly #lanes = new Map<string, Lane<Call>>();
  /** The charges in the order of their sending, from the oldest one in the link. */
  readonly #sent: Charge[] = [];
  #flightBytes = 0;
  #count = 0;
  /** The requests that this one has overtaken have waited elsewhere, and say nothing of the link. */
  #promptPosition = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.window = new CongestionWindow(Infinity, clock);
  }

  lane(name: string): Lane<Call> {
    let lane = this.#lanes.get(name);
    if (lane === undefined) this.#lanes.set(name, (lane = { openBytes: 0, flightBytes: 0, waiting: new Set() }));
    return lane;
  }

  /** Queues the call unless it may be sent now. @returns whether it was queued. */
  holdBack(lane: Lane<Call>, call: Call): boolean {
    if (lane.waiting.size === 0 && this.#hasRoom(lane, call)) return false;
    lane.waiting.add(call);
    return true;
  }

  /** Yields the waiting calls that have room. The caller must charge each one that it sends, before it takes the next. */
  *takeAdmitted(): Generator<Call> {
    for (const lane of this.#lanes.values())
      for (const call of lane.waiting) {
        if (!this.#hasRoom(lane, call)) break;
        lane.waiting.delete(call);
        yield call;
      }
  }

  charge(lane: Lane<Call>, bytes: number): Charge {
    lane.openBytes += bytes;
    lane.flightBytes += bytes;
    this.#flightBytes += bytes;
    const charge: Charge = { lane, bytes, flightBytes: this.#flightBytes, position: this.#count++, state: "in link" };
    this.#sent.push(charge);
    return charge;
  }

  release(charge: Charge): void {
    this.passed(charge);
    if (charge.state === "passed") charge.lane.openBytes -= charge.bytes;
    charge.state = "released";
  }

  /** Records that a request has left the link, although it has no response. */
  passed(charge: Charge): void {
    if (charge.state !== "in link") return;
    charge.state = "passed";
    charge.lane.flightBytes -= charge.bytes;
    this.#flightBytes -= charge.bytes;
    while (this.#sent.length > 0 && this.#sent[0]?.state !== "in link") this.#sent.shift();
  }

  replied(charge: Charge, durationMs: number, timeoutMs: number, heldMs?: number): void {
    if (charge.position < this.#promptPosition || !this.window.replied(charge, durationMs, timeoutMs, heldMs)) return;
    this.#promptPosition = charge.position;
    while (charge.state === "in link") this.passed(this.#sent[0] as Charge);
  }

  timedOut({ state, bytes, flightBytes }: Charge): void {
    if (state !== "in link") return;
    if (flightBytes > bytes) this.window.unanswered(flightBytes);
    else this.window.noteDelay();
  }

  /** The size of the call itself is not checked, so one of any size can be sent. Nodes have to keep the open bytes. */
  #hasRoom({ openBytes, flightBytes }: Lane<Call>, { timeoutMs }: Call): boolean {
    return openBytes < this.maxOpenBytes && flightBytes <= this.window.limitFor(timeoutMs);
  }
}
