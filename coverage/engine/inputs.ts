/** The inputs that a test can apply to a chart: send an event with a payload case, advance the clock, or complete an invoked actor. */
import { isPromiseLogic } from "#common/xstate-internals";
import { isCheckName } from "./actions.ts";
import { activePaths, type Chart, type Decisions, type TransitionInfo } from "./chart.ts";
import { actionsAround, builtinOf } from "./functions.ts";
import { declaredFor, matches } from "./declared.ts";
import { routeCases, routeEvent } from "./routes.ts";
import type { AnyModel, Outcome } from "./model.ts";
import {
  liveChildren,
  logicOf,
  nextDueMs,
  outcomeEvent,
  type AnyEvent,
  type Step,
  type Stepper,
  type World,
} from "./world.ts";
import {
  baseOf,
  formatStep,
  formatStubs,
  parseStep,
  specOf,
  type StepNames,
  type StepSpec,
  waits,
  withActorName,
} from "./step.ts";

/** One input of a test. Its label is stable across runs: `commit:newer`, `advance`, `fetchUser=done`. */
export type Input = { readonly label: string; readonly guards?: Decisions } & (
  | { readonly kind: "send"; readonly type: string; readonly payloadCase: string }
  /** Advances the clock by `ms`, or to the next timer if `ms` is absent. */
  | { readonly kind: "advance"; readonly ms?: number }
  | { readonly kind: "settle"; readonly child: string; readonly outcome: Outcome }
);

/** The inputs of a test from an earlier plan. The planner recomputes the expectations. */
export interface KeptTest {
  readonly start: string;
  readonly labels: readonly string[];
}

/** The case name of an event that has no payload. */
const plainCase = "";

type Payloads = Readonly<Record<string, Readonly<Record<string, unknown>> | undefined>>;

/** Enumerates and applies the inputs of a model. Events are ordered by type, and their cases in the model's order. */
export class Inputs {
  readonly #model: AnyModel;
  readonly #chart: Chart;
  readonly #payloads: Payloads;
  readonly #canDo: ((input: Input) => boolean) | undefined;
  /** The model's stubbed guards, each with the transitions that use it. */
  readonly #outside: readonly { readonly name: string; readonly rows: readonly TransitionInfo[] }[];
  readonly sends: readonly Extract<Input, { kind: "send" }>[];
  readonly #names: StepNames;
  readonly #sendsByLabel: ReadonlyMap<string, Extract<Input, { kind: "send" }>>;
  /** The advance to the next timer. Its label must differ from those of the events. */
  readonly #toTimer: Input;

  constructor(chart: Chart, model: AnyModel, canDo?: (input: Input) => boolean) {
    this.#model = model;
    this.#canDo = canDo;
    this.#outside = (model.outsideGuards ?? []).map((name) => ({
      name,
      rows: chart.transitions.filter((transition) => usesGuard(transition, name) || mayCheck(chart, transition, name)),
    }));
    this.#chart = chart;
    const routes = routeCases(chart);
    const cases: Payloads = { ...(Object.keys(routes).length > 0 && { [routeEvent]: routes }), ...model.events };
    this.#payloads = cases;
    const types = new Set([...chart.transitions.map(({ event }) => sendable(event)), ...Object.keys(cases)]);
    types.delete(null as never);
    for (const internal of model.internal ?? []) types.delete(internal);
    this.sends = [...(types as Set<string>)].sort().flatMap((type) =>
      (Object.hasOwn(cases, type) && cases[type] ? Object.keys(cases[type]) : [plainCase]).map((payloadCase) => ({
        kind: "send" as const,
        label: formatStep({ kind: "send", target: type, case: payloadCase }),
        type,
        payloadCase,
      })),
    );
    this.#sendsByLabel = new Map(this.sends.toReversed().map((input) => [input.label, input]));
    this.#toTimer = waitFor(types.has(waits.timer) ? waits.timerBesideEvent : waits.timer);
    this.#names = {
      outsideGuards: [...chart.stubNames, ...(model.outsideGuards ?? [])],
      sends: this.#sendsByLabel,
      actors: [...chart.actors].flat(),
    };
  }

  /** Lists the inputs that are possible in a world. The planner breaks ties in this order. */
  at(world: World): Input[] {
    const all = this.plainAt(world);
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
      return [input, ...stubCombinations(names).map((guards) => withStubs(input, guards))];
    });
  }

  /** Returns the types of the events that an input delivers to the machine. */
  typesOf(world: World, input: Input): string[] {
    if (input.kind === "send") return [input.type];
    if (input.kind === "settle") return [outcomeEvent(input.child, input.outcome).type];
    const next = nextDueMs(world);
    return world.timers.filter(({ dueMs }) => dueMs === next).map(({ event }) => event.type);
  }

  /** Lists the inputs that are possible in a world, without stubs. */
  plainAt(world: World): Input[] {
    if (world.snapshot.status !== "active") return [...this.sends];
    const inputs: Input[] = [...this.sends];
    if (nextDueMs(world) !== null) inputs.push(this.#toTimer);
    else for (const ms of this.#model.waits ?? []) inputs.push(waitFor(waits.listed, ms));
    for (const { id, src } of liveChildren(world)) {
      const { outcomes = {} } = this.#model;
      const listed = outcomes[id] ?? outcomes[src] ?? outcomes[this.#nameOf(id)] ?? this.#plainOutcomes(id);
      for (const [name, outcome] of Object.entries(listed)) inputs.push(settling(id, name, outcome));
    }
    return inputs;
  }

  /** Lists the ends of running promises for which neither `listed` has an outcome nor the chart a handler. */
  unlisted(world: World, listed: readonly Input[]): Input[] {
    if (world.snapshot.status !== "active") return [];
    return liveChildren(world).flatMap(({ id }) => {
      if (!isPromiseLogic(logicOf(world, id))) return [];
      const lacks = (end: string): boolean =>
        !listed.some((input) => input.kind === "settle" && input.child === id && end in input.outcome) &&
        !declaredFor(this.#chart, world, `xstate.${end}.actor.${id}`).some(({ event }) => !event.endsWith("*"));
      return [
        ...(lacks("done") ? [settling(id, "resolves", { done: undefined })] : []),
        ...(lacks("error") ? [settling(id, "rejects", { error: new Error("failed") })] : []),
      ];
    });
  }

  /** Finds an input by its label. The label of an actor outcome may use the actor's display name in place of its id. */
  named(world: World, label: string): Input | undefined {
    const send = this.#sendsByLabel.get(label);
    if (send !== undefined && (this.#canDo?.(send) ?? true)) return send;
    const inputs = this.plainAt(world).filter((input) => this.#canDo?.(input) ?? true);
    const exact = inputs.find((input) => input.label === label);
    if (exact !== undefined) return exact;
    const step = this.parse(label);
    // A label with the stub of a guard that the chart has lost names no input.
    if (formatStep(step) !== label) return undefined;
    const base = baseOf(step.ms === undefined ? step : { ...step, case: waits.listed });
    const isCalled = (input: Input): boolean =>
      input.kind === "settle" && baseOf(withActorName(specOf(input), this.#chart.actors)) === base;
    const found =
      inputs.find((input) => input.label === base) ??
      // A generated test always states a duration, which then has to match an advance to the next timer.
      inputs.find((input) => (step.ms === undefined ? isCalled(input) : input === this.#toTimer)) ??
      this.unlisted(world, inputs).find((input) => input.label === base || isCalled(input)) ??
      [pauseAt(world)].find((input) => input?.label === base);
    return found && withStubs(found, step.guards);
  }

  /** Reads a label. A guard of the model counts even if the chart has lost it, so that the event is sent and the test notices. */
  parse(label: string, kind?: StepSpec["kind"]): StepSpec {
    return parseStep(label, this.#names, kind);
  }

  #nameOf(id: string): string {
    return this.#chart.actors.get(id) ?? id;
  }

  /** Builds the event of a payload case. Returns undefined if the case's function returns undefined, and passes on its exceptions. */
  eventOf(world: World, input: Extract<Input, { kind: "send" }>): AnyEvent | undefined {
    if (input.payloadCase === plainCase) return { type: input.type };
    const payload = this.#payloads[input.type]?.[input.payloadCase];
    const { snapshot, nowMs } = world;
    const made: unknown =
      typeof payload === "function"
        ? (payload as (args: object) => unknown)({ context: snapshot.context as unknown, snapshot, nowMs })
        : payload;
    if (made === undefined && typeof payload === "function") return undefined;
    return { ...{ type: input.type }, ...(made as object | undefined), type: input.type };
  }

  /** Rebuilds the event of a planned step if its payload is a function, because context values such as ids can differ between runs. */
  eventAgain(world: World, label: string, event: AnyEvent): AnyEvent {
    const input = this.#sendsByLabel.get(baseOf(this.parse(label)));
    const payload = this.#payloads[event.type]?.[input?.payloadCase ?? plainCase];
    return input === undefined || typeof payload !== "function" ? event : (this.eventOf(world, input) ?? event);
  }

  /** Applies an input to a world. Returns undefined if its payload case does not apply there. */
  take(
    stepper: Stepper,
    world: World,
    input: Input,
  ): { readonly step: Step; readonly event: AnyEvent | null } | undefined {
    const { guards } = input;
    if (input.kind === "advance")
      return { step: stepper.decided(guards, () => stepper.wait(world, input.ms)), event: null };
    if (input.kind === "settle")
      return { step: stepper.decided(guards, () => stepper.settle(world, input.child, input.outcome)), event: null };
    const event = this.eventOf(world, input);
    return event === undefined ? undefined : { step: stepper.decided(guards, () => stepper.send(world, event)), event };
  }

  #plainOutcomes(id: string): Record<string, Outcome> {
    const has = (end: string): boolean =>
      this.#chart.transitions.some(({ event }) => event === `xstate.${end}.actor.${id}`);
    return {
      ...(has("done") ? { done: { done: undefined } } : {}),
      ...(has("error") ? { error: { error: new Error("failed") } } : {}),
    };
  }
}

export function waitFor(name: string, ms?: number): Input {
  const label = formatStep({ kind: "advance", target: "", case: name, ms });
  return { kind: "advance", label, ...(ms !== undefined && { ms }) };
}

function settling(child: string, name: string, outcome: Outcome): Input {
  return { kind: "settle", label: formatStep({ kind: "settle", target: child, case: name }), child, outcome };
}

export function withStubs(input: Input, guards: Decisions | undefined): Input {
  return guards === undefined ? input : { ...input, label: input.label + formatStubs(guards), guards };
}

/** After this input, a timer that starts again is due later than the one that it replaces. */
export const briefPause = { kind: "advance", label: waits.moment, ms: 1 } as const;

/** Whether a timer is pending, and none fires during `briefPause`. */
export const canPause = (world: World): boolean => (nextDueMs(world) ?? 0) > world.nowMs + briefPause.ms;

/** Returns the input that lets time pass until just before the next timer, if there is that much time. */
export function pauseAt(world: World): Input | undefined {
  const ms = (nextDueMs(world) ?? 0) - world.nowMs - 1;
  return ms > 0 ? waitFor(waits.almost, ms) : undefined;
}

/** Lists the results to try for stubbed guards in priority order: each guard as the first true one, and then all false. */
function stubCombinations(names: readonly string[]): Decisions[] {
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

/** Whether a transition's guard is the named guard or has it as an operand. `name` may also be the transition's id. */
export function usesGuard({ id, guardText, conditions }: TransitionInfo, name: string): boolean {
  return id === name || guardText === name || conditions.some((one) => one.endsWith(`.${name}`));
}

/** Whether the stub `name` is that of a `check`, and a transition runs an `enqueueActions` that names its guard. */
function mayCheck({ machine }: Chart, { definition }: TransitionInfo, name: string): boolean {
  const guard = name.slice("check(".length, -1);
  const checks = (action: unknown): boolean => String(builtinOf(action, machine)?.collect).includes(guard);
  return isCheckName(name) && actionsAround(definition).some(checks);
}

/** Returns an event type that matches a descriptor, or null for XState's internal events. A wildcard becomes the type `anything`. */
export function sendable(descriptor: string): string | null {
  if (descriptor === routeEvent) return descriptor;
  if (descriptor === "" || descriptor.startsWith("xstate.")) return null;
  if (descriptor === "*") return "anything";
  return descriptor.endsWith(".*") ? `${descriptor.slice(0, -1)}anything` : descriptor;
}
