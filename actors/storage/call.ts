/** The deadline and the signal of one call, which may take several requests. */
import { QuorateError } from "#common/errors";
import { race } from "#common/waits";
import type { Clock } from "#protocol/ports";
import type { CallOptions } from "#services/types/public-types";

/** Without `timeoutMs`, each request has the client's timeout, and the call as a whole has this one. */
const defaultTimeoutMs = 60_000;

/**
 * The timeout of a worker's calls, which it repeats. A client sends a read again only after a third of its timeout, so
 * with a long one a dead leader would hold up the jobs.
 */
export const workerTimeoutMs = 6000;

export class Call {
  readonly signal: AbortSignal | undefined;
  readonly hasTimeout: boolean;
  /** The span of the call, which the jobs of its commits remember. */
  trace: string | undefined;
  /** Names the input before which the call has last done the older jobs of a family. */
  heardFor: string | undefined;
  /** The call does not queue for an actor. See `outOfTurn`. */
  isOutOfTurn = false;
  readonly #clock: Clock;
  #deadline: number;

  constructor(clock: Clock, options?: CallOptions) {
    this.#clock = clock;
    this.signal = options?.signal;
    this.hasTimeout = options?.timeoutMs !== undefined;
    this.#deadline = clock.now() + (options?.timeoutMs ?? defaultTimeoutMs);
  }

  /**
   * Returns a call with the same deadline and signal, for the changes of relatives that this one needs while it has the
   * turn of its own actor. If those changes queued too, two calls could wait for each other.
   */
  outOfTurn(): Call {
    const call = new Call(this.#clock, this.next());
    call.#deadline = this.#deadline;
    call.isOutOfTurn = true;
    return call;
  }

  get leftMs(): number {
    return this.#deadline - this.#clock.now();
  }

  /**
   * Returns the options of the next request.
   * @throws QuorateError TIMEOUT if no time is left for it.
   */
  next(): CallOptions {
    const { leftMs, signal } = this;
    if (leftMs <= 0) throw notInTime();
    return { ...(this.hasTimeout && { timeoutMs: leftMs }), ...(signal !== undefined && { signal }) };
  }

  /**
   * Waits for `promise`, which does not reject.
   * @throws QuorateError TIMEOUT, CANCELLED.
   */
  async wait(promise: Promise<unknown>): Promise<void> {
    const { signal } = this;
    let isInTime = true;
    await race(promise, { clock: this.#clock, timeoutMs: this.leftMs, signal }, () => (isInTime = false));
    if (signal?.aborted === true) throw new QuorateError("CANCELLED", "the call was cancelled before it was sent");
    if (!isInTime) throw notInTime();
  }
}

function notInTime(): QuorateError {
  return new QuorateError("TIMEOUT", "the call has waited for other steps of its actor until its timeout: not applied");
}
