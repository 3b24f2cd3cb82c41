/** The model: the data that is needed to explore a machine, such as example payloads, outcomes of invoked actors, and limits. */
import type {
  AnyEventObject,
  AnyMachineSnapshot,
  AnyStateMachine,
  ContextFrom,
  EventFromLogic,
  EventObject,
  InputFrom,
  MachineContext,
  SnapshotFrom,
  StateMachine,
} from "xstate";
import { checkMajorVersion, type MachineLike } from "#common/xstate-versions";
import type { Criterion } from "./criteria.ts";

/** An event's fields without `type`, or a function that computes them. The function returns `undefined` where the case does not apply. */
export type Payload<Context, P> =
  | P
  | ((args: {
      readonly context: Context;
      readonly snapshot: AnyMachineSnapshot;
      readonly nowMs: number;
    }) => P | undefined);

type EventOf<M extends AnyStateMachine> = EventFromLogic<M>;
type PayloadOf<Event, Type> = Omit<Extract<Event, { type: Type }>, "type">;

/** The named payload cases of each event type. An event without a payload needs no entry. */
export type EventCases<M extends AnyStateMachine> = {
  readonly [Type in EventOf<M>["type"]]?: Readonly<
    Record<string, Payload<ContextFrom<M>, PayloadOf<EventOf<M>, Type>>>
  >;
};

/** A result of an invoked actor: its output, its error, or a snapshot that it emits. */
export type Outcome = { readonly done: unknown } | { readonly error: unknown } | { readonly snapshot: unknown };

/** An event that the machine's environment sends some time after an effect. */
export interface Reaction {
  /** A later reaction with the same id replaces the earlier one. */
  readonly id: string;
  readonly afterMs: number;
  /** If true and a reaction with this id is pending, the later of the two due times is used. */
  readonly keepLater?: boolean;
  /** The event to send. Null cancels the pending reaction with this id. */
  readonly event: { readonly type: string } | null;
}

export interface Limits {
  /** The maximum number of abstract states to explore. Default 20,000. */
  readonly states?: number | undefined;
  /** The maximum number of abstract states per configuration, so that an unbounded counter cannot use up `states`. Default 400. */
  readonly perConfiguration?: number | undefined;
  /** Integers at the `abstract` paths count as equal from this value upward. By default all integers are distinct. */
  readonly number?: number | undefined;
  /** The maximum number of steps during exploration. Default 400,000. */
  readonly steps?: number | undefined;
}

/** As the type of a method, it leaves the model of one machine assignable to `Model`. */
type Invariant<Snapshot> = { holds(snapshot: Snapshot): boolean }["holds"];
type StepInvariant<Snapshot> = { holds(before: Snapshot, event: AnyEventObject, after: Snapshot): boolean }["holds"];

export interface ModelOptions<M extends AnyStateMachine> {
  /** The name of the model in file names and reports. Default: the machine's id. */
  readonly name?: string | undefined;
  readonly input?: InputFrom<M> | undefined;
  /** Several named inputs, as an alternative to `input`. Tests start the machine with each of them. */
  readonly inputs?: Readonly<Record<string, InputFrom<M>>> | undefined;
  readonly events?: EventCases<M> | undefined;
  /** Event types that only the machine itself raises. Tests never send them. */
  readonly internal?: readonly string[] | undefined;
  /** Named outcomes of invoked actors, keyed by id or `src`. By default an actor finishes without output, or fails if it has `onError`. */
  readonly outcomes?: Readonly<Record<string, Readonly<Record<string, Outcome>>>> | undefined;
  /** The part of the context that distinguishes states during exploration, as paths or as a function. Default: the whole context. */
  readonly abstract?:
    readonly string[] | ((context: ContextFrom<M>, snapshot: AnyMachineSnapshot) => unknown) | undefined;
  /** Selects the part of the context that tests assert after each step. Default: the whole context. */
  readonly observe?:
    ((context: ContextFrom<M>, snapshot: AnyMachineSnapshot) => Readonly<Record<string, unknown>>) | undefined;
  /** The environment's reaction to each effect, keyed by the effect's name. */
  readonly reactions?:
    | Readonly<Record<string, (params: never, args: { readonly context: ContextFrom<M> }) => Reaction | undefined>>
    | undefined;
  /** Durations in milliseconds by which tests advance the clock when no timer is pending. Guards that read the clock need them. */
  readonly waits?: readonly number[] | undefined;
  /** Guards whose results the tests stub, by name or by transition id. Use it for guards that depend on something outside the machine. */
  readonly outsideGuards?: readonly string[] | undefined;
  readonly limits?: Limits | undefined;
  /** The criteria to cover if `PlanOptions.cover` is absent. Default: `usualCriteria`. */
  readonly cover?: readonly Criterion[] | undefined;
  /** Reasons why items cannot be covered, keyed by item id. A trailing `*` is a wildcard. Covering such an item is an error. */
  readonly unreachable?: Readonly<Record<string, string>> | undefined;
  /**
   * Conditions by name. Each must return true in every snapshot at rest; one that throws has failed. A model with
   * nothing but rules and a `name` keeps the inferred payloads.
   */
  readonly invariants?: Readonly<Record<string, Invariant<SnapshotFrom<M>>>> | undefined;
  /**
   * Conditions by name. Each must return true for every step from one snapshot at rest to the next, also for those of
   * timers, of promises, and of events that the state ignores.
   */
  readonly stepInvariants?: Readonly<Record<string, StepInvariant<SnapshotFrom<M>>>> | undefined;
  /**
   * Goals by name. From every reachable snapshot whose status is not `done`, some sequence of inputs, possibly empty,
   * must lead to a snapshot for which the goal returns true.
   */
  readonly alwaysReachable?: Readonly<Record<string, Invariant<SnapshotFrom<M>>>> | undefined;
}

export interface Model<M extends AnyStateMachine = AnyStateMachine> extends ModelOptions<M> {
  readonly kind: "quorate.coverage.model";
  readonly machine: M;
  readonly name: string;
}

/** The type that a machine of another copy of XState would have in Quorate's copy. */
export type OwnTypeOf<M extends MachineLike> = M["transition"] extends (
  snapshot: never,
  event: infer Event extends EventObject,
  scope: never,
) => { readonly context: infer Context extends MachineContext }
  ? // oxlint-disable-next-line typescript/no-explicit-any -- a model does not depend on the other parameters
    StateMachine<Context, Event, any, any, any, any, any, any, any, InputOf<M>, any, any, any, any>
  : AnyStateMachine;

type InputOf<M extends MachineLike> = Parameters<M["getInitialSnapshot"]>[1];

/** As `defineModel`, for the values of a search or of a written test, whose names the chart may have lost since. */
export function modelOf(machine: AnyStateMachine, options: ModelOptions<AnyStateMachine> = {}): Model {
  checkMajorVersion(machine);
  return { ...options, kind: "quorate.coverage.model", machine, name: options.name ?? machine.id };
}

/** The options that describe a search. A model with any of them is not inferred. */
export const searchOptions = [
  "input",
  "inputs",
  "events",
  "internal",
  "outcomes",
  "abstract",
  "observe",
  "reactions",
  "waits",
  "outsideGuards",
  "limits",
  "cover",
  "unreachable",
] as const;

export const ruleOptions = ["invariants", "stepInvariants", "alwaysReachable"] as const;

export type Rules = Pick<AnyModel, (typeof ruleOptions)[number]>;

export function hasRules(model: Rules): boolean {
  return ruleOptions.some((name) => model[name] !== undefined);
}

/** Returns only the rules of a model. */
export function rulesOf(model: Rules): Rules {
  return Object.fromEntries(ruleOptions.flatMap((name) => (model[name] === undefined ? [] : [[name, model[name]]])));
}

export function hasOnlyRules(model: AnyModel): boolean {
  return hasRules(model) && searchOptions.every((name) => model[name] === undefined);
}

/** A model of any machine, for code that does not depend on the machine's types. */
export type AnyModel = Model<AnyStateMachine>;

export function isMachine(value: unknown): value is AnyStateMachine {
  return (
    typeof value === "object" &&
    value !== null &&
    "root" in value &&
    "implementations" in value &&
    typeof (value as { provide?: unknown }).provide === "function"
  );
}

export function isModel(value: unknown): value is AnyModel {
  return (
    typeof value === "object" &&
    value !== null &&
    (value as { kind?: unknown }).kind === "quorate.coverage.model" &&
    isMachine((value as { machine?: unknown }).machine)
  );
}

/** Whether a value is a model of something that is no machine, such as the stand-in of an import. */
export function isLostModel(value: unknown): boolean {
  return (
    typeof value === "object" &&
    value !== null &&
    Object.getOwnPropertyDescriptor(value, "kind")?.value === "quorate.coverage.model" &&
    !isModel(value)
  );
}
