/** Tells the user's code the times of the step that runs it. A step is synchronous, so one variable suffices. */

interface Running {
  time: number | undefined;
  causedAt?: number | undefined;
}

/** The variable is global, because a machine and its worker may load different copies of this module. */
const key = Symbol.for("quorate.runningStep");
const running: Running = ((globalThis as { [key]?: Running })[key] ??= { time: undefined });

/** Returns undefined outside of a step. The time is whole, like that of a `Date` in the history. */
export function runningStepTime(): number | undefined {
  return running.time;
}

/** Returns the time of the step's cause, or undefined outside of a step. */
export function runningEventTime(): number | undefined {
  return running.causedAt;
}

export function withStepTime<T>(time: number, work: () => T, causedAt = time): T {
  const { time: outerTime, causedAt: outerCause } = running;
  running.time = Math.trunc(time);
  running.causedAt = Math.trunc(causedAt);
  try {
    return work();
  } finally {
    running.time = outerTime;
    running.causedAt = outerCause;
  }
}
