/** Ends a caller's wait for a lock at its deadline or when its signal aborts, and chooses the error that describes the cause. */
import { QuorateError } from "#common/errors";
import { race } from "#common/waits";
import type { EnsembleName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import { checkOptions } from "../../../rpc/arguments.ts";
import { givenNames, ignoredByAll } from "../../../rpc/shared-options.ts";
import type { Locator } from "../../../rpc/discovery/locator.ts";
import type { CallOptions } from "../../../types/public-types.ts";

export interface WaitPorts {
  readonly clock: Clock;
  readonly locator: Pick<Locator, "leaderOf" | "explain" | "refusalSince">;
}

/** A shorter wait without a leader is reported as TIMEOUT and not as UNAVAILABLE, because the first reply may still be in flight. */
const minSilenceMs = 100;

export class Wait {
  /** The name of the lock or operation that the caller waits for, as error messages show it. */
  readonly name: string;
  /** The caller's latest claim, if it waits for a lock. */
  claim: { readonly state: string; readonly wasQueued: boolean } | null = null;
  readonly #ports: WaitPorts;
  readonly #ensemble: EnsembleName;
  readonly #signal: AbortSignal | undefined;
  readonly #startMs: number;
  readonly #deadlineMs: number;

  /** Without `timeoutMs`, only the signal ends the wait. */
  constructor(ports: WaitPorts, ensemble: EnsembleName, name: string, { timeoutMs, signal }: CallOptions) {
    this.name = name;
    this.#ports = ports;
    this.#ensemble = ensemble;
    this.#signal = signal;
    this.#startMs = ports.clock.now();
    this.#deadlineMs = this.#startMs + (timeoutMs ?? Infinity);
  }

  /** Whether the wait has a deadline, and that deadline is in the future. */
  get hasTimeLeft(): boolean {
    return this.#deadlineMs !== Infinity && this.#ports.clock.now() < this.#deadlineMs;
  }

  /** @throws QuorateError CANCELLED, TIMEOUT, UNAVAILABLE */
  throwIfOver(): void {
    if (this.#signal?.aborted === true) throw this.#cancelledError();
    if (this.#ports.clock.now() >= this.#deadlineMs) throw this.#timeoutError();
  }

  /** Settles like `work`, or rejects if the wait ends first. `work` is not cancelled. */
  until<T>(work: Promise<T>): Promise<T> {
    const { clock } = this.#ports;
    const timeoutMs = this.#deadlineMs === Infinity ? undefined : Math.max(0, this.#deadlineMs - clock.now());
    return race(work, { clock, timeoutMs, signal: this.#signal }, (first) => {
      throw first === "timer" ? this.#timeoutError() : this.#cancelledError();
    });
  }

  /** The error for a wait during which no leader has responded. */
  unavailable(cause?: unknown): QuorateError {
    const { locator } = this.#ports;
    const why = locator.refusalSince(this.#ensemble, this.#startMs) ?? locator.explain(this.#ensemble);
    return new QuorateError("UNAVAILABLE", `waiting for ${this.name} failed: ${why}`, { cause });
  }

  #cancelledError(): QuorateError {
    return new QuorateError("CANCELLED", `waiting for ${this.name} was cancelled`);
  }

  #timeoutError(): QuorateError {
    const { clock, locator } = this.#ports;
    if (this.claim?.state === "claiming" && this.claim.wasQueued)
      return new QuorateError("TIMEOUT", `${this.name} was not free in time`);
    if (locator.leaderOf(this.#ensemble) === undefined && clock.now() - this.#startMs >= minSilenceMs)
      return this.unavailable();
    const why = locator.refusalSince(this.#ensemble, this.#startMs) ?? "the leader did not answer in time";
    return new QuorateError("TIMEOUT", `waiting for ${this.name} failed: ${why}`);
  }
}

/**
 * Returns the options of a method that applications may also pass as a callback, such as `release`. If the argument is something else, such as an
 * event or a promise's result, it is ignored.
 * @throws QuorateError INVALID_ARGUMENT
 */
export function optionsIn(argument: unknown): CallOptions {
  const isPlain = Object.prototype.toString.call(argument) === "[object Object]";
  const names = isPlain ? givenNames(argument as object).filter((name) => !ignoredByAll.includes(name)) : [];
  if (names.length === 0 || !names.every((name) => name === "timeoutMs" || name === "signal")) return {};
  checkOptions(argument as CallOptions, 1);
  return argument as CallOptions;
}
