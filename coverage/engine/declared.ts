/** Finds the transitions that a chart declares for an event. */
import { activePaths, type Chart, type TransitionInfo } from "./chart.ts";
import type { World } from "./world.ts";

interface Index {
  /** The positions in `Chart.transitions` of each state's transitions, by its path. */
  readonly bySource: Map<string, number[]>;
  /** A search asks for many events in one snapshot, so the latest answer is kept. */
  latest?: { readonly value: unknown; readonly transitions: readonly TransitionInfo[] };
}

const indexes = new WeakMap<Chart, Index>();

function indexOf(chart: Chart): Index {
  let index = indexes.get(chart);
  if (index !== undefined) return index;
  indexes.set(chart, (index = { bySource: new Map() }));
  for (const [at, { source }] of chart.transitions.entries())
    index.bySource.set(source, [...(index.bySource.get(source) ?? []), at]);
  return index;
}

/** Returns the transitions of the active states, in the order of the chart. A machine that is done has none. */
export function activeTransitions(chart: Chart, { snapshot: { status, value } }: World): readonly TransitionInfo[] {
  if (status !== "active") return [];
  const index = indexOf(chart);
  if (index.latest === undefined || index.latest.value !== value) {
    const places = ["", ...activePaths(value)].flatMap((path) => index.bySource.get(path) ?? []);
    const transitions = [...new Set(places)].sort((a, b) => a - b).map((at) => chart.transitions[at] as TransitionInfo);
    index.latest = { value, transitions };
  }
  return index.latest.transitions;
}

/** Returns the transitions that the active states declare for an event. */
export function declaredFor(chart: Chart, world: World, event: string): TransitionInfo[] {
  return activeTransitions(chart, world).filter((transition) => matches(transition.event, event));
}

export function matches(descriptor: string, event: string): boolean {
  if (descriptor === event) return true;
  if (descriptor === "*") return true;
  return descriptor.endsWith(".*") && (event.startsWith(descriptor.slice(0, -1)) || event === descriptor.slice(0, -2));
}
