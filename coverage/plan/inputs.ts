/** What can be done to a chart next: send an event with one of its payload cases, let time pass, end an invoked actor. */
import { activePaths, type Chart, type Decisions, type TransitionInfo } from "../chart.ts";
import { matches } from "./declared.ts";
import type { AnyModel, Outcome } from "../model.ts";
import { liveChildren, nextDueMs, outcomeEvent, type AnyEvent, type Step, type Stepper, type World } from "../world.ts";

/** Names of inputs are the same in every process: `commit:newer`, `advance`, `fetchUser=done`. */
export type Input = { readonly label: string; readonly guards?: Decisions } & (
  | { readonly kind: "send"; readonly type: string; readonly payloadCase: string }
  /** `ms`: so long, where no timer waits; else up to the next timer. */
  | { readonly kind: "advance"; readonly ms?: number }
  | { readonly kind: "settle"; readonly child: string; readonly outcome: Outcome }
);

/** The one case of an event that needs no payload. */
const plainCase = "";
/** The case that an event's own name stands for. */
export const usualCase = "default";

type Payloads = Readonly<Record<string, Readonly<Record<string, unknown>> | undefined>>;

/** Everything that can be sent, ordered by event name, cases as listed. */
export class Inputs {
  readonly #model: AnyModel;
  readonly #chart: Chart;
  readonly #canDo: ((input: Input) => boolean) | undefined;
  /** Guards that ask something outside, and where. */
  readonly #outside: readonly { readonly name: string; readonly rows: readonly TransitionInfo[] }[];
  readonly sends: readonly Extract<Input, { kind: "send" }>[];
  readonly #handled: ReadonlyMap<string, { readonly done: boolean; readonly error: boolean }>;

  constructor(chart: Chart, model: AnyModel, canDo?: (input: Input) => boolean) {
    this.#model = model;
    this.#canDo = canDo;
    this.#outside = (model.outsideGuards ?? []).map((name) => ({
      name,
      rows: chart.transitions.filter((transition) => asks(transition, name)),
    }));
    this.#chart = chart;
    const cases = (model.events ?? {}) as Payloads;
    const types = new Set([...chart.transitions.map(({ event }) => sendable(event)), ...Object.keys(cases)]);
    types.delete(null as never);
    for (const internal of model.internal ?? []) types.delete(internal);
    this.sends = [...(types as Set<string>)].sort().flatMap((type) =>
      (cases[type] === undefined ? [plainCase] : Object.keys(cases[type])).map((payloadCase) => ({
        kind: "send" as const,
        label: payloadCase === plainCase || payloadCase === usualCase ? type : `${type}:${payloadCase}`,
        type,
        payloadCase,
      })),
    );
    this.#handled = endsHandled(chart);
  }

  /** In the order that breaks ties. */
  at(world: World): Input[] {
    const all = this.#plainAt(world);
    const inputs = this.#canDo === undefined ? all : all.filter(this.#canDo);
    if (this.#outside.length === 0) return inputs;
    const active = new Set(["", ...activePaths(world.snapshot.value)]);
    const near = this.#outside.map(({ name, rows }) => ({
      name,
      rows: rows.filter(({ source, event }) => event === "" || active.has(source)),
    }));
    return inputs.flatMap((input) => {
      const types = this.typesOf(world, input);
      const names = near
        .filter(({ rows }) => rows.some(({ event }) => event === "" || types.some((type) => matches(event, type))))
        .map(({ name }) => name);
      return [
        input,
        ...answersOf(names).map((guards) => ({ ...input, label: `${input.label}${answerText(guards)}`, guards })),
      ];
    });
  }

  /** The events that an input brings. */
  typesOf(world: World, input: Input): string[] {
    if (input.kind === "send") return [input.type];
    if (input.kind === "settle") return [outcomeEvent(input.child, input.outcome).type];
    const next = nextDueMs(world);
    return world.timers.filter(({ dueMs }) => dueMs === next).map(({ event }) => event.type);
  }

  #plainAt(world: World): Input[] {
    if (world.snapshot.status !== "active") return [...this.sends];
    const inputs: Input[] = [...this.sends];
    if (nextDueMs(world) !== null) inputs.push({ kind: "advance", label: "advance" });
    else for (const ms of this.#model.waits ?? []) inputs.push({ kind: "advance", label: `wait ${ms}`, ms });
    for (const { id, src } of liveChildren(world)) {
      const { outcomes = {} } = this.#model;
      const listed = outcomes[id] ?? outcomes[src] ?? outcomes[this.#nameOf(id)] ?? this.#plainOutcomes(id);
      for (const [name, outcome] of Object.entries(listed)) {
        inputs.push({ kind: "settle", label: `${id}=${name}`, child: id, outcome });
      }
    }
    return inputs;
  }

  /** An ended actor may be called by its name too. */
  named(world: World, label: string): Input | undefined {
    const inputs = this.at(world);
    const called = (input: Input): boolean =>
      input.kind === "settle" && `${this.#nameOf(input.child)}${input.label.slice(input.child.length)}` === label;
    // A written test says how long it lets pass, whether or not a timer waits.
    const timed = label.replace(/^wait \d+/, "advance");
    return (
      inputs.find((input) => input.label === label) ?? inputs.find((input) => input.label === timed || called(input))
    );
  }

  #nameOf(id: string): string {
    return this.#chart.actors.get(id) ?? id;
  }

  /** The event that a case means here; undefined where the case makes no sense. @throws what the payload function throws */
  eventOf(world: World, input: Extract<Input, { kind: "send" }>): AnyEvent | undefined {
    if (input.payloadCase === plainCase) return { type: input.type };
    const payload = ((this.#model.events ?? {}) as Payloads)[input.type]?.[input.payloadCase];
    const { snapshot, nowMs } = world;
    const made: unknown =
      typeof payload === "function"
        ? (payload as (args: object) => unknown)({ context: snapshot.context as unknown, snapshot, nowMs })
        : payload;
    if (made === undefined && typeof payload === "function") return undefined;
    return { ...{ type: input.type }, ...(made as object | undefined), type: input.type };
  }

  /** The event of a planned step as it is here: what a payload takes from the context may be called otherwise in each run. */
  eventAgain(world: World, label: string, event: AnyEvent): AnyEvent {
    const input = this.sends.find((one) => one.label === label.replace(/ (if|unless) .*$/s, ""));
    const payload = ((this.#model.events ?? {}) as Payloads)[event.type]?.[input?.payloadCase ?? plainCase];
    return input === undefined || typeof payload !== "function" ? event : (this.eventOf(world, input) ?? event);
  }

  /** Carries an input out; undefined where its case makes no sense. */
  take(
    stepper: Stepper,
    world: World,
    input: Input,
  ): { readonly step: Step; readonly event: AnyEvent | null } | undefined {
    const { guards } = input;
    if (input.kind === "advance")
      return {
        step: stepper.decided(guards, () =>
          input.ms === undefined ? stepper.advance(world) : stepper.wait(world, input.ms),
        ),
        event: null,
      };
    if (input.kind === "settle")
      return { step: stepper.decided(guards, () => stepper.settle(world, input.child, input.outcome)), event: null };
    const event = this.eventOf(world, input);
    return event === undefined ? undefined : { step: stepper.decided(guards, () => stepper.send(world, event)), event };
  }

  #plainOutcomes(id: string): Record<string, Outcome> {
    const { done = false, error = false } = this.#handled.get(id) ?? {};
    return {
      ...(done ? { done: { done: undefined } } : {}),
      ...(error ? { error: { error: new Error("failed") } } : {}),
    };
  }
}

/** What guards can say of which the first that holds decides. */
export function answersOf(names: readonly string[]): Decisions[] {
  if (names.length === 0) return [];
  const none = Object.fromEntries(names.map((name) => [name, false]));
  return [
    ...names.map((name, at) => ({
      ...Object.fromEntries(names.slice(0, at).map((one) => [one, false])),
      [name]: true,
    })),
    none,
  ];
}

/** ` unless isFull if isOpen`. */
export function answerText(guards: Decisions): string {
  return Object.entries(guards)
    .map(([name, value]) => ` ${value ? "if" : "unless"} ${name}`)
    .join("");
}

export function readAnswers(text: string): Decisions | undefined {
  const parts = ` ${text.trim()}`.split(/ (if|unless) /).slice(1);
  const guards = parts.flatMap((part, at) => (at % 2 === 0 ? [[parts[at + 1] ?? "", part === "if"] as const] : []));
  return guards.length === 0 ? undefined : Object.fromEntries(guards);
}

/** Whether a transition's guard is, or has in it, the one of that name. */
export function asks({ id, guardText, conditions }: TransitionInfo, name: string): boolean {
  return id === name || guardText === name || conditions.some((one) => one.endsWith(`.${name}`));
}

/** A concrete event for a descriptor: wildcards stand for an event that nobody else names. */
function sendable(descriptor: string): string | null {
  if (descriptor === "" || descriptor.startsWith("xstate.")) return null;
  if (descriptor === "*") return "anything";
  return descriptor.endsWith(".*") ? `${descriptor.slice(0, -1)}anything` : descriptor;
}

function endsHandled(chart: Chart): Map<string, { done: boolean; error: boolean }> {
  const ends = new Map<string, { done: boolean; error: boolean }>();
  for (const { event } of chart.transitions) {
    const match = /^xstate\.(done|error)\.actor\.(.*)$/.exec(event);
    if (match === null) continue;
    const [, end, id = ""] = match;
    const known = ends.get(id) ?? { done: false, error: false };
    ends.set(id, end === "done" ? { ...known, done: true } : { ...known, error: true });
  }
  return ends;
}
