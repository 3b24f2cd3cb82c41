/** Words events and guards for people. A definition keeps XState's own words, because stored pictures depend on them. */
import type { ChartDefinition, ChartTransition } from "./definition.ts";
import { shorten } from "./text.ts";

/** About three lines of a label. */
const maxGuardLength = 72;

export interface WordedTransition extends ChartTransition {
  /** What a label shows in place of these fields. A tooltip shows the fields themselves. */
  readonly wording?: { readonly label?: string; readonly guard: string };
}

/** Numbers the alternatives of an event in the order in which XState tries them, cuts long guards, and names actors. */
export function worded(definition: ChartDefinition, maxLength = maxGuardLength): WordedTransition[] {
  const keyOf = ({ source, eventType }: ChartTransition): string => `${source}\n${eventType}`;
  const [guarded, ranks] = [new Map<string, number>(), new Map<string, number>()];
  for (const one of definition.transitions)
    if (one.guard !== "" && one.guard !== "else" && one.eventType !== "xstate.route")
      guarded.set(keyOf(one), (guarded.get(keyOf(one)) ?? 0) + 1);
  return definition.transitions.map((one) => {
    const rank = (ranks.get(keyOf(one)) ?? 0) + 1;
    ranks.set(keyOf(one), rank);
    // The order of one guard and its `else` needs no numbers.
    const isRanked = one.guard !== "" && (guarded.get(keyOf(one)) ?? 0) > 1;
    const guard = `${isRanked ? `${rank}: ` : ""}${shorten(one.guard, maxLength)}`;
    // Pictures without a hash are compared by the event names in the root's chip.
    const isNamed = one.source !== "" && !one.ignored && /^xstate\.(done|error)\.actor\./.test(one.eventType);
    return { ...one, wording: { guard, ...(isNamed && { label: eventName(definition, one.eventType) }) } };
  });
}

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
