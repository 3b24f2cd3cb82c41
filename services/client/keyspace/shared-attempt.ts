/** One attempt for which many calls wait, each with its own timeout and signal. */
import { QuorateError } from "#common/errors";
import { race } from "#common/waits";
import type { Clock } from "#protocol/ports";
import { checkTimeout, invalid, maxTimeoutMs } from "../../rpc/arguments.ts";
import { isAbortSignal } from "#common/realms";
import type { CallOptions } from "../../types/public-types.ts";

export interface AttemptPorts {
  readonly clock: Clock;
  /** The client's default timeout. */
  readonly timeoutMs: number;
}

export interface Attempt<T> {
  /** Names the attempt in messages. */
  readonly what: string;
  /** It gets no time limit, and its signal aborts when no call waits any more. */
  run(options: CallOptions): Promise<T>;
  /** Says why the attempt has not ended yet. */
  explain(): string;
}

/** Runs at most one attempt for each name at a time. */
export class SharedAttempts<T> {
  readonly #ports: AttemptPorts;
  readonly #running = new Map<
    string,
    { readonly result: Promise<T>; readonly stop: AbortController; waiters: number }
  >();

  constructor(ports: AttemptPorts) {
    this.#ports = ports;
  }

  /**
   * Joins the running attempt of this name, or starts `attempt`. Calls go on in the order in which they have joined.
   * @throws QuorateError UNAVAILABLE at the timeout, CANCELLED, and the errors of the attempt.
   */
  async join(name: string, attempt: Attempt<T>, options: CallOptions | undefined): Promise<T> {
    const { clock } = this.#ports;
    const { timeoutMs = this.#ports.timeoutMs, signal } = options ?? {};
    checkTimeout(timeoutMs);
    if (signal !== undefined && !isAbortSignal(signal)) throw invalid("the option signal must be an AbortSignal");
    let running = this.#running.get(name);
    if (running === undefined) {
      const stop = new AbortController();
      running = { result: attempt.run({ timeoutMs: maxTimeoutMs, signal: stop.signal }), stop, waiters: 0 };
      this.#running.set(name, running);
    }
    running.waiters += 1;
    try {
      return await race(running.result, { clock, timeoutMs, signal }, (first) => {
        const code = first === "timer" ? "UNAVAILABLE" : "CANCELLED";
        const why = first === "timer" ? attempt.explain() : "the call was cancelled";
        throw new QuorateError(code, `${attempt.what}: ${why}. Nothing was done`);
      });
    } finally {
      running.waiters -= 1;
      if (running.waiters === 0) {
        this.#running.delete(name);
        running.stop.abort();
      }
    }
  }
}
