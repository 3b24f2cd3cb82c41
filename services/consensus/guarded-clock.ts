/** Confines exceptions in timers and deferred callbacks to the peer that has scheduled them. */
import type { Clock } from "#protocol/ports";

/** Wraps a clock so that each of its callbacks runs through `guard`. */
export function guardedClock(clock: Clock, guard: (run: () => void) => void): Clock {
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    setTimer: (callback, delayMs) => clock.setTimer(() => guard(callback), delayMs),
    clearTimer: (handle) => clock.clearTimer(handle),
    defer: (callback) => clock.defer(() => guard(callback)),
  };
}
