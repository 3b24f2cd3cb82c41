/** Races attempts to connect with staggered starts, as in "Happy Eyeballs" (RFC 8305). A silent address delays the others only briefly. */
import { onAbort } from "#common/waits";
import type { Clock, TimerHandle } from "#protocol/ports";

/** How long an attempt runs alone before the next one starts. */
const headStartMs = 250;

/** Its signal aborts only while it runs. */
export type Attempt<T> = (signal: AbortSignal) => Promise<T>;

export interface RaceOptions<T> {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Releases the result of an attempt that has succeeded too late. */
  discard(result: T): void;
  /** Returns the pause before a failed attempt is repeated. Without it, each attempt runs once. */
  readonly retryMs?: ((error: unknown) => number) | undefined;
}

/** Resolves with the first result, and aborts the other attempts. Rejects with an AggregateError if all fail, or if the signal aborts. */
export function staggeredRace<T>(attempts: readonly Attempt<T>[], options: RaceOptions<T>): Promise<T> {
  const { clock, signal, discard, retryMs } = options;
  return new Promise((resolve, reject) => {
    const waiting = [...attempts];
    const running = new Set<AbortController>();
    const timers = new Map<Attempt<T> | "next", TimerHandle>();
    const errors: unknown[] = [];
    let isOver = false;
    let forgetSignal: (() => void) | undefined = undefined;
    const end = (): void => {
      isOver = true;
      forgetSignal?.();
      for (const timer of timers.values()) clock.clearTimer(timer);
      for (const controller of running) controller.abort();
    };
    const fail = (): void => {
      end();
      reject(new AggregateError(signal.aborted ? [signal.reason] : errors));
    };
    const run = async (attempt: Attempt<T>): Promise<void> => {
      const controller = new AbortController();
      running.add(controller);
      try {
        const result = await attempt(controller.signal).finally(() => running.delete(controller));
        if (isOver) return discard(result);
        end();
        resolve(result);
      } catch (error) {
        if (isOver) return;
        if (retryMs !== undefined)
          timers.set(
            attempt,
            clock.setTimer(() => void run(attempt), retryMs(error)),
          );
        else if (errors.push(error) === attempts.length) return fail();
        startNext();
      }
    };
    const startNext = (): void => {
      const timer = timers.get("next");
      if (timer !== undefined) clock.clearTimer(timer);
      const attempt = waiting.shift();
      if (attempt === undefined) return;
      timers.set("next", clock.setTimer(startNext, headStartMs));
      void run(attempt);
    };
    if (signal.aborted || attempts.length === 0) return fail();
    forgetSignal = onAbort(signal, fail);
    startNext();
  });
}
