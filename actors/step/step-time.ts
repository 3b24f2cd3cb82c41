/** Tells the user's code the time of the step that runs it. A step is synchronous, so one variable suffices. */

/** The variable is global, because a machine and its worker may load different copies of this module. */
const key = Symbol.for("quorate.runningStep");
const running = ((globalThis as { [key]?: { time: number | undefined } })[key] ??= { time: undefined });

/** Returns undefined outside of a step. The time is whole, like that of a `Date` in the history. */
export function runningStepTime(): number | undefined {
  return running.time;
}

export function withStepTime<T>(time: number, work: () => T): T {
  const outer = running.time;
  running.time = Math.trunc(time);
  try {
    return work();
  } finally {
    running.time = outer;
  }
}
