/** The deadlines of a call that sends several requests, and may wait for an event between them. */
import { requestError } from "#common/errors";
import { pause } from "#common/waits";
import type { Clock } from "#protocol/ports";
import type { CallOptions } from "../../types/public-types.ts";
import { isRetryable } from "../call-errors.ts";

export interface LongCallOptions extends CallOptions {
  /** How long the call may wait for its event. `timeoutMs` counts from the end of this time. */
  readonly waitMs?: number;
  /** Called whenever the call begins to wait. */
  readonly onPause?: () => void;
}

/** A client sends a read again only after a third of its timeout, so with a long one a dead leader would hold up the call. */
const maxRequestMs = 3000;
const retryPauseMs = 50;

export class LongCall {
  readonly startMs: number;
  readonly #clock: Clock;
  readonly #signal: AbortSignal | undefined;
  readonly #waitEndMs: number;
  readonly #deadlineMs: number;
  readonly #onPause: (() => void) | undefined;
  #endPause: () => void = () => undefined;

  constructor(ports: { readonly clock: Clock; readonly timeoutMs: number }, options: LongCallOptions) {
    this.#clock = ports.clock;
    this.#signal = options.signal;
    this.#onPause = options.onPause;
    this.startMs = ports.clock.now();
    this.#waitEndMs = this.startMs + (options.waitMs ?? 0);
    this.#deadlineMs = this.#waitEndMs + (options.timeoutMs ?? ports.timeoutMs);
  }

  /** The rest of `waitMs`. It is 0 once the signal has aborted. */
  get waitLeftMs(): number {
    return this.#signal?.aborted === true ? 0 : Math.max(0, this.#waitEndMs - this.#clock.now());
  }

  /** The time until the deadline. */
  get leftMs(): number {
    return Math.max(0, this.#deadlineMs - this.#clock.now());
  }

  /** Sends a request that is safe to repeat, and repeats it after transient errors until the deadline. */
  async request<T>(send: (options: CallOptions) => Promise<T>): Promise<T> {
    const signal = this.#signal;
    for (;;) {
      const { leftMs } = this;
      if (leftMs <= 0)
        throw requestError("TIMEOUT", "the call did not end in time: ask again, or allow more timeoutMs");
      try {
        return await send({ timeoutMs: Math.min(leftMs, maxRequestMs), ...(signal && { signal }) });
      } catch (error) {
        if (!isRetryable(error) || this.leftMs <= 2 * retryPauseMs) throw error;
      }
      await this.pause(retryPauseMs);
    }
  }

  /** Waits for `ms`, or until `wake` is called or the signal aborts. */
  pause(ms: number): Promise<void> {
    this.#onPause?.();
    return pause(this.#clock, ms, this.#signal, new Promise<void>((wake) => (this.#endPause = wake)));
  }

  wake(): void {
    this.#endPause();
  }
}
