/**
 * Waits for the first of a promise, a timer and a signal. The library listens to signals only through this module, which
 * needs no more of one than polyfills and the jsdom of Jest 29 have: `aborted`, and adding and removing a listener.
 */

/** The part of the port `Clock` that a wait needs. */
export interface Timers {
  setTimer(callback: () => void, delayMs: number): unknown;
  clearTimer(handle: unknown): void;
}

export interface WaitLimits {
  readonly clock: Timers;
  /** Without it, the wait sets no timer. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Settles like `work`, unless the timer or the signal comes first. Then `otherwise` is told which, and returns or
 * throws the result. It runs at that moment, so its error can describe the state in which the wait ended.
 *
 * A signal that has aborted already beats work that has settled already. The work is never cancelled.
 */
export function race<T, U>(
  work: PromiseLike<T> | undefined,
  { clock, timeoutMs, signal }: WaitLimits,
  otherwise: (first: "timer" | "signal") => U,
): Promise<T | U> {
  return new Promise((resolve, reject) => {
    let hasEnded = false;
    const end = (settle: () => void): void => {
      if (hasEnded) return;
      hasEnded = true;
      if (timeoutMs !== undefined) clock.clearTimer(timer);
      forgetSignal();
      try {
        settle();
      } catch (error) {
        reject(error as Error);
      }
    };
    const giveUp = (first: "timer" | "signal"): void => end(() => resolve(otherwise(first)));
    const timer = timeoutMs === undefined ? undefined : clock.setTimer(() => giveUp("timer"), timeoutMs);
    const forgetSignal = onAbort(signal, () => giveUp("signal"));
    if (work === undefined) return;
    Promise.resolve(work).then(
      (value) => end(() => resolve(value)),
      (error: Error) => end(() => reject(error)),
    );
  });
}

/** Waits for `ms`, or until `signal` aborts or `early` resolves. `early` must not reject. */
export function pause<T = void>(
  clock: Timers,
  ms: number,
  signal?: AbortSignal,
  early?: Promise<T>,
): Promise<T | void> {
  if (signal?.aborted === true) return Promise.resolve();
  return race(early, { clock, timeoutMs: ms, signal }, () => undefined);
}

/** Calls that share a signal also share one listener, because Node.js warns about more than ten listeners. */
const listeners = new WeakMap<AbortSignal, SharedListener>();

interface SharedListener {
  readonly callbacks: Set<() => void>;
  readonly fire: () => void;
}

/**
 * Calls `callback` once when the signal aborts, or in a microtask if it has aborted already.
 * @returns a function that unregisters the callback.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return () => undefined;
  if (signal.aborted) {
    void Promise.resolve().then(callback);
    return () => undefined;
  }
  const { callbacks, fire } = listeners.get(signal) ?? newListener(signal);
  if (callbacks.size === 0) signal.addEventListener("abort", fire);
  callbacks.add(callback);
  return () => {
    // Node.js never collects a signal of `AbortSignal.any` while it has a listener.
    if (callbacks.delete(callback) && callbacks.size === 0) signal.removeEventListener("abort", fire);
  };
}

/** Each signal gets a function of its own, because a polyfill may neither pass itself as `this` nor know `once`. */
function newListener(signal: AbortSignal): SharedListener {
  const callbacks = new Set<() => void>();
  const fire = (): void => {
    listeners.delete(signal);
    signal.removeEventListener("abort", fire);
    for (const callback of [...callbacks]) callback();
  };
  const listener = { callbacks, fire };
  listeners.set(signal, listener);
  return listener;
}

/** Throws the reason of a signal that has aborted. */
export function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw signal.reason as Error;
}

/**
 * Aborts `controller` with the reason of the first of `signals` that aborts, and at once if one has already.
 * @returns a function that ends the forwarding.
 */
export function forwardAbort(signals: readonly (AbortSignal | undefined)[], controller: AbortController): () => void {
  const aborted = signals.find((signal) => signal?.aborted);
  if (aborted !== undefined) controller.abort(aborted.reason);
  const ends = signals.map((signal) => onAbort(signal, () => controller.abort(signal?.reason)));
  return () => ends.forEach((end) => end());
}
