/**
 * Runs a chart as pure steps over a `World`: a snapshot, virtual time, pending timers, and invoked actors that never start. Actions
 * are not executed; a step returns them as data, from which `callsOf` runs the plain ones dry.
 *
 * The stepper calls `machine.transition` with its own actor scope. The machine may come from another copy of XState:
 * the actors that are created here use it only through the interface of all actor logic.
 */
import { createActor, fromTransition } from "quorate-xstate";
import type { AnyActorRef, AnyMachineSnapshot, InspectionEvent } from "xstate";
import {
  transitionsTaken,
  allowDuplicateSystemIds,
  DeferredActions,
  type ExecutableAction,
  type RaiseParams,
  type ReportedAction,
  type SendToParams,
  type SpawnParams,
} from "#common/xstate-internals";
import { freeze, stored } from "./freeze.ts";
import { isCheckName, stubChecks } from "./actions.ts";
import { activePaths, type Chart, type Decisions, type GuardOutcome, originalOf } from "./chart.ts";
import type { AnyModel, Outcome, Reaction } from "./model.ts";
import { Checkpoint, copyPlain } from "./in-place.ts";
import { isAnonymous } from "./known-behaviour.ts";
import { standInForSystemActors } from "./system-actors.ts";
import { isActorRef } from "./values.ts";
import { type History, withoutPreempted } from "#common/xstate-conflicts";
import { type GivenState, startedIn } from "./given-state.ts";
import { giveClasses } from "./error-classes.ts";
import { dryFunctionOf, type PlainAction } from "./dry-run.ts";
import { parseStep } from "./step.ts";

export interface AnyEvent {
  readonly type: string;
  readonly [name: string]: unknown;
}

export interface Effect {
  readonly type: string;
  readonly params?: unknown;
}

export interface PendingTimer {
  readonly id: string;
  readonly event: AnyEvent;
  readonly dueMs: number;
  /** The delay with which the machine has started the timer. */
  readonly delayMs?: number;
  /** Timers due at the same time fire in this order. */
  readonly order: number;
  /** Whether `cancel` misses the timer. XState forgets an id when another timer with it starts or fires. */
  readonly isDetached?: true;
  /** Whether the timer belongs to one of the model's `reactions`. */
  readonly isReaction?: true;
}

export interface World {
  readonly snapshot: AnyMachineSnapshot;
  readonly nowMs: number;
  readonly timers: readonly PendingTimer[];
  /** The references of the invoked actors that have completed. */
  readonly settled: ReadonlySet<unknown>;
  readonly order: number;
  /** The number of events that have taken a transition. It seeds the random numbers of the next step. */
  readonly events: number;
  /** The items in the stubs of the browser's storage. */
  readonly storage?: typeof stored.items | undefined;
}

/** A snapshot that a subscriber sees, with the event that has led to it. */
export interface Rest {
  readonly event: AnyEvent;
  readonly snapshot: AnyMachineSnapshot;
}

export interface Step {
  readonly world: World;
  /** The ids of the transitions taken, in order. */
  readonly taken: readonly string[];
  readonly outcomes: readonly GuardOutcome[];
  readonly effects: readonly Effect[];
  /** The plain actions that have code. One is null if XState, before 5.19, does not report its arguments. */
  readonly plain?: readonly (TimedAction | null)[];
  /** The named delays that have started, if their durations do not tell them apart. */
  readonly delays?: readonly string[];
  /** The paths of all states that were active in any microstep. */
  readonly visited: ReadonlySet<string>;
  /** The message if a guard or action threw or the machine failed, else null. A failed step leaves the world unchanged. */
  readonly error: string | null;
  /** The containers that the step changed in place. They have their old contents again, and `world` has changed copies. */
  readonly mutated?: readonly object[];
  /** The snapshot after each event of the step. Simultaneous timers and events to the machine itself give several. */
  readonly rests?: readonly Rest[];
  /** The exception behind `error`. */
  readonly thrown?: unknown;
}

interface TimedAction extends PlainAction {
  readonly nowMs: number;
  readonly seed: number;
}

/** Timers without a delay may follow each other for ever in a real actor, but a step cannot. */
export class EndlessTimers extends Error {}

/** A step with more microsteps is treated as an infinite loop. */
const maxMicrosteps = 1000;
/** The maximum number of events that a machine may send to itself in one step. */
const maxOwnEvents = 200;

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

interface WorldDraft extends Mutable<World> {
  timers: PendingTimer[];
  readonly taken: string[];
  readonly outcomes: GuardOutcome[];
  readonly effects: Effect[];
  readonly plain: (TimedAction | null)[];
  readonly delays: string[];
  readonly visited: Set<string>;
  /** The queue of events that the machine has sent to itself. */
  readonly own: AnyEvent[];
  readonly rests: Rest[];
}

export class Stepper {
  readonly chart: Chart;
  readonly #model: AnyModel & { readonly givenState?: GivenState };
  readonly #self: AnyActorRef;
  readonly #parent: AnyActorRef;
  readonly #scope: never;
  readonly #deferred: DeferredActions;
  /** The microsteps of each actor in the current macrostep. Only the newest versions of XState can limit them. */
  readonly #microsteps = new Map<unknown, number>();
  #actions: ReportedAction[] = [];
  #draft: WorldDraft | null = null;
  /** The history value before the current microstep. */
  #history: History | undefined;
  /** The state value whose states the current macrostep has last noted. */
  #visitedValue: unknown;
  /** The number of steps taken so far. */
  count = 0;

  constructor(chart: Chart, model: AnyModel) {
    this.chart = chart;
    this.#model = model;
    if (model.outsideGuards?.some(isCheckName)) stubChecks(chart);
    standInForSystemActors(chart.machine);
    // The machine gets a parent, so that `sendParent` works. The parent's inspector receives every microstep.
    const parent = createActor(fromTransition((state) => state, null));
    this.#parent = parent;
    allowDuplicateSystemIds(parent.system);
    this.#deferred = new DeferredActions(parent.system, (action) => void this.#actions.push(action));
    parent.system.inspect({ next: (event) => this.#inspected(event) });
    const input = model.input ?? Object.values(model.inputs ?? {})[0];
    const checkpoint = new Checkpoint(chart.machine.config.context, input);
    this.#self = freeze(0, 0, () => createActor(chart.machine, { parent, id: chart.machine.id, input } as never));
    checkpoint.restore();
    this.#scope = this.#deferred.scopeOf(this.#self);
  }

  /** Starts the machine. The `name` of an entry of `inputs` can stub guards, as in `default if isOnline`. */
  start(input: unknown, name = ""): Step {
    const draft = draftOf({
      snapshot: undefined as never,
      nowMs: 0,
      timers: [],
      settled: new Set(),
      order: 0,
      events: 0,
    });
    const { machine } = this.chart;
    const { givenState } = this.#model;
    for (const path of givenState?.paths ?? this.chart.initial) draft.visited.add(path);
    const start = (): AnyMachineSnapshot => machine.getInitialSnapshot(this.#scope, input);
    const initial = givenState === undefined ? start : () => startedIn(machine, givenState, start);
    const { guards } = parseStep(name, this.#model, "start");
    const run = (): void => {
      this.#macrostep(draft, initial);
      draft.rests.push({ event: { type: "xstate.init", input }, snapshot: draft.snapshot });
      if (draft.own.length > 0) this.#receive(draft, draft.own.shift() as AnyEvent);
    };
    return this.decided(guards, () => this.#run(draft, null, input, run));
  }

  send(world: World, event: AnyEvent): Step {
    return this.#on(world, event, (draft) => this.#receive(draft, event));
  }

  /** Runs `step` with the results of some guards stubbed. */
  decided<T>(guards: Decisions | undefined, step: () => T): T {
    if (guards === undefined) return step();
    this.chart.decisions = guards;
    try {
      return step();
    } finally {
      this.chart.decisions = {};
    }
  }

  /** Advances the clock to the next timer. */
  advance(world: World): Step {
    return this.wait(world);
  }

  /** Advances the clock by `ms`, or else to the next timer, and fires each timer at its due time. */
  wait(world: World, ms = (nextDueMs(world) ?? world.nowMs) - world.nowMs): Step {
    return this.#on(world, null, (draft) => {
      const until = world.nowMs + ms;
      for (let fired = 0; ; fired += 1) {
        const timer = earliest(draft.timers.filter(({ dueMs }) => dueMs <= until));
        if (timer === undefined) break;
        if (fired > maxOwnEvents + world.timers.length)
          throw new EndlessTimers(`timers of no delay follow each other without end (${maxOwnEvents} so far)`);
        draft.nowMs = Math.max(draft.nowMs, timer.dueMs);
        draft.timers = detached(
          draft.timers.filter((other) => other !== timer),
          timer.id,
        );
        this.#receive(draft, timer.event);
      }
      draft.nowMs = until;
    });
  }

  /** Delivers an invoked actor's output, error or snapshot to the machine. */
  settle(world: World, child: string, outcome: Outcome): Step {
    return this.settled(world, child, outcomeEvent(child, outcome), !("snapshot" in outcome));
  }

  /** Like `settle`, but takes the ready-made event. If `isEnd` is true, the actor counts as completed afterwards. */
  settled(world: World, child: string, event: AnyEvent, isEnd: boolean): Step {
    return this.#on(world, event, (draft) => {
      const ref = (world.snapshot.children as Readonly<Record<string, unknown>>)[child];
      if (isEnd) draft.settled = new Set([...world.settled, ref]);
      this.#receive(draft, event);
    });
  }

  #on(world: World, payload: unknown, run: (draft: WorldDraft) => void): Step {
    const draft = draftOf(world);
    return this.#run(draft, world, giveClasses(payload, originalOf(this.chart)), () => run(draft));
  }

  #run(draft: WorldDraft, before: World | null, payload: unknown, run: () => void): Step {
    const given = before === null && this.#model.givenState?.context;
    const checkpoint = new Checkpoint((before?.snapshot ?? this.chart.machine.config).context, payload, given);
    this.count += 1;
    this.#draft = draft;
    let error: string | null = null;
    let thrown: unknown;
    try {
      run();
      thrown = draft.snapshot.error;
      if (draft.snapshot.status === "error")
        error = `the machine stopped with an error: ${messageOf(draft.snapshot.error)}`;
    } catch (caught) {
      thrown = caught;
      error = messageOf(caught);
    } finally {
      this.#draft = null;
      this.chart.outcomes.length = 0;
    }
    const mutated = checkpoint.restore(() => {
      const { context, output } = (draft.snapshot ?? {}) as Partial<AnyMachineSnapshot>;
      const [values, effects, plain] = copyPlain([{ context, output }, draft.effects, draft.plain] as const);
      Object.assign(draft, { effects, plain, snapshot: { ...draft.snapshot, ...values } });
      const last = draft.rests.pop();
      if (last !== undefined) draft.rests.push({ event: last.event, snapshot: draft.snapshot });
    });
    const { taken, outcomes, effects, visited, rests, snapshot, nowMs, settled, order, events, storage } = draft;
    const timers = snapshot?.status === "active" ? draft.timers : [];
    const after = { snapshot, nowMs, timers, settled, order, events, storage };
    const world = error !== null && before !== null ? before : after;
    const { plain, delays } = draft;
    return { world, taken, outcomes, effects, plain, delays, visited, error, mutated, rests, thrown };
  }

  #receive(draft: WorldDraft, event: AnyEvent): void {
    this.#handle(draft, event);
    for (let sent = 0; draft.own.length > 0; sent += 1) {
      if (sent > maxOwnEvents)
        throw new Error(`the machine sends events to itself without end (${maxOwnEvents} so far)`);
      this.#handle(draft, draft.own.shift() as AnyEvent);
    }
  }

  #handle(draft: WorldDraft, event: AnyEvent): void {
    // A machine that is done ignores all events.
    if (draft.snapshot.status !== "active") return;
    const taken = draft.taken.length;
    const { snapshot } = draft;
    this.#self.getSnapshot = () => snapshot;
    this.#macrostep(draft, () => this.chart.machine.transition(snapshot, event, this.#scope));
    draft.rests.push({ event, snapshot: draft.snapshot });
    if (draft.taken.length > taken) draft.events += 1;
  }

  #macrostep(draft: WorldDraft, step: () => AnyMachineSnapshot): void {
    this.#actions = [];
    this.#microsteps.clear();
    this.#visitedValue = undefined;
    this.#history = draft.snapshot?.historyValue;
    const { outcomes, delays } = this.chart;
    outcomes.length = delays.length = 0;
    try {
      freeze(draft.nowMs, draft.events, () => {
        stored.items = draft.storage ?? stored.items;
        Object.assign(draft, { snapshot: this.#deferred.during(step), storage: stored.items });
      });
      draft.delays.push(...delays);
      if (draft.snapshot.value !== this.#visitedValue) this.#visit(draft, draft.snapshot);
      for (const action of this.#actions) this.#take(draft, action);
    } finally {
      draft.outcomes.push(...outcomes);
    }
  }

  #inspected(event: InspectionEvent): void {
    this.#deferred.inspect(event);
    if (event.type !== "@xstate.microstep") return;
    const microsteps = (this.#microsteps.get(event.actorRef) ?? 0) + 1;
    this.#microsteps.set(event.actorRef, microsteps);
    if (microsteps > maxMicrosteps)
      throw new Error(
        `Infinite loop: eventless transitions or raised events follow each other without end (${maxMicrosteps} so far)`,
      );
    const draft = this.#draft;
    if (draft === null || event.actorRef !== this.#self) return;
    const executed = withoutPreempted(transitionsTaken(event), this.#history);
    this.#history = (event.snapshot as AnyMachineSnapshot).historyValue;
    for (const definition of executed) {
      const id = this.chart.idOf(definition);
      if (id !== undefined) draft.taken.push(id);
    }
    this.#visit(draft, event.snapshot as AnyMachineSnapshot);
  }

  #visit(draft: WorldDraft, { value }: AnyMachineSnapshot): void {
    this.#visitedValue = value;
    for (const path of activePaths(value)) draft.visited.add(path);
  }

  /** Interprets an action: it starts or cancels a timer, queues an event for the machine itself, or records an effect. */
  #take(draft: WorldDraft, action: ReportedAction): void {
    const { type, params } = action;
    switch (type) {
      case "xstate.raise": {
        const { event, id, delay } = params as RaiseParams;
        if (typeof delay === "number") this.#arm(draft, id ?? `raise.${draft.order}`, event, delay);
        return;
      }
      case "xstate.cancel": {
        const { sendId } = params as { readonly sendId: string };
        draft.timers = draft.timers.filter((timer) => timer.id !== sendId || timer.isDetached);
        return;
      }
      case "xstate.sendTo": {
        const { to, event, id, delay } = params as SendToParams;
        if (to === this.#self && typeof delay === "number") this.#arm(draft, id ?? `send.${draft.order}`, event, delay);
        else if (to === this.#self) draft.own.push(event);
        else {
          const later = typeof delay === "number" ? { delay } : {};
          this.#recordEffect(draft, { type: "sendTo", params: { to: this.#nameOf(to), event, ...later } });
        }
        return;
      }
      case "xstate.spawnChild": {
        const { id, actorRef, src, input } = params as SpawnParams;
        const name = typeof src === "string" ? src : "inline";
        this.#recordEffect(draft, {
          type: "spawn",
          params: { id: actorRef?.id ?? id ?? "", src: name, ...(input === undefined ? {} : { input }) },
        });
        return;
      }
      case "xstate.stopChild":
        if (isActorRef(params)) this.#recordEffect(draft, { type: "stop", params: { id: params.id } });
        return;
      case "xstate.emit":
        this.#recordEffect(draft, { type: "emit", params: (params as { readonly event: unknown }).event });
        return;
      case "xstate.log":
        this.#recordEffect(draft, { type: "log", params: (params as { readonly value: unknown }).value });
        return;
      default:
        this.#recordEffect(draft, params === undefined ? { type } : { type, params });
        this.#notePlain(draft, action);
    }
  }

  #notePlain(draft: WorldDraft, { type, params, exec, info }: ReportedAction & Partial<ExecutableAction>): void {
    const { actions } = originalOf(this.chart).implementations;
    if (info === undefined && (isAnonymous({ type }, this.chart.machine) || dryFunctionOf(actions[type]) !== null))
      draft.plain.push(null);
    if (info === undefined || exec === undefined || dryFunctionOf(exec) === null) return;
    const { nowMs, events: seed } = draft;
    const action = { type, run: exec, context: info.context, event: info.event, params, nowMs, seed };
    draft.plain.push(action);
    const { observeAction } = this.chart;
    if (observeAction !== undefined) freeze(nowMs, seed, () => observeAction(action));
  }

  #nameOf(to: AnyActorRef | undefined): string {
    if (to === undefined) return "nobody";
    return to === this.#parent ? "parent" : to.id;
  }

  #arm(draft: WorldDraft, id: string, event: AnyEvent, delayMs: number): void {
    if (draft.timers.some((timer) => timer.id === id)) draft.timers = detached(draft.timers, id);
    draft.order += 1;
    draft.timers.push({ id, event, delayMs, dueMs: draft.nowMs + Math.max(0, delayMs), order: draft.order });
  }

  #recordEffect(draft: WorldDraft, effect: Effect): void {
    draft.effects.push(effect);
    const react = this.#model.reactions?.[effect.type];
    if (react === undefined) return;
    const reaction: Reaction | undefined = react(effect.params as never, { context: draft.snapshot.context as never });
    if (reaction === undefined) return;
    const { id, afterMs, event, keepLater } = reaction;
    const waiting = draft.timers.find((timer) => timer.id === id);
    draft.timers = draft.timers.filter((timer) => timer.id !== id);
    if (event === null) return;
    draft.order += 1;
    const dueMs = draft.nowMs + afterMs;
    draft.timers.push({
      id,
      event: event as AnyEvent,
      dueMs: keepLater === true ? Math.max(dueMs, waiting?.dueMs ?? 0) : dueMs,
      order: draft.order,
      isReaction: true,
    });
  }
}

function detached(timers: readonly PendingTimer[], id: string): PendingTimer[] {
  return timers.map((timer) => (timer.id === id ? { ...timer, isDetached: true } : timer));
}

function earliest(timers: readonly PendingTimer[]): PendingTimer | undefined {
  return [...timers].sort((a, b) => a.dueMs - b.dueMs || a.order - b.order)[0];
}

/** Lists the fields one by one, because V8 spreads objects into a larger one many times slower. */
function draftOf({ snapshot, nowMs, timers, settled, order, events, storage }: World): WorldDraft {
  return {
    snapshot,
    nowMs,
    timers: [...timers],
    settled,
    order,
    events,
    storage,
    taken: [],
    outcomes: [],
    effects: [],
    plain: [],
    delays: [],
    visited: new Set(),
    own: [],
    rests: [],
  };
}

export function messageOf(thrown: unknown): string {
  if (thrown instanceof Error) return thrown.message;
  // An object without a prototype has no text.
  return typeof thrown === "object" && thrown !== null && !("toString" in thrown) ? "an object" : String(thrown);
}

export function outcomeEvent(child: string, outcome: Outcome): AnyEvent {
  if ("snapshot" in outcome) return { type: `xstate.snapshot.${child}`, snapshot: outcome.snapshot };
  if ("error" in outcome) return { type: `xstate.error.actor.${child}`, error: outcome.error, actorId: child };
  return { type: `xstate.done.actor.${child}`, output: outcome.done, actorId: child };
}

export function nextDueMs(world: World): number | null {
  return world.timers.length === 0 ? null : Math.min(...world.timers.map(({ dueMs }) => dueMs));
}

/** XState numbers the children without an id anew in each run, as `x:7`. */
export const isAnonymousId = (id: string): boolean => /^x:\d+$/.test(id);

/** Lists the invoked and spawned actors that have not completed. */
export function liveChildren(world: World): { readonly id: string; readonly src: string }[] {
  return Object.entries(world.snapshot.children as Readonly<Record<string, AnyActorRef | undefined>>)
    .filter(([, ref]) => ref !== undefined && !world.settled.has(ref))
    .map(([id, ref]) => ({ id, src: typeof ref?.src === "string" ? ref.src : "" }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Returns the logic of a child actor. */
export function logicOf({ snapshot }: World, child: string): unknown {
  return (snapshot.children as Readonly<Record<string, { readonly logic?: unknown } | undefined>>)[child]?.logic;
}
