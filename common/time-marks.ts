/**
 * The marks by which the tools for statecharts recognise the time functions of durable actors. The symbols are the same
 * in all copies of the package.
 */

/** Under this key, the actor system of a step has the time from which its delays count. */
export const stepTime = Symbol.for("quorate.stepTime");
export const dated = Symbol.for("quorate.at");
const clock = Symbol.for("quorate.clock");

/** Whether `at` has made this delay. */
export const isDated = (delay: unknown): boolean => typeof delay === "function" && Object.hasOwn(delay, dated);

/** Marks functions that are `Date.now` outside of a durable step. */
export function markClocks(...functions: readonly object[]): void {
  for (const one of functions) Object.defineProperty(one, clock, { value: true });
}

export const isClock = (run: unknown): boolean => typeof run === "function" && Object.hasOwn(run, clock);
