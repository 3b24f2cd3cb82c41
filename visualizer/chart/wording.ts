/** Words events and guards for people. A definition keeps XState's own words, because stored pictures depend on them. */
import type { ChartDefinition } from "./definition.ts";

/** Returns `book failed` for `xstate.error.actor.0.order.booking`, and the like. A user's own type stays as it is. */
export function eventName(definition: ChartDefinition | undefined, type: string): string {
  if (!type.startsWith("xstate.")) return type;
  if (type === "xstate.init") return "started";
  const transition = definition?.transitions.find(({ eventType }) => eventType === type);
  const [, outcome, id = ""] = /^xstate\.(done|error)\.actor\.(.*)$/s.exec(type) ?? [];
  if (outcome === undefined) return transition?.label ?? type.replace(/^xstate\.after\.(\d+)\..*/s, "after $1 ms");
  // Without an id of its own, XState calls an actor by its number and the id of its state.
  const [, position, stateId] = /^(\d+)\.(.*)$/s.exec(id) ?? [];
  const state = definition?.states.find(
    ({ path }) => path === transition?.source || `${definition.id}.${path}` === stateId,
  );
  const src = state?.invokes[Number(position)];
  const name =
    stateId === undefined ? id : src === undefined || src === "inline actor" ? stateId.split(".").at(-1) : src;
  return `${name} ${outcome === "done" ? "done" : "failed"}`;
}
