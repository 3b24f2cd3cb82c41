/**
 * Searches for a long sequence of events that gives one guard its other result, such as four players who join, pick a team, and get
 * ready. It is a best-first width search: it continues from the state in which the guard got furthest, and keeps only the states
 * that show something new, in the guard's comparisons or in the context.
 */
import { configurationOf } from "../engine/items.ts";
import type { Executor, Reached } from "./executor.ts";
import type { Action } from "./inferred-cases.ts";
import type { Comparison } from "./tracer.ts";
import { tryVariants } from "./variants.ts";

export interface Taken {
  readonly reached: Reached;
  readonly comparisons: readonly Comparison[];
}

/** What an approach needs of the search around it. */
export interface Surroundings {
  readonly executor: Executor;
  /** Takes a step and notes its coverage. Returns null if the step is impossible. */
  take(from: Reached, action: Action): Taken | null;
  /** Describes the parts of a state that affect the machine's behaviour, one string for each. */
  factsOf(reached: Reached): readonly string[];
  isOver(): boolean;
}

/** How far a guard got: the number of its sites that ran, and the distance of the operands of its last comparison. */
export interface Progress {
  readonly sites: number;
  readonly distance: number;
}

interface Candidate extends Progress {
  readonly reached: Reached;
  /** Whether the guard itself has shown something new. Such a state comes before one that is only new in its context. */
  readonly isTelling: boolean;
}

const variants = { limit: 40, isWide: true };
/** Larger counts of one comparison are not told apart, so that a list which only grows is given up. */
const maxCount = 8;
const maxDepth = 250;

export const byProgress = (a: Progress, b: Progress): number => b.sites - a.sites || a.distance - b.distance;

export function progressOf(own: readonly Comparison[]): Progress {
  const [left, right] = own.findLast(({ operator }) => operator !== "truthy")?.operands ?? [];
  const distance = typeof left === "number" && typeof right === "number" ? Math.abs(left - right) : 0;
  return { sites: new Set(own.map(({ site }) => site)).size, distance: distance || 0 };
}

/** Counts how often each site had each result. */
function tally(comparisons: readonly Comparison[]): string[] {
  const counts = new Map<string, number>();
  for (const { site, result } of comparisons) {
    const key = `${site} ${Boolean(result)}`;
    counts.set(key, Math.min((counts.get(key) ?? 0) + 1, maxCount));
  }
  return [...counts].map((entry) => entry.join(" "));
}

/**
 * @param id the transition whose guard is approached
 * @param evaluation a step that has evaluated the guard. Its action is repeated in other states, to see how far the guard gets there.
 * @param patience the number of steps without progress after which the approach gives up
 */
export function approach(search: Surroundings, id: string, evaluation: Reached, patience: number): void {
  const { executor } = search;
  const queue: Candidate[] = [];
  const seen = new Set<string>();
  let best: Progress = { sites: 0, distance: Infinity };
  let limit = executor.steps + patience;
  const ownOf = (taken: Taken | null): Comparison[] => taken?.comparisons.filter(({ owner }) => owner === id) ?? [];
  const probe = (from: Reached): Comparison[] =>
    executor.movesAt(from.world).some(({ key }) => key === evaluation.action.move.key)
      ? ownOf(search.take(from, evaluation.action))
      : [];
  const consider = (taken: Taken, before: Progress): void => {
    const { reached, comparisons } = taken;
    // An invariant, like the guard of an eventless transition, needs no event of its own.
    const own =
      (executor.chart.byId.get(id)?.event ?? "") === "" && ownOf(taken).length > 0 ? ownOf(taken) : probe(reached);
    const { sites, distance } = own.length > 0 ? progressOf(own) : before;
    const countNew = (facts: readonly string[]): number =>
      facts.map((fact) => `${sites} ${distance} ${fact}`).filter((fact) => seen.size < seen.add(fact).size).length;
    const isTelling = countNew(tally(own)) > 0;
    const place = configurationOf(reached.world);
    const others = [...search.factsOf(reached), ...tally(comparisons)].map((fact) => `${place} ${fact}`);
    if (countNew(others) === 0 && !isTelling) return;
    const candidate = { reached, sites, distance, isTelling };
    if (byProgress(candidate, best) < 0) [best, limit] = [candidate, executor.steps + patience];
    queue.push(candidate);
  };
  if (evaluation.parent !== null) consider({ reached: evaluation.parent, comparisons: [] }, best);
  while (executor.steps < limit && !search.isOver()) {
    const next = queue.sort((a, b) => byProgress(a, b) || Number(b.isTelling) - Number(a.isTelling)).shift();
    if (next === undefined) return;
    const from = next.reached;
    for (const move of from.depth < maxDepth ? executor.movesAt(from.world) : []) {
      const take = (one: Action["one"]): readonly Comparison[] => {
        const taken = search.isOver() ? null : search.take(from, { move, one });
        if (taken?.reached.error === null && executor.hasChanged(from.world, taken.reached.world))
          consider(taken, next);
        return taken?.comparisons ?? [];
      };
      tryVariants(executor, from, move, variants, take);
      for (const one of executor.cases.of(move.key).slice(1 + executor.cases.keyed(move.key).length)) take(one);
    }
  }
}
