/**
 * What became of an event in an application: who sent it, which guards refused it, and whether it ended the actor.
 * Applications, the server and the page share this module.
 */
import type { TraceRecord } from "#protocol/trace";
import type { ChartDefinition, ChartTransition } from "../chart/definition.ts";

/** These keys stand in a record's `data` beside the event's payload, because recordings fix the fields of a record. */
export interface StepAnnotations {
  /** The name of the actor that sent the event; empty if it came from outside the system. Absent for a raised event or an eventless step. */
  readonly "@from"?: string;
  /** Present if the step ended the actor: `done`, `error` or `stopped`. */
  readonly "@status"?: string;
  /** The message of the error, with the status `error`. */
  readonly "@error"?: string;
  /** Present if the option `context` has selected what the record has of the context, and hidden the payload. JSON-LD uses `@context`. */
  readonly "@selected"?: string;
}

const reserved: ReadonlySet<string> = new Set(["type", "@from", "@status", "@error", "@selected"]);

/** Returns the fields of an event without its type and without annotations. */
export function payloadOf(data: TraceRecord["data"]): TraceRecord["data"] {
  return Object.fromEntries(Object.entries(data).filter(([name]) => !reserved.has(name)));
}

export function annotationOf(record: TraceRecord | undefined, name: keyof StepAnnotations): string | undefined {
  const value = record?.data[name];
  return typeof value === "string" ? value : undefined;
}

/** Returns the message of a child's error if the step handled one, as with `onError`. */
export function childErrorOf({ kind, event, data: { error } }: TraceRecord): string | undefined {
  if (kind !== "step" || !event.startsWith("xstate.error.")) return undefined;
  const { message = error ?? "no message" } = Object(error) as { readonly message?: unknown };
  return typeof message === "string" ? message : JSON.stringify(message);
}

/** Returns whether an actor received an event and took no transition. */
export function isIgnored(record: TraceRecord): boolean {
  return (
    record.kind === "step" &&
    record.transitions.length === 0 &&
    annotationOf(record, "@status") === undefined &&
    String(record.before) === String(record.after)
  );
}

export function isGuarded({ guard }: ChartTransition): boolean {
  return guard !== "" && guard !== "else";
}

/** Whether a transition for `descriptor`, which may be a wildcard, handles an event. */
export function matchesDescriptor(descriptor: string, event: string): boolean {
  if (descriptor === event || event === "") return descriptor === event;
  return descriptor === "*" || (descriptor.endsWith(".*") && `${event}.`.startsWith(descriptor.slice(0, -1)));
}

/**
 * Returns the transitions that XState tries for an event in one active leaf state, in its order: inner states first, and in each state
 * the exact event before wildcards, longest first. An empty `event` selects eventless transitions.
 */
export function candidatesOf({ transitions }: ChartDefinition, leaf: string, event: string): ChartTransition[] {
  const rank = ({ eventType }: ChartTransition): number => (eventType === event ? 2 ** 30 : eventType.length);
  return transitions
    .filter(
      ({ source, eventType }) =>
        matchesDescriptor(eventType, event) && (source === "" || `${leaf}.`.startsWith(`${source}.`)),
    )
    .sort((a, b) => b.source.length - a.source.length || rank(b) - rank(a));
}

/** As `candidatesOf`, with one list for each active leaf. A machine without states has the root as its only leaf. */
export function candidatesByLeaf(
  definition: ChartDefinition,
  leaves: readonly string[],
  event: string,
): ChartTransition[][] {
  return (leaves.length === 0 ? [""] : leaves).map((leaf) => candidatesOf(definition, leaf, event));
}

/** Returns the guards that were false in a step. They follow from the transitions that were taken, so no guard runs a second time. */
export function refusingGuards(definition: ChartDefinition, record: TraceRecord): string[] {
  if (record.kind !== "step" || (record.transitions.length === 0 && !isIgnored(record))) return [];
  const taken = definition.transitions.filter(({ id }) => record.transitions.includes(id));
  // A state is not consulted once any state inside it has taken the event, even in another region.
  const isShadowed = ({ source }: ChartTransition): boolean =>
    taken.some((one) => one.source !== source && (source === "" || one.source.startsWith(`${source}.`)));
  const event = taken[0]?.eventType === "" ? "" : record.event;
  const tried = candidatesByLeaf(definition, record.before, event).flatMap((candidates) => {
    const end = candidates.findIndex((one) => taken.includes(one) || isShadowed(one));
    return end === -1 ? candidates : candidates.slice(0, end);
  });
  return [...new Set(tried.filter(isGuarded).map(({ guard }) => guard))];
}
