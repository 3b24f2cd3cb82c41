/**
 * The clock and the random numbers of production. machines/protocol/ports.ts says what each port promises.
 */
import { randomBytes, randomInt } from "node:crypto";
import { performance } from "node:perf_hooks";
import type { Clock, Random } from "#machines/protocol/ports";

/** The longest delay that a timer of Node.js takes; a longer one would fire at once. */
const maxTimerMs = 2 ** 31 - 1;

interface SystemTimer {
  readonly callback: () => void;
  readonly dueMs: number;
  timeout: NodeJS.Timeout | null;
}

function arm(timer: SystemTimer, delayMs: number): void {
  timer.timeout = setTimeout(fire, Math.min(Math.max(delayMs, 0), maxTimerMs), timer);
}

function fire(timer: SystemTimer): void {
  const leftMs = timer.dueMs - performance.now();
  // Node.js counts whole milliseconds, and may be one early.
  if (leftMs >= 1) return arm(timer, leftMs);
  timer.timeout = null;
  return timer.callback();
}

export const systemClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  setTimer: (callback, delayMs) => {
    const timer: SystemTimer = { callback, dueMs: performance.now() + delayMs, timeout: null };
    arm(timer, delayMs);
    return timer;
  },
  clearTimer: (handle) => {
    const timer = handle as SystemTimer;
    if (timer.timeout !== null) clearTimeout(timer.timeout);
    timer.timeout = null;
  },
  // After the poll phase, so everything that the sockets had ready (and the microtasks of it) belongs to one turn and one
  // disk write; a microtask would end the turn after the first frame.
  defer: (callback) => void setImmediate(callback),
};

export const systemRandom: Random = {
  // randomInt stops one short of the port's largest bound.
  below: (bound) => (bound === 2 ** 48 ? randomBytes(6).readUIntBE(0, 6) : randomInt(bound)),
};

const alphabet = "0123456789abcdefghijklmnopqrstuvwxyz";

/** `prefix` and 16 random letters and digits (82 bits): the name of a boot or of a client. */
export function makeId(prefix: string, random: Random): string {
  let id = prefix;
  for (let n = 0; n < 16; n += 1) id += alphabet[random.below(alphabet.length)] ?? "";
  return id;
}
