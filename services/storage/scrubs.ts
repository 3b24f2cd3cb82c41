/** Repeats the scrub of an open store, because data that nobody reads can rot at any time. */
import type { Clock, TimerHandle } from "#protocol/ports";

/** The time from the end of a scrub to the next one, and from a failure to the next try. */
export const scrubIntervalMs = 86_400_000;
export const scrubRetryMs = 600_000;

export interface ScrubPorts {
  readonly clock: Clock;
  scrub(): Promise<void>;
  failed(error: unknown): void;
}

export class Scrubs {
  readonly #ports: ScrubPorts;
  #completedAtMs: number;
  #timer: TimerHandle;
  #isStopped = false;

  constructor(ports: ScrubPorts, delayMs: number) {
    this.#ports = ports;
    this.#completedAtMs = ports.clock.now();
    this.#timer = ports.clock.setTimer(() => void this.#run(), delayMs);
  }

  /** The time since the last complete scrub, or else since the store was opened. */
  get ageMs(): number {
    return this.#ports.clock.now() - this.#completedAtMs;
  }

  stop(): void {
    this.#isStopped = true;
    this.#ports.clock.clearTimer(this.#timer);
  }

  async #run(): Promise<void> {
    const { clock, scrub, failed } = this.#ports;
    let pauseMs = scrubIntervalMs;
    try {
      await scrub();
      this.#completedAtMs = clock.now();
    } catch (error) {
      pauseMs = scrubRetryMs;
      if (!this.#isStopped) failed(error);
    }
    if (!this.#isStopped) this.#timer = clock.setTimer(() => void this.#run(), pauseMs);
  }
}
