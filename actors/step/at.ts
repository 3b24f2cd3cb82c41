/** Makes delays from points in time. The symbols are the same in all copies of the package. */
import { dated, stepTime } from "#common/time-marks";
import type { Clock } from "#protocol/ports";
import { formatArgument } from "#services/rpc/arguments";

export { isDated, stepTime } from "#common/time-marks";

/** Under this key, the actor system of a step has the list of the dates that the step has computed. */
export const computedDates = Symbol.for("quorate.computedDates");

/** One call of a delay that `at` has made. */
export interface ComputedDate {
  readonly delay: unknown;
  readonly context: unknown;
  readonly event: unknown;
  readonly delayMs: number;
}

interface DelayArgs extends Pick<ComputedDate, "context" | "event"> {
  readonly system?: { readonly [stepTime]?: number; readonly [computedDates]?: ComputedDate[] };
}

export function dateText(time: number): string {
  return new Date(time).toJSON() ?? String(time);
}

/** Implements `at`. The clock and `onPlainDelay` are used only outside of a durable actor. */
export function delayUntil<Args>(
  time: (args: Args & { now: number }) => Date | number,
  clock: Pick<Clock, "wall">,
  onPlainDelay?: (ms: number) => void,
): (args: Args) => number {
  const delay = (args: Args): number => {
    const { system, context, event } = Object(args) as DelayArgs;
    const now = system?.[stepTime] ?? clock.wall();
    const result: unknown = time({ ...args, now });
    const ms = Object.prototype.toString.call(result) === "[object Date]" ? Number(result) : result;
    if (typeof ms !== "number" || Number.isNaN(ms)) {
      const what = typeof ms === "number" ? "an invalid date" : formatArgument(result);
      throw new RangeError(`the function of at() must return a Date or milliseconds since 1970, not ${what}`);
    }
    system?.[computedDates]?.push({ delay, context, event, delayMs: ms - now });
    // Node.js warns of a negative timeout, while a durable actor orders an added timer by its past time.
    if (system?.[stepTime] !== undefined) return ms - now;
    onPlainDelay?.(ms - now);
    return Math.max(0, ms - now);
  };
  return Object.assign(delay, { [dated]: true });
}
