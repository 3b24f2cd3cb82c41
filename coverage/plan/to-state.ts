/** Plans the shortest path to a state. */
import type { AnyMachineSnapshot } from "xstate";
import { QuorateError } from "#common/errors";
import { activePaths } from "../engine/chart.ts";
import { usualCriteria } from "../engine/criteria.ts";
import type { AnyModel } from "../engine/model.ts";
import { quoted } from "../engine/values.ts";
import { coverageOf } from "./cover.ts";
import { Graph } from "./explore.ts";
import { checkStates, type ToState } from "./named-states.ts";
import type { KeptTest } from "../engine/inputs.ts";
import { reachableItems, type SearchedPlan, type SearchOptions, Walk } from "./plan.ts";

/** Lists the shortest explored way to each abstract state that passes `isGoal`, the shortest first. */
function* waysTo({ starts, nodes }: Graph, isGoal: Exclude<ToState, string>): Generator<KeptTest> {
  const ways = new Map(starts.map(({ name, node }) => [node.key, { start: name, labels: [] as string[] }]));
  // A Map iterator also visits the entries that are added during the loop, which makes this a breadth-first search.
  for (const [key, way] of ways) {
    const node = nodes.get(key);
    if (node !== undefined && isGoal(node.world.snapshot)) yield way;
    for (const { input, toKey } of node?.edges ?? [])
      if (!ways.has(toKey)) ways.set(toKey, { ...way, labels: [...way.labels, input.label] });
  }
}

/** @throws QuorateError INVALID_ARGUMENT if the state does not exist, or no path to it is found */
export function planPathTo(model: AnyModel, to: ToState, options: SearchOptions): SearchedPlan {
  if (typeof to !== "function") checkStates(model.machine, [to]);
  const isGoal = typeof to === "function" ? to : ({ value }: AnyMachineSnapshot) => activePaths(value).includes(to);
  const { cover = model.cover ?? usualCriteria, canDo, routes = [], seed = 0 } = options;
  const graph = new Graph(model, cover, canDo);
  graph.explore(options.onProgress);
  for (const ways of [waysTo(graph, isGoal), routes]) {
    for (const { start: name, labels } of ways) {
      const start = graph.starts.find((one) => one.name === name);
      if (start === undefined) continue;
      const walk = new Walk(graph, start);
      if (!isGoal(walk.world.snapshot) && !labels.some((label) => walk.takeNamed(label) && isGoal(walk.world.snapshot)))
        continue;
      const coverage = coverageOf(graph, cover, walk.covers, reachableItems(graph, false), new Set());
      return { model, seed, cover, tests: [walk.test()], steps: walk.steps.length, coverage, graph };
    }
  }
  const goal = typeof to === "function" ? "a snapshot that toState accepts" : quoted(to);
  const advice = graph.cuts[0] ?? "it may need a payload or an outcome in the model";
  throw new QuorateError("INVALID_ARGUMENT", `no path to ${goal} was found: ${advice}`);
}
