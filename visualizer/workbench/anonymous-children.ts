/**
 * XState numbers the children without an id anew in each run, as `x:7`. So when another process takes a simulation
 * over, such a child is known only by its place among the others.
 */
import { isAnonymousId } from "#coverage/engine/world";
import type { StepSpec } from "#coverage/engine/step";

/** Returns the anonymous ones among some ids, in the order of their start. */
export function anonymousIn(ids: readonly string[]): string[] {
  return [...new Set(ids.filter(isAnonymousId))].sort((a, b) => Number(a.slice(2)) - Number(b.slice(2)));
}

/** Replaces the anonymous child of a step by the one that has its place now. */
export function renumbered<T extends StepSpec>(step: T, earlier: readonly string[], now: readonly string[]): T {
  return { ...step, target: now[earlier.indexOf(step.target)] ?? step.target };
}
