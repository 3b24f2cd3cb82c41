/** Creates the XState actors of a node, with the node's clock. */
import {
  createActor,
  type AnyActorLogic,
  type AnyActorRef,
  type AnyStateMachine,
  type Actor,
  type InputFrom,
} from "quorate-xstate";
import type { Clock, TimerHandle } from "#protocol/ports";

/** Adapts the `Clock` port to XState's clock interface. */
export function chartClock(clock: Clock) {
  return {
    setTimeout: (callback: () => void, delayMs: number): TimerHandle => clock.setTimer(callback, delayMs),
    clearTimeout: (handle: TimerHandle): void => clock.clearTimer(handle),
  };
}

export interface RunOptions<Logic extends AnyActorLogic> {
  readonly id: string;
  readonly clock: Clock;
  readonly input?: InputFrom<Logic>;
  /** Called after each step of the actor. */
  stepped?(): void;
  /** Called when the machine reaches a final state. */
  ended?(): void;
  /** Called when a guard or an action throws. The actor is stopped. */
  crashed(error: unknown): void;
}

type Effects = Readonly<Record<string, (args: { readonly self: AnyActorRef }, params: unknown) => void>>;
type Delays = Readonly<Record<string, (args: { readonly self: AnyActorRef; readonly context: unknown }) => number>>;

type Provided<Logic extends AnyStateMachine> = Required<Parameters<Logic["provide"]>[0]>;

/** An implementation of each effect that a chart declares in `Declared`, such as `peerEffects`. */
export type EffectsOf<Logic extends AnyStateMachine, Declared> = {
  readonly [Name in keyof Declared]: NonNullable<Provided<Logic>["actions"][Name & keyof Provided<Logic>["actions"]]>;
};

/** A shared machine, plus the action and delay implementations of one actor. */
export interface Hosted<Logic extends AnyStateMachine> {
  readonly logic: Logic;
  readonly effects: Effects;
  readonly delays: Delays;
}

/** Caches the results of `machine.provide`, by original machine and by the names of the provided actions and delays. */
const shared = new WeakMap<AnyStateMachine, Map<string, AnyStateMachine>>();
const hostOf = new WeakMap<AnyActorRef, { readonly effects: Effects; readonly delays: Delays }>();

/**
 * Works like `machine.provide` for one actor, but is cheaper. Each call of `provide` makes XState rebuild every transition, which costs as much as
 * several hundred steps. So `provide` is called only once, with actions and delays that look up their implementation by actor, and all actors share
 * the resulting machine.
 * @param declared the chart's table of effects. The compiler requires an action for each of them.
 */
export function hosted<Logic extends AnyStateMachine, Declared extends object>(
  machine: Logic,
  declared: Declared,
  implementations: {
    readonly actions: NoInfer<EffectsOf<Logic, Declared>>;
    /** Overrides the machine's delays. Each function is called when its delay starts, and returns milliseconds. */
    readonly delays?: Provided<Logic>["delays"];
  },
): Hosted<Logic> {
  const effects = implementations.actions as unknown as Effects;
  const delays = (implementations.delays ?? {}) as unknown as Delays;
  const names = Object.keys(declared);
  const delayNames = Object.keys(delays);
  const key = [...names, "|", ...delayNames].join(" ");
  const known = shared.get(machine) ?? new Map<string, AnyStateMachine>();
  let logic = known.get(key);
  if (logic === undefined) {
    const actions = Object.fromEntries(
      names.map((name) => [
        name,
        (args: { readonly self: AnyActorRef }, params: unknown) => hostOf.get(args.self)?.effects[name]?.(args, params),
      ]),
    );
    const delayLookups = Object.fromEntries(
      delayNames.map((name) => [
        name,
        (args: Parameters<Delays[string]>[0]) => hostOf.get(args.self)?.delays[name]?.(args) ?? 0,
      ]),
    );
    logic = machine.provide({ actions, delays: delayLookups } as Parameters<Logic["provide"]>[0]);
    shared.set(machine, known.set(key, logic));
  }
  return { logic: logic as Logic, effects, delays };
}

/** Creates an actor without starting it, so that the caller can register it with the tracer first. */
export function makeChart<Logic extends AnyStateMachine>(
  machine: Logic | Hosted<Logic>,
  options: RunOptions<Logic>,
): Actor<Logic> {
  const host = "effects" in machine ? machine : undefined;
  const logic = host === undefined ? (machine as Logic) : host.logic;
  const actor = createActor(logic, {
    id: options.id,
    clock: chartClock(options.clock) as never,
    ...(options.input === undefined ? {} : { input: options.input }),
  } as never) as Actor<Logic>;
  if (host !== undefined) hostOf.set(actor as AnyActorRef, host);
  actor.subscribe({
    next: () => options.stepped?.(),
    complete: () => options.ended?.(),
    error: (error: unknown) => options.crashed(error),
  });
  return actor;
}
