/** A timeout must grow with a queue that forms while it runs, so its extension is read when it is about to expire. */
import type { Clock, TimerHandle } from "#protocol/ports";

const recheckMs = 100;

interface PatientTimer {
  handle: TimerHandle;
}

/**
 * Wraps a clock so that a timer of `delayMs` fires only when `extensionMs(delayMs)` has passed too, to the nearest 100 ms.
 * @param extended is called when a timer would have fired without its extension, and after each further `delayMs`.
 */
export function patientClock(clock: Clock, extensionMs: (delayMs: number) => number, extended?: () => void): Clock {
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    defer: (callback) => clock.defer(callback),
    clearTimer: (timer) => clock.clearTimer((timer as PatientTimer).handle),
    setTimer: (callback, delayMs): PatientTimer => {
      let waitedMs = 0;
      const expire = (): void => {
        if (waitedMs + recheckMs / 2 >= extensionMs(delayMs)) return callback();
        if (waitedMs % delayMs < recheckMs) extended?.();
        waitedMs += recheckMs;
        timer.handle = clock.setTimer(expire, recheckMs);
      };
      const timer: PatientTimer = { handle: clock.setTimer(expire, delayMs) };
      return timer;
    },
  };
}
