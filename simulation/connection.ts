/** A process's connection to NATS. Each direction is a queue with a bandwidth, whose frames keep their order, as over TCP. */
import type { Batch } from "#protocol/ports";
import type { VirtualTime } from "./clock.ts";

export interface ConnectionLimits {
  /** The time from the process to the server. A round trip between two processes has each one's delay twice. */
  readonly delayMs: number;
  /** The bandwidth of each direction, in megabits a second. */
  readonly mbit: number;
}

export const unlimited: ConnectionLimits = { delayMs: 0, mbit: Infinity };

export class Connection {
  /** The bytes that wait in the process because its link is busy, or that are on their way to the server. */
  unsentBytes = 0;
  limits: ConnectionLimits;
  readonly #time: VirtualTime;
  readonly #up = { freeUs: 0, arrivalUs: 0 };
  readonly #down = { freeUs: 0, arrivalUs: 0 };
  #change = { mbit: 0, untilUs: 0 };

  constructor(time: VirtualTime, limits: ConnectionLimits) {
    this.#time = time;
    this.limits = limits;
  }

  /** Gives the link another bandwidth for a while. */
  setBandwidth(mbit: number, forMs: number): void {
    this.#change = { mbit, untilUs: this.#time.nowUs + forMs * 1000 };
  }

  send(batch: Batch, arrive: () => void): void {
    const bytes = bytesOf(batch);
    this.unsentBytes += bytes;
    this.#time.at(this.#enqueue(this.#up, bytes), () => {
      this.unsentBytes -= bytes;
      arrive();
    });
  }

  receive(batch: Batch, arrive: () => void): void {
    this.#time.at(this.#enqueue(this.#down, bytesOf(batch)), arrive);
  }

  /** Calls back when the server has answered a ping that follows all frames so far. */
  flush(done: () => void): void {
    this.#time.at(this.#enqueue(this.#up, 0), () => this.#time.at(this.#enqueue(this.#down, 0), done));
  }

  /** @returns the time at which the frame's last bit arrives. A megabit a second is a bit a microsecond. */
  #enqueue(queue: { freeUs: number; arrivalUs: number }, bytes: number): number {
    const { mbit, untilUs } = this.#change;
    const startUs = Math.max(this.#time.nowUs, queue.freeUs);
    const changedUs = startUs < untilUs ? Math.min(untilUs - startUs, (8 * bytes) / mbit) : 0;
    queue.freeUs = startUs + changedUs + (8 * bytes - changedUs * mbit) / this.limits.mbit;
    queue.arrivalUs = Math.max(queue.arrivalUs, queue.freeUs + this.limits.delayMs * 1000);
    return queue.arrivalUs;
  }
}

/** Estimates the size on the wire, which has no names of fields. Encoding each frame would be much slower. */
function bytesOf(value: unknown): number {
  if (typeof value === "string") return value.length + 1;
  if (typeof value !== "object" || value === null) return 2;
  if (ArrayBuffer.isView(value)) return value.byteLength + 2;
  let bytes = 1;
  for (const inner of Object.values(value)) bytes += bytesOf(inner);
  return bytes;
}
