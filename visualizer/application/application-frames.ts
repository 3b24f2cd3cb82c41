/** What an application and the inspector tell each other. A browser tab sends it as JSON over a WebSocket. */
import type { Json, TraceRecord } from "#protocol/trace";
import { isTraceRecord } from "#transport/trace-field";
import type { ChartDefinition, ChartState, ChartTransition } from "../chart/definition.ts";
import type { Unlisted } from "../history/stream.ts";

const outcomes = ["taken", "ignored", "failed", "stopped", "refused", "unsupported"] as const;
/** What came of an event from the page. `refused`: the actor is inspected without controls. `unsupported`: Stately's client accepts no events. */
export type SendOutcome = (typeof outcomes)[number];

export type ApplicationFrame =
  /** `plain` is the chart without the params of its guards, if it has any. On a socket, see guard-frames.ts. */
  | {
      readonly type: "machine";
      readonly key: string;
      readonly definition: ChartDefinition;
      readonly plain?: ChartDefinition | undefined;
    }
  /** A record names its machine by that key, and its actor as `parent/child`. `gap` counts records that were left out. */
  | {
      readonly type: "records";
      readonly records: readonly TraceRecord[];
      readonly gap: number;
      /** See `NodeNow.run`. */
      readonly run?: string;
      /** Present if it has changed. */
      readonly unlisted?: Unlisted;
    }
  | { readonly type: "sent"; readonly id: number; readonly outcome: SendOutcome };

/** From the inspector: an event for an actor. */
export interface SendFrame {
  readonly id: number;
  readonly actor: string;
  readonly event: { readonly type: string; readonly [key: string]: Json };
}

type FieldCheck = (one: unknown) => boolean;
const text: FieldCheck = (one) => typeof one === "string";
const flag: FieldCheck = (one) => typeof one === "boolean";
const oneOf =
  (...all: unknown[]): FieldCheck =>
  (one) =>
    all.includes(one);
const listOf =
  (check: FieldCheck): FieldCheck =>
  (one) =>
    Array.isArray(one) && one.every(check);
const texts = listOf(text);

/** Further fields are accepted, because the application may run a later release. */
function shaped<T>(fields: Record<keyof T, FieldCheck>): FieldCheck {
  const checks = Object.entries<FieldCheck>(fields);
  return (one) =>
    typeof one === "object" &&
    one !== null &&
    checks.every(([name, check]) => check((one as Record<string, unknown>)[name]));
}

const common = {
  description: text,
  children: texts,
  type: oneOf("atomic", "compound", "parallel", "final", "history"),
};
const state = shaped<ChartState>({
  ...common,
  path: text,
  label: text,
  parent: text,
  initial: flag,
  tags: texts,
  entry: texts,
  exit: texts,
  invokes: texts,
});
const transition = shaped<ChartTransition>({
  id: text,
  source: text,
  eventType: text,
  label: text,
  guard: text,
  description: text,
  targets: texts,
  actions: texts,
  kind: oneOf("go", "back", "fault"),
  reenter: flag,
  ignored: flag,
});
const chart = shaped<ChartDefinition>({ ...common, id: text, states: listOf(state), transitions: listOf(transition) });

/** Paths grow from parent to child, so there is no cycle. */
function isTree({ states }: ChartDefinition): boolean {
  return states.every(
    ({ path, parent, children }) =>
      path.length > parent.length && children.every((child) => child.length > path.length),
  );
}

const definition: FieldCheck = (one) => chart(one) && isTree(one as ChartDefinition);

/** Whether it is a list of named charts, as a recording holds it. */
export const isChartList = listOf(shaped({ name: text, definition }));

const optional =
  (check: FieldCheck): FieldCheck =>
  (one) =>
    one === undefined || check(one);
const unlisted = shaped<Unlisted>({ running: Number.isSafeInteger, finished: Number.isSafeInteger });

const frames = [
  shaped({ type: oneOf("machine"), key: text, definition }),
  shaped({
    type: oneOf("records"),
    records: listOf(isTraceRecord),
    gap: Number.isSafeInteger,
    run: optional(text),
    unlisted: optional(unlisted),
  }),
  shaped({ type: oneOf("sent"), id: Number.isSafeInteger, outcome: oneOf(...outcomes) }),
];

/** Checks what came over the socket. @returns null when it is no frame of an application. */
export function readApplicationFrame(json: string): ApplicationFrame | null {
  try {
    const frame: unknown = JSON.parse(json);
    return frames.some((check) => check(frame)) ? (frame as ApplicationFrame) : null;
  } catch {
    return null;
  }
}
