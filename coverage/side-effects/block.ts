/**
 * Keeps a user's code from writing files, starting processes and reaching the network while it gets made-up payloads.
 * The block follows the code into its timers and promises. It prevents accidents only: a native addon passes it.
 */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";
import { replace } from "../frozen/source.ts";
import { sideEffects } from "./calls.ts";

/** Receives a blocked call's name and stack. It gets no arguments, because those may hold secrets. */
export type OnBlocked = (name: string, stack: string) => void;

interface Scope {
  readonly onBlocked: OnBlocked;
  readonly isLoading: () => boolean;
  /** Is asked when a blocked call must have a result. If it returns true, the call gets an inert one and does not throw. */
  readonly allowsInert?: () => boolean;
  /** Whether the scope is that of a second load, with inert results. */
  readonly isInert?: boolean;
}

const scopes = new AsyncLocalStorage<Scope | null>();
const current = (): Scope | null => scopes.getStore() ?? null;
let isInstalled = false;

/** Wraps the calls. They work as before outside a block. Only code that loads later can keep no original. */
export function wrapSideEffects(): void {
  if (isInstalled) return;
  isInstalled = true;
  for (const { owner, method, name, instead, applies } of sideEffects()) {
    replace(
      current,
      owner,
      method,
      ({ state, self, args, real }) => {
        const error = new Error(`${name} is blocked as a side effect (--allow-side-effects allows it)`);
        // Jest writes to its cache when the user's code requires a module.
        if (/@jest[\\/]transform/.test(error.stack ?? "")) return unblocked(real);
        state.onBlocked(name, error.stack ?? "");
        const ifAwaited = (fail: (cause: Error) => void): void => {
          // oxlint-disable-next-line no-restricted-globals -- a load that waits for nothing ends before any real timer
          if (state.isLoading()) setTimeout(() => state.isLoading() && fail(error));
        };
        return instead({ self, args, error, ifAwaited, allowsInert: state.allowsInert });
      },
      applies,
    );
  }
  // Node.js calls the listeners of the process outside the scope that has added them.
  for (const method of ["on", "addListener", "prependListener"])
    replace(
      current,
      process,
      method,
      ({ state, args: [event, listener], real }) =>
        // A logger would wait at the exit for its thread, which has never started.
        state.isInert === true
          ? process
          : real([event, Object.assign(AsyncResource.bind(listener as () => void), { listener })]),
      ([event]) => /^(exit|beforeExit|SIG\w+)$/.test(String(event)),
    );
  syncBuiltinESMExports();
}

/** Runs `work`, and all that it starts, without side effects. */
export function blocked<T>(work: () => T, onBlocked: OnBlocked = () => undefined): T {
  wrapSideEffects();
  return scopes.run({ onBlocked, isLoading: () => false }, work);
}

/** Runs Quorate's own work, such as writing a test file, inside a block. */
export function unblocked<T>(work: () => T): T {
  return current() === null ? work() : scopes.run(null, work);
}

/** Repeats work whose blocked calls were reported the first time. */
export function unreported<T>(work: () => T): T {
  return current() === null ? work() : blocked(work);
}

/** Also reports the blocked calls of `work` to `listener`. Outside a block, it only runs `work`. */
export function watchBlocked<T>(listener: OnBlocked, work: () => T): T {
  const outer = current();
  if (outer === null) return work();
  const onBlocked: OnBlocked = (name, stack) => {
    listener(name, stack);
    outer.onBlocked(name, stack);
  };
  return scopes.run({ ...outer, onBlocked }, work);
}

/**
 * Loads a module. A blocked call that it waits for fails, where in a step it would stay pending. If the load fails
 * after a blocked call has thrown, it is repeated with inert results for such calls, and `onInert` is told.
 */
export async function whileLoading<T>(load: () => Promise<T>, onInert?: () => void): Promise<T> {
  const outer = current();
  if (outer === null) return load();
  let isLoading = true;
  let wasRefused = false;
  const attempt = (isInert: boolean): Promise<T> => {
    const allowsInert = (): boolean => {
      wasRefused = true;
      return isInert && isLoading;
    };
    return scopes.run({ ...outer, isLoading: () => isLoading, allowsInert, isInert }, load);
  };
  try {
    return await attempt(false);
  } catch (error) {
    if (!wasRefused) throw error;
    // The first error names the blocked call, and the second may only follow from a made-up result.
    const result = await attempt(true).catch(() => Promise.reject(error as Error));
    onInert?.();
    return result;
  } finally {
    isLoading = false;
  }
}
