/**
 * Tells the functions that Quorate and XState hand to a machine from the user's, whose conditions alone are counted.
 */
import { isClock } from "#common/time-marks";
import { hasText } from "./values.ts";

const marked = new WeakSet<object>();

/** Marks one of Quorate's functions that the user's code can call, and returns it. */
export function ownCode<Run extends object>(run: Run): Run {
  marked.add(run);
  return run;
}

export function isUsersCode(run: (...args: unknown[]) => unknown): boolean {
  if (marked.has(run) || hasText(run) || isClock(run)) return false;
  // These are the texts of `assertEvent` and of the creators of actions, in any copy of XState.
  return !/Expected event \$\{|\.type = ['"]xs\w+\.\w+['"]/.test(Function.prototype.toString.call(run));
}
