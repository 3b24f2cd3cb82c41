/** Warms a load up until its rate has stopped rising, as it does while V8 compiles the code and caches fill. */

/** A rate counts as level if it has risen by no more than this factor. */
const tolerance = 1.05;

export interface WarmUp {
  /** The rate of each period, in order. */
  readonly rates: readonly number[];
  /** Is false if the rate was still rising when the time was up. */
  readonly isLevel: boolean;
}

/** Compares the last two periods with the two before them, so that one slow period does not pass for a plateau. */
function isLevel(rates: readonly number[]): boolean {
  if (rates.length < 4) return false;
  const earlier = Math.max(...rates.slice(-4, -2));
  return earlier > 0 && Math.max(...rates.slice(-2)) <= tolerance * earlier;
}

/** Repeats `period`, which runs the load for a while and returns its rate. No period begins after `maxMs`. */
export async function untilLevel(
  period: () => Promise<number>,
  maxMs: number,
  nowMs: () => number = () => performance.now(),
): Promise<WarmUp> {
  const endMs = nowMs() + maxMs;
  const rates: number[] = [];
  do rates.push(await period());
  while (!isLevel(rates) && nowMs() < endMs);
  return { rates, isLevel: isLevel(rates) };
}
