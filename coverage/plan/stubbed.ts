/** Finds what the tests cover only because they stub a guard. No real run is known to reach it. */
import type { SearchedPlan, PlanTest } from "./plan.ts";

export function stubbedItems({ graph, tests, coverage }: SearchedPlan): string[] {
  const isStubbed = ({ start, steps }: PlanTest): boolean =>
    graph.inputs.parse(start, "start").guards !== undefined || steps.some(({ guards }) => guards !== undefined);
  if (!tests.some(isStubbed)) return [];
  const starts = graph.starts.filter(({ name }) => graph.inputs.parse(name, "start").guards === undefined);
  const real = new Set(starts.flatMap(({ items }) => items));
  for (const { steps } of tests.filter((test) => starts.some(({ name }) => name === test.start))) {
    for (const { guards, covers = [] } of steps) {
      if (guards !== undefined) break;
      for (const id of covers) real.add(id);
    }
  }
  // A test may pass through a stub on its way to an item that the exploration has also reached without one.
  const keys = new Set(starts.map(({ node }) => node.key));
  for (const key of keys) {
    for (const { input, items, toKey } of graph.nodes.get(key)?.edges ?? []) {
      if (input.guards !== undefined) continue;
      keys.add(toKey);
      for (const id of items) real.add(id);
    }
  }
  return coverage.items.filter(({ id, covered }) => covered && !real.has(id)).map(({ id }) => id);
}
