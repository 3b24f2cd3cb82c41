/** Which transitions of a chart are there for an event. */
import { activePaths, type Chart, type TransitionInfo } from "../chart.ts";
import type { World } from "../world.ts";

/** Transitions declared for an event by what is active; none once the machine is done. */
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
