/**
 * Runs a node's periodic chores, such as its gauges of memory and disk, in rounds on one timer. On a quiet node, waking
 * up costs more than the chores do, so the rounds are then further apart.
 */
import type { Clock, TimerHandle } from "#protocol/ports";
import { pauseUntilTick } from "./grid.ts";

/** A chore returns `calm` if it can wait for `calmRoundMs`. */
export type Chore = () => "calm" | "urgent";

export const urgentRoundMs = 250;
export const calmRoundMs = 1000;
/** A node that has written this much since the last round is not calm. */
export const burstBytes = 256 * 1024;

export class Housekeeping {
  readonly #clock: Clock;
  readonly #calmMs: number;
  readonly #chores = new Set<Chore>();
  #timer: TimerHandle | null = null;
  #isCalm = false;
  #ranAtMs = 0;
  #writtenBytes = 0;

  /** @param calmMs may be longer than `urgentRoundMs` only if the caller reports all writes. */
  constructor(clock: Clock, calmMs: number = urgentRoundMs) {
    this.#clock = clock;
    this.#calmMs = calmMs;
  }

  /** @returns the function that removes the chore. The timer ends with the last one. */
  add(chore: Chore): () => void {
    this.#chores.add(chore);
    if (this.#timer === null) this.#arm(urgentRoundMs);
    return () => {
      this.#chores.delete(chore);
      if (this.#chores.size === 0) this.#disarm();
    };
  }

  /** Counts written bytes, so that the gauges notice a burst after a calm as soon as any other. */
  wrote(bytes: number): void {
    this.#writtenBytes += bytes;
    if (this.#isCalm && this.#writtenBytes >= burstBytes)
      this.#arm(Math.max(0, this.#ranAtMs + urgentRoundMs - this.#clock.now()));
  }

  #run(): void {
    let isCalm = this.#writtenBytes < burstBytes;
    this.#writtenBytes = 0;
    this.#ranAtMs = this.#clock.now();
    // The rounds go on if a chore throws.
    this.#arm(urgentRoundMs);
    for (const chore of this.#chores) if (chore() === "urgent") isCalm = false;
    if (!isCalm || this.#chores.size === 0 || this.#calmMs === urgentRoundMs) return;
    // On the grid, a round shares its wake-up with a heartbeat.
    this.#arm(pauseUntilTick(this.#clock.now(), this.#calmMs));
    this.#isCalm = true;
  }

  #arm(delayMs: number): void {
    this.#disarm();
    this.#timer = this.#clock.setTimer(() => this.#run(), delayMs);
  }

  #disarm(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#isCalm = false;
  }
}
