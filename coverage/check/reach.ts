/** Says how much of a chart a search has reached, and what stood in its way. */
import type { Chart } from "../engine/chart.ts";
import { describeTransition } from "../engine/transition-names.ts";
import { Proofs } from "../engine/proofs.ts";

export interface Reach {
  /** The number of the chart's states that were active in some step. */
  readonly reached: number;
  /** The number of the chart's states, without its root and its history states. */
  readonly total: number;
  /** The transitions from a reached state to another that was not. The one with most states behind it comes first. */
  readonly obstacles: readonly string[];
}

/** @param passed the ids of the transitions whose guard has passed */
export function reachOf(chart: Chart, visited: ReadonlySet<string>, passed: ReadonlySet<string>): Reach {
  const states = chart.states.filter(({ type }) => type !== "history");
  const missed = states.filter(({ path }) => !visited.has(path));
  const obstacles = chart.transitions
    .filter(
      ({ source, targets }) =>
        (source === "" || visited.has(source)) && missed.some(({ path }) => targets.includes(path)),
    )
    .map((one) => {
      const proofs = new Proofs(
        chart,
        one.definition.target?.flatMap((node) => [node, ...node.initial.target]),
      );
      const earlier = chart.transitions.findLast(
        ({ id, source, event, index }) =>
          source === one.source && event === one.event && index < one.index && passed.has(id),
      );
      const name = describeTransition(chart, one);
      const text =
        one.guarded && !passed.has(one.id)
          ? `the guard of ${name} never passed`
          : `no step completed ${name}${earlier ? `, which comes after ${describeTransition(chart, earlier)}` : ""}`;
      return { text, behind: missed.filter(({ node }) => proofs.neverEntered(node) === undefined).length };
    })
    .sort((a, b) => b.behind - a.behind);
  return { reached: states.length - missed.length, total: states.length, obstacles: obstacles.map(({ text }) => text) };
}
