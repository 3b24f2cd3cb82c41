/**
 * A table of calls that wait for a reply, by request id. It settles each call once, and then removes the call's deadline and abort listener.
 * Its users decide where a request goes, whether it is sent again, and which error ends it.
 */
import { onAbort } from "#common/waits";
import type { Deadlines } from "./timeouts/deadlines.ts";

interface PendingCall<State, Result> {
  readonly state: State;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
  cancelDeadline?: () => void;
  removeAbortListener?: () => void;
}

/** `State` is what the table's user has to remember about a call. Methods that take an id do nothing if that call has ended. */
export class PendingCalls<State, Result> {
  readonly #calls = new Map<number, PendingCall<State, Result>>();
  readonly #onEnd: ((state: State) => void) | undefined;
  #lastId = 0;

  /** @param onEnd releases the resources of a call. It runs before the call's promise settles. */
  constructor(onEnd?: (state: State) => void) {
    this.#onEnd = onEnd;
  }

  get size(): number {
    return this.#calls.size;
  }

  /** The id of the call that started last. */
  get lastId(): number {
    return this.#lastId;
  }

  /** Registers a call, and passes its id to `send`. If `send` throws, the call rejects with that error. */
  start(state: State, send: (id: number) => void): Promise<Result> {
    return new Promise((resolve, reject) => {
      const id = (this.#lastId += 1);
      this.#calls.set(id, { state, resolve, reject });
      try {
        send(id);
      } catch (error) {
        this.reject(id, error);
      }
    });
  }

  get(id: number): State | undefined {
    return this.#calls.get(id)?.state;
  }

  /** Returns a copy, so calls may end during the iteration. */
  entries(): [id: number, state: State][] {
    return Array.from(this.#calls, ([id, { state }]) => [id, state]);
  }

  /** Calls `expire` at `atMs` if the call is still pending. Replaces the call's previous deadline. */
  setDeadline(id: number, deadlines: Deadlines, atMs: number, expire: () => void): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    call.cancelDeadline?.();
    const deadline = deadlines.set(atMs, expire);
    call.cancelDeadline = () => deadlines.cancel(deadline);
  }

  /** Rejects the call when `signal` aborts, or at once if it has aborted already. */
  rejectOnAbort(id: number, signal: AbortSignal | undefined, error: () => Error): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    if (signal?.aborted === true) this.reject(id, error());
    else call.removeAbortListener = onAbort(signal, () => this.reject(id, error()));
  }

  resolve(id: number, result: Result): void {
    this.#remove(id)?.resolve(result);
  }

  reject(id: number, error: unknown): void {
    this.#remove(id)?.reject(error);
  }

  /** Rejects the calls whose state matches, by default all of them. */
  rejectAll(error: Error, matches: (state: State) => boolean = () => true): void {
    for (const [id, state] of this.entries()) if (matches(state)) this.reject(id, error);
  }

  #remove(id: number): PendingCall<State, Result> | undefined {
    const call = this.#calls.get(id);
    if (call === undefined) return undefined;
    this.#calls.delete(id);
    call.cancelDeadline?.();
    call.removeAbortListener?.();
    this.#onEnd?.(call.state);
    return call;
  }
}
