/** A process's connection to NATS. Each direction is a queue with a bandwidth, whose frames keep their order, as over TCP. */
import type { VirtualTime } from "./clock.ts";

export interface ConnectionLimits {
  /** The time from the process to the server. A round trip between two processes has each one's delay twice. */
  readonly delayMs: number;
  /** The bandwidth of each direction, in megabits a second. */
  readonly mbit: number;
}

export const unlimited: ConnectionLimits = { delayMs: 0, mbit: Infinity };

/** A NATS server closes a connection that is so many bytes behind, or whose backlog takes so long to write, by default. */
export const maxPendingBytes = 64 * 2 ** 20;
export const writeDeadlineMs = 10_000;

export type Overrun = "max_pending" | "write_deadline";

export class Connection {
  /** The bytes that wait in the process because its link is busy, or that are on their way to the server. */
  unsentBytes = 0;
  limits: ConnectionLimits;
  readonly #time: VirtualTime;
  readonly #up = { freeUs: 0, arrivalUs: 0 };
  readonly #down = { freeUs: 0, arrivalUs: 0 };
  readonly #onClosed: (why: Overrun) => void;
  #change = { mbit: 0, untilUs: 0 };
  /** The bytes that the process has not read. Each closing begins a new count, and loses the frames of the old one. */
  #backlog = { bytes: 0 };
  /** The end of the server's running write, which has taken the whole backlog of its time. */
  #writtenUs = 0;

  constructor(time: VirtualTime, limits: ConnectionLimits, onClosed: (why: Overrun) => void) {
    this.#time = time;
    this.#onClosed = onClosed;
    this.limits = limits;
  }

  /** Gives the link another bandwidth for a while. */
  setBandwidth(mbit: number, forMs: number): void {
    this.#change = { mbit, untilUs: this.#time.nowUs + forMs * 1000 };
  }

  send(bytes: number, arrive: () => void): void {
    this.unsentBytes += bytes;
    this.#time.at(this.#enqueue(this.#up, bytes), () => {
      this.unsentBytes -= bytes;
      arrive();
    });
  }

  /** @param arrive gets the function to call when the process reads the frame, which a paused one does later. */
  receive(bytes: number, arrive: (read: () => void) => void): void {
    const backlog = this.#backlog;
    const { nowUs } = this.#time;
    if (nowUs >= this.#writtenUs) this.#writtenUs = this.#down.freeUs;
    const startUs = Math.max(nowUs, this.#writtenUs);
    const arrivalUs = this.#enqueue(this.#down, bytes);
    if (startUs === nowUs) this.#writtenUs = this.#down.freeUs;
    backlog.bytes += bytes;
    this.#time.at(arrivalUs, () => backlog === this.#backlog && arrive(() => (backlog.bytes -= bytes)));
    const deadlineUs = startUs + writeDeadlineMs * 1000;
    if (backlog.bytes > maxPendingBytes) this.#close(backlog, "max_pending");
    else if (this.#down.freeUs > deadlineUs) this.#time.at(deadlineUs, () => this.#close(backlog, "write_deadline"));
  }

  #close(backlog: object, why: Overrun): void {
    if (backlog !== this.#backlog) return;
    this.#backlog = { bytes: 0 };
    this.#down.freeUs = this.#down.arrivalUs = this.#writtenUs = 0;
    this.#onClosed(why);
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
export function bytesOf(value: unknown): number {
  if (typeof value === "string") return value.length + 1;
  if (typeof value !== "object" || value === null) return 2;
  if (ArrayBuffer.isView(value)) return value.byteLength + 2;
  let bytes = 1;
  for (const inner of Object.values(value)) bytes += bytesOf(inner);
  return bytes;
}
