/** Periodic work runs at multiples of its period, so that it shares wake-ups and frames with other such work. */

/** A timer that fires early would cause a second tick at once, if no pause had to last this share of the period. */
const minShare = 1 / 4;

/** Returns the milliseconds from `nowMs` to the next multiple of `tickMs` that is a quarter of a period away or more. */
export function pauseUntilTick(nowMs: number, tickMs: number): number {
  const left = tickMs - (nowMs % tickMs);
  return left < tickMs * minShare ? left + tickMs : left;
}
