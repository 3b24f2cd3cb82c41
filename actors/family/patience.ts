/** Ends a promise's wait for its relatives in time, because a deadline in the family may be the promise's timeout. */
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { ActorRecord } from "../storage/actor-record.ts";

/** The wait takes at most this share of the time that is left until the next deadline. */
const share = 1 / 4;
/** A timer of Node.js fires at once if its delay is longer. */
const maxDelayMs = 2 ** 31 - 1;

export class Patience {
  isOver = false;
  readonly over: Promise<void>;
  readonly #clock: Clock;
  #resolve: () => void = () => undefined;
  #timer: TimerHandle | undefined;
  #deadline = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.over = new Promise((resolve) => (this.#resolve = resolve));
  }

  /** Shortens the wait for the timers of these actors that are not due yet. */
  note(records: Iterable<ActorRecord>): void {
    const now = this.#clock.wall();
    const known = this.#deadline;
    for (const { jobs } of records)
      for (const job of jobs)
        if (job.kind === "timer" && job.due > now) this.#deadline = Math.min(this.#deadline, job.due);
    if (this.isOver || this.#deadline === known) return;
    this.#clearTimer();
    this.#timer = this.#clock.setTimer(() => this.end(), Math.min(maxDelayMs, share * (this.#deadline - now)));
  }

  end(): void {
    this.isOver = true;
    this.#clearTimer();
    this.#resolve();
  }

  #clearTimer(): void {
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
    this.#timer = undefined;
  }
}
