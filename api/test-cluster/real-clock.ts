/** The time source of test clusters. It stays real, even while the test framework replaces the global timers and `Date`. */
import { pbkdf2 } from "node:crypto";
import { performance } from "node:perf_hooks";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { QuorateError } from "#common/errors";
import type { Clock } from "#protocol/ports";
import { createClock } from "../wiring/system-ports.ts";

/** The functions are copied when this module loads, because `node:test` and Sinon also replace the exports of `node:timers`. */
const timers = { setTimeout, clearTimeout, setImmediate };

export const realClock: Clock = createClock(timers, () => Math.floor(performance.timeOrigin + performance.now()));

const probeMs = 2;
/** A turn takes at least some microseconds, so this many take far longer than `probeMs`. A slow machine needs fewer turns, not more. */
const maxProbeTurns = 20_000;

/**
 * Checks that the clock runs, because a cluster on fake timers would never elect a leader. No timer can bound this wait, so it counts turns of the
 * event loop. A call into the thread pool takes a turn, and no test framework replaces it.
 * @throws QuorateError CONFIG
 */
export async function checkRealTimers(): Promise<void> {
  let hasFired = false;
  const timer = realClock.setTimer(() => realClock.defer(() => (hasFired = true)), probeMs);
  for (let turn = 0; turn < maxProbeTurns; turn += 1) {
    // Deno answers `randomBytes` without a turn, but every runtime derives a key in its thread pool.
    await new Promise((resolve) => pbkdf2("", "", 1, 1, "sha256", resolve));
    if (hasFired) return;
  }
  realClock.clearTimer(timer);
  throw new QuorateError(
    "CONFIG",
    "fake timers have stopped the test cluster's clock: import quorate/testing before you enable them, and under Bun use real timers",
  );
}
