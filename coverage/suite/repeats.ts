/** Finds the steps that a test only repeats, such as the ticks of a countdown, so that a file spells them out once. */
import type { PlanStep, PlanTest } from "../plan/plan.ts";

interface Run {
  readonly at: number;
  /** The number of steps that repeat together. */
  readonly period: number;
  readonly count: number;
}

const minCount = 4;
const maxPeriod = 6;

/** Splits a list into runs. An element that does not repeat, or is null, is a run of its own. */
function runsOf(list: readonly (string | null)[]): Run[] {
  const runs: Run[] = [];
  for (let at = 0; at < list.length;) {
    let best: Run = { at, period: 1, count: 1 };
    for (let period = 1; period <= maxPeriod; period += 1) {
      let end = at + period;
      while (typeof list[end] === "string" && list[end] === list[end - period]) end += 1;
      const count = Math.floor((end - at) / period);
      if (count >= minCount && count * period > best.count * best.period) best = { at, period, count };
    }
    runs.push(best);
    at += best.count * best.period;
  }
  return runs;
}

/** Replaces the runs among the arguments of `TestChart.after` by calls of `times`. */
export function withTimes(codes: readonly string[]): string[] {
  return runsOf(codes).map(({ at, period, count }) => {
    const steps = codes.slice(at, at + period).join(", ");
    return count === 1 ? steps : `...times(${count}, ${steps})`;
  });
}

/** Returns the steps that need no assertion: they repeat, cover nothing new in their test, and are not its last. */
export function repeatedSteps({ steps }: PlanTest): PlanStep[] {
  const covered = new Set<string>();
  const labels = steps.slice(0, -1).map(({ label, covers = [] }) => {
    const { size } = covered;
    for (const id of covers) covered.add(id);
    return covered.size === size ? label : null;
  });
  return runsOf(labels).flatMap(({ at, period, count }) => (count === 1 ? [] : steps.slice(at, at + period * count)));
}
