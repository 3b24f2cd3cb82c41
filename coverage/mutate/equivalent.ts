/**
 * Proves from the chart's structure that a mutant is equivalent, that is, behaves like the original for every input. A mutant that
 * merely matches the original in all explored steps does not count as equivalent.
 */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { matches } from "../engine/declared.ts";
import { isTransient } from "../engine/cells.ts";

/** Returns the reason why deleting a transition cannot change behaviour, or an empty string if there is no proof. */
export function proveDeletionEquivalent(deleted: AnyTransitionDefinition): string {
  const { eventType, guard } = deleted;
  const source = deleted.source as AnyStateNode;
  // An unhandled error stops the actor, and eventless transitions are evaluated after every step, so both matter even without actions.
  if (eventType === "" || eventType.startsWith("xstate.error") || guard !== undefined) return "";
  const own = candidatesOf(source, eventType);
  if (own?.at(-1) !== deleted) return "";
  const around = nearest(source, eventType);
  if (around === "unclear") return "";
  if (around === null) {
    return hasNoEffect(deleted) ? "it does nothing, and no state around it takes the event" : "";
  }
  const instead = around.findIndex((row) => row.guard === undefined);
  const row = around[instead];
  if (row === undefined || !hasSameEffect(row, deleted)) return "";
  const tried = own.slice(0, -1);
  const isTried = around.slice(0, instead).every((other) => tried.some((one) => isSameGuard(one.guard, other.guard)));
  return isTried ? "the state around it does the same, after guards that have failed by then" : "";
}

/** Returns the reason why a state can never receive an event, or an empty string if there is no proof. */
export function proveTransient(node: AnyStateNode): string {
  return isTransient(node) ? "no event finds the state active: it is left within the step that enters it" : "";
}

/** Returns a state's transitions for an event in priority order, or undefined if a wildcard matches the event too. */
function candidatesOf(node: AnyStateNode, event: string): readonly AnyTransitionDefinition[] | undefined {
  const matching = [...node.transitions.keys()].filter((descriptor) => matches(descriptor, event));
  return matching.length > 1 || (matching.length === 1 && matching[0] !== event)
    ? undefined
    : (node.transitions.get(event) ?? []);
}

/** Returns the transitions of the nearest ancestor that handles the event, or null if no ancestor handles it. */
function nearest(source: AnyStateNode, event: string): readonly AnyTransitionDefinition[] | "unclear" | null {
  let isRegion = false;
  for (let at = source.parent; at !== undefined; at = at.parent) {
    isRegion ||= at.type === "parallel";
    const rows = candidatesOf(at, event);
    if (rows === undefined) return "unclear";
    // XState skips a parallel state's own transitions if another of its regions handles the event.
    if (rows.length > 0) return isRegion ? "unclear" : rows;
  }
  return null;
}

function hasNoEffect({ target, actions }: AnyTransitionDefinition): boolean {
  return target === undefined && actions.length === 0;
}

/** Whether two transitions are targetless and have identical action objects. */
function hasSameEffect(one: AnyTransitionDefinition, other: AnyTransitionDefinition): boolean {
  return (
    one.target === undefined &&
    other.target === undefined &&
    one.actions.length === other.actions.length &&
    one.actions.every((action, at) => action === other.actions[at])
  );
}

/** Whether two guards have the same name, or are the same function or object. */
function isSameGuard(one: unknown, other: unknown): boolean {
  return one !== undefined && one === other;
}
