/** The production clock and random numbers. protocol/ports.ts specifies both ports. */
import { randomBytes, randomInt } from "node:crypto";
import { performance } from "node:perf_hooks";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import type { Clock, Random } from "#protocol/ports";

/** The longest delay that a timer of Node.js takes; a longer one would fire at once. */
const maxTimerMs = 2 ** 31 - 1;

interface SystemTimer {
  readonly callback: () => void;
  readonly dueMs: number;
  timeout: NodeJS.Timeout | null;
}

/** Jest's jsdom environment has no global `setImmediate`. */
type Timers = Pick<typeof globalThis, "setTimeout" | "clearTimeout"> & { readonly setImmediate?: typeof setImmediate };

/**
 * Returns a clock on real time. It looks up the functions of `timers` at each call.
 * @param onFire gets the lateness of each timer.
 */
export function createClock(timers: Timers, wall: () => number, onFire?: (lateMs: number) => void): Clock {
  const arm = (timer: SystemTimer, delayMs: number): void => {
    // Node.js would drop the fraction, and the timer would then often need a second wake-up.
    timer.timeout = timers.setTimeout(fire, Math.min(Math.max(Math.ceil(delayMs), 0), maxTimerMs), timer);
  };
  const fire = (timer: SystemTimer): void => {
    const leftMs = timer.dueMs - performance.now();
    // A Node.js timer can fire up to a millisecond early, and a very long delay takes several timers.
    if (leftMs >= 1) return arm(timer, leftMs);
    timer.timeout = null;
    onFire?.(-leftMs);
    return timer.callback();
  };
  return {
    now: () => performance.now(),
    wall,
    setTimer: (callback, delayMs) => {
      const timer: SystemTimer = { callback, dueMs: performance.now() + Math.max(delayMs, 0), timeout: null };
      arm(timer, delayMs);
      return timer;
    },
    clearTimer: (handle) => {
      const timer = handle as SystemTimer;
      if (timer.timeout !== null) timers.clearTimeout(timer.timeout);
      timer.timeout = null;
    },
    // setImmediate runs after the poll phase, so all frames that the sockets had ready share one turn and one disk write. A microtask would end the
    // turn after the first frame.
    defer: (callback) => void (timers.setImmediate ?? setImmediate)(callback),
  };
}

export const systemClock: Clock = createClock(globalThis, () => Date.now());

/** These timers do not keep the process alive. */
export const backgroundTimers = {
  setTimeout: (...args: Parameters<typeof setTimeout>) => setTimeout(...args).unref(),
  clearTimeout,
} as unknown as Timers;

export const systemRandom: Random = {
  // The largest bound of randomInt is 2 ** 48 - 1, and the port allows 2 ** 48.
  below: (bound) => (bound === 2 ** 48 ? randomBytes(6).readUIntBE(0, 6) : randomInt(bound)),
};

const alphabet = "0123456789abcdefghijklmnopqrstuvwxyz";

/** Returns a boot id or a client id: `prefix` and 16 random letters and digits (82 bits). */
export function makeId(prefix: string, random: Random): string {
  let id = prefix;
  for (let n = 0; n < 16; n += 1) id += alphabet[random.below(alphabet.length)] ?? "";
  return id;
}
