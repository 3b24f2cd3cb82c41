/** Words events and guards for people. A definition keeps XState's own words, because stored pictures depend on them. */
import { type ChartDefinition, type ChartTransition, rootInvokesOf } from "./definition.ts";
import { maxGuardLength } from "./guard-text.ts";
import { shorten } from "./text.ts";

/** Each unit has its size in milliseconds, and the smallest number of it that is written. */
const delayUnits = [
  ["days", 86_400_000, 2],
  ["h", 3_600_000, 1],
  ["min", 60_000, 1],
  ["s", 1000, 10],
] as const;

export interface WordedTransition extends ChartTransition {
  /** What a label shows of the guard. A tooltip shows the guard itself. */
  readonly shownGuard?: string;
  /** What a label shows of the event. A tooltip shows a delay in milliseconds, as the source has it. */
  readonly shownLabel?: string;
}

/** Numbers the alternatives of an event in the order in which XState tries them, cuts long guards, and names actors. */
export function worded(definition: ChartDefinition, maxLength = maxGuardLength): WordedTransition[] {
  const keyOf = ({ source, eventType }: ChartTransition): string => `${source}\n${eventType}`;
  const guarded = new Map<string, number>();
  const ranks = new Map<string, number>();
  for (const one of definition.transitions)
    if (one.guard !== "" && one.guard !== "else" && one.eventType !== "xstate.route")
      guarded.set(keyOf(one), (guarded.get(keyOf(one)) ?? 0) + 1);
  return definition.transitions.map((one) => {
    const rank = (ranks.get(keyOf(one)) ?? 0) + 1;
    ranks.set(keyOf(one), rank);
    // The order of one guard and its `else` needs no numbers.
    const isRanked = one.guard !== "" && (guarded.get(keyOf(one)) ?? 0) > 1;
    const guard = `${isRanked ? `${rank}: ` : ""}${shorten(one.guard, maxLength)}`;
    const plain = labelOf(definition, one);
    const mark = restartsSource(one) ? " (reenter)" : "";
    const isDelayed = one.eventType.startsWith("xstate.after.");
    return {
      ...one,
      label: plain + mark,
      shownGuard: guard,
      ...(isDelayed && !one.ignored && { shownLabel: withLargestUnit(plain) + mark }),
    };
  });
}

/** Whether a transition restarts the timers and actors of a state that its arrow does not leave. */
function restartsSource({ reenter, source, targets }: ChartTransition): boolean {
  return reenter && targets.some((target) => source === "" || `${target}.`.startsWith(`${source}.`));
}

function withLargestUnit(label: string): string {
  return label.replace(/(?<=^after )(\d+) ms$/, (_, ms: string) => delayText(Number(ms)));
}

/** Returns `3 days` for 259200000, and the like. It never rounds. */
export function delayText(ms: number): string {
  const unit = delayUnits.find(([, size, least]) => ms >= least * size && ms % size === 0);
  return unit === undefined ? `${ms} ms` : `${ms / unit[1]} ${unit[0]}`;
}

/** Returns the label of a transition, with the name of the actor if its event is an actor's outcome. */
export function labelOf(definition: ChartDefinition, { eventType, label }: ChartTransition): string {
  return outcomeOf(eventType) === undefined ? label : eventName(definition, eventType);
}

/** Returns `done` or `error` for the event with which an actor ends. */
export function outcomeOf(type: string): string | undefined {
  return /^xstate\.(done|error)\.actor\./.exec(type)?.[1];
}

/** Returns `book failed` for `xstate.error.actor.0.order.booking`, and the like. A user's own type stays as it is. */
export function eventName(definition: ChartDefinition | undefined, type: string): string {
  if (!type.startsWith("xstate.")) return type;
  if (type === "xstate.init") return "started";
  const transition = definition?.transitions.find(({ eventType }) => eventType === type);
  const [, outcome, id = ""] = /^xstate\.(done|error)\.actor\.(.*)$/s.exec(type) ?? [];
  if (outcome === undefined) return withLargestUnit(transition?.label ?? unhandledName(type));
  // Without an id of its own, XState calls an actor by its number and the id of its state.
  const [, position, stateId] = /^(\d+)\.(.*)$/s.exec(id) ?? [];
  const state = definition?.states.find(
    ({ path }) => path === transition?.source || `${definition.id}.${path}` === stateId,
  );
  const invokes = definition !== undefined && stateId === definition.id ? rootInvokesOf(definition) : state?.invokes;
  const src = invokes?.[Number(position)];
  const name =
    stateId === undefined ? id : src === undefined || src === "inline actor" ? stateId.split(".").at(-1) : src;
  return `${name === "*" ? "any actor" : name} ${outcome === "done" ? "done" : "failed"}`;
}

/** Names an event of XState for which the chart has no transition of its own. */
function unhandledName(type: string): string {
  return type
    .replace(/^xstate\.after\.(\d+)\..*/s, "after $1 ms")
    .replace(/^xstate\.after\.([^.]+)\..*/s, "after $1")
    .replace(/^xstate\.done\.state\.(?:.*\.)?(.*)/s, "$1 done")
    .replace(/^xstate\.snapshot\.(?:.*\.)?(.*)/s, "snapshot $1")
    .replace(/^xstate\.stop$/, "stop");
}
