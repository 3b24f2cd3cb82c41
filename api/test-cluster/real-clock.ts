/** The time source of test clusters. It stays real, even while the test framework replaces the global timers and `Date`. */
import { performance } from "node:perf_hooks";
import process from "node:process";
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from "node:timers";
import { QuorateError } from "#machines/protocol/errors";
import type { Clock } from "#machines/protocol/ports";
import { createClock } from "../wiring/system-ports.ts";

/** The functions are copied when this module loads, because `node:test` and Sinon also replace the exports of `node:timers`. */
const timers = { setTimeout, clearTimeout, setImmediate, clearImmediate };

export const realClock: Clock = createClock(timers, () => Math.floor(performance.timeOrigin + performance.now()));

/**
 * Checks that the copied timer functions are real, because a cluster on fake timers would never elect a leader. It detects fake timers by the fact
 * that they do not appear among the active resources of the process.
 * @throws QuorateError CONFIG
 */
export function checkRealTimers(): void {
  const before = process.getActiveResourcesInfo().length;
  const timeout = timers.setTimeout(() => undefined, 1);
  const immediate = timers.setImmediate(() => undefined);
  const added = process.getActiveResourcesInfo().length - before;
  timers.clearTimeout(timeout);
  timers.clearImmediate(immediate);
  if (added >= 2) return;
  throw new QuorateError(
    "CONFIG",
    "fake timers had replaced node:timers when quorate/testing was loaded: import it before you enable them",
  );
}
