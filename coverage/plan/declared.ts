/** Finds the transitions that a chart declares for an event. */
import { activePaths, type Chart, type TransitionInfo } from "../chart.ts";
import type { World } from "../world.ts";

/** Returns the transitions that the active states declare for an event. A machine that is done has none. */
export function declaredFor(chart: Chart, world: World, event: string): TransitionInfo[] {
  if (world.snapshot.status !== "active") return [];
  const active = new Set(["", ...activePaths(world.snapshot.value)]);
  return chart.transitions.filter((transition) => active.has(transition.source) && matches(transition.event, event));
}

export function matches(descriptor: string, event: string): boolean {
  if (descriptor === event) return true;
  if (descriptor === "*") return true;
  return descriptor.endsWith(".*") && (event.startsWith(descriptor.slice(0, -1)) || event === descriptor.slice(0, -2));
}
