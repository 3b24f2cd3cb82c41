/** Tells from a kind's chart what is wrong with a durable actor that has no failing job. */
import type { ChartDefinition } from "../chart/definition.ts";
import { isWithin } from "../chart/parts.ts";

/** `erred`: it waits in a state to which only errors lead. `outdated`: it is in a state that the chart does not have. */
export type Standing = "erred" | "outdated";

export function unknownStates({ states }: ChartDefinition, paths: readonly string[]): string[] {
  return paths.filter((path) => !states.some((state) => state.path === path));
}

/** @param paths the active states of an actor that has not ended, with those around them. */
export function standingOf(chart: ChartDefinition, paths: readonly string[]): Standing | undefined {
  if (unknownStates(chart, paths).length > 0) return "outdated";
  const isAfterError = (path: string): boolean => {
    const ways = chart.transitions.filter(
      ({ source, targets }) => !isWithin(source, path) && targets.some((target) => isWithin(target, path)),
    );
    const isInitial = chart.states.some((state) => state.path === path && state.initial);
    return !isInitial && ways.length > 0 && ways.every(({ eventType }) => eventType.startsWith("xstate.error."));
  };
  return paths.some(isAfterError) ? "erred" : undefined;
}
