/** Executes the steps of the payload search on a traced copy of the chart. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { stubChecks, type Check } from "../engine/actions.ts";
import { originalOf, readChart, type Chart, type GuardRun, type TransitionInfo } from "../engine/chart.ts";
import { clockReads } from "../engine/freeze.ts";
import { defineModel } from "../engine/define-model.ts";
import { type Rules } from "../engine/model.ts";
import { declaredFor, matches } from "../engine/declared.ts";
import { sendable } from "../engine/inputs.ts";
import {
  liveChildren,
  nextDueMs,
  outcomeEvent,
  Stepper,
  type AnyEvent,
  type Step,
  type World,
} from "../engine/world.ts";
import { startMove, UsageAnalysis, type SearchMove } from "./analyze-usage.ts";
import { isEqual } from "../engine/values.ts";
import { literalsOfGuard, type AnyFunction } from "../engine/functions.ts";
import type { SourceFile } from "./source-file.ts";
import { Cases, type Action } from "./inferred-cases.ts";
import { attempt, join, probe, recordingProxy, spy, useAt } from "../engine/recording-proxy.ts";
import { Tracer, type Comparison } from "./tracer.ts";
import { failureOf, type Invariant, type Invariants, observing } from "../engine/evaluate.ts";
import type { Secrets } from "../engine/secrets.ts";
import { classField, giveClasses } from "../engine/error-classes.ts";
import type { SecondRun } from "../engine/second-run.ts";

/** A state that the search has reached. The chain of parents is the route to it. */
export interface Reached {
  readonly world: World;
  readonly parent: Reached | null;
  readonly action: Action;
  readonly depth: number;
  /** The message if the action threw, else null. A failed state is only used to repair the action's payload. */
  readonly error: string | null;
  /** The ids of the transitions that the action took. */
  readonly taken: readonly string[];
  /** Whether the state brought a numeric comparison closer to its other result. */
  isCloser?: boolean;
}

export interface Executed {
  readonly reached: Reached;
  readonly step: Step;
  readonly comparisons: readonly Comparison[];
  /** The ids of the transitions whose guards ran. */
  readonly guards: readonly string[];
  /** The named guards that actions checked, with their results. A guard that threw has none. */
  readonly checks: readonly Check[];
}

export interface FurtherRules extends Omit<Rules, "invariants"> {
  /**
   * Whether the payloads serve a search for faults, and no written test. Rules then also steer the search behind stubs,
   * and without rules it ends when the guards are covered.
   */
  readonly isForFaults?: boolean | undefined;
  /** The values that no payload may contain. */
  readonly secrets?: Secrets | undefined;
  readonly second?: SecondRun | undefined;
}

export function routeTo(reached: Reached): Reached[] {
  const route: Reached[] = [];
  for (let at: Reached | null = reached; at !== null; at = at.parent) route.unshift(at);
  return route;
}

/** A wait of one year, which outlasts the expiry times that guards check. */
export const yearMs = 31_536_000_000;

export class Executor {
  readonly chart: Chart;
  readonly tracer: Tracer;
  readonly usage: UsageAnalysis;
  readonly cases: Cases;
  /** The durations to wait where no timer is pending. The list is empty until a guard depends on the clock. */
  waits: readonly number[] = [];
  /** The number of actions attempted, including the impossible ones. */
  steps = 0;
  /** The ids of the transitions whose guards have read the context. */
  readonly readsContext = new Set<string>();
  /** The fields of payloads for which the search has left out a value, because it holds a secret. */
  readonly withheld = new Set<string>();
  /** The invariants that have not failed yet. The search treats each as a guard, with an id like a transition's. */
  readonly invariants: Map<string, Invariant>;
  /** Marks the comparisons of a step that involve a secret. */
  mark: ((reached: Reached, comparisons: readonly Comparison[]) => readonly Comparison[]) | undefined;
  readonly #stepper: Stepper;
  readonly #eventTypes: readonly string[];
  readonly #patterns = new Set<string>();
  readonly #literals: ReadonlySet<unknown>;
  readonly #isForFaults: boolean;
  readonly #secrets: Secrets | undefined;
  /** The beginning of the latest step, which the step invariants read. */
  readonly #latest: { before?: World["snapshot"] | undefined; event?: AnyEvent | undefined } = {};
  #guards: string[] = [];
  #checks: Check[] = [];

  constructor(
    machine: AnyStateMachine,
    source: SourceFile | string,
    invariants: Invariants = {},
    more: FurtherRules = {},
  ) {
    this.invariants = new Map(Object.entries(invariants).map(([name, one]) => [`invariant ${name}`, one]));
    const { stepInvariants = {}, alwaysReachable = {}, isForFaults = false } = more;
    const latest = this.#latest;
    for (const [name, holds] of Object.entries(stepInvariants))
      this.invariants.set(
        `step ${name}`,
        (after) => !latest.before || !latest.event || holds(latest.before, latest.event, after),
      );
    // The payloads that falsify the opposite of a goal are those that reach it.
    for (const [name, isGoal] of Object.entries(alwaysReachable))
      this.invariants.set(`goal ${name}`, (now) => !isGoal(now));
    this.#isForFaults = isForFaults;
    this.#secrets = more.secrets;
    this.chart = readChart(machine);
    this.#stepper = new Stepper(this.chart, { ...defineModel(machine), input: recordingProxy(new Map()) } as never);
    this.usage = new UsageAnalysis(
      this.chart,
      this.#stepper,
      typeof source === "string" ? { text: source } : source,
      [invariants, stepInvariants, alwaysReachable].flatMap((rules) => Object.values<unknown>(rules)),
    );
    this.#literals = new Set(this.usage.literals);
    stubChecks(this.chart, (check) => this.#checks.push(check));
    this.cases = new Cases(this.usage);
    this.#eventTypes = [...new Set(this.chart.transitions.flatMap((transition) => this.#typesFor(transition)))];
    this.tracer = new Tracer(this.chart, (id, run, pattern) => {
      this.#guards.push(id);
      if (this.#patterns.has(`${id} ${pattern}`)) return;
      // A guard reads further fields once its earlier checks pass, so each new path through it is examined.
      this.#patterns.add(`${id} ${pattern}`);
      const before = clockReads();
      const { deciding, contextUses } = this.usage;
      const noteRead = (path: string): void => {
        deciding.add(path);
        this.readsContext.add(id);
      };
      // An empty field is replaced by a recording proxy, which reveals the shape that the guard expects there.
      const noteShape = (path: string, value: unknown): unknown => {
        useAt(contextUses, path);
        return value === undefined || value === null ? recordingProxy(contextUses, path, {}, false) : undefined;
      };
      for (const note of [noteRead, noteShape]) {
        const call = (guard: AnyFunction, args: { readonly context: unknown }, params: unknown): unknown =>
          guard({ ...args, context: spy(args.context, note) }, params);
        probe(() => run({ call }));
      }
      if (clockReads() > before) this.waits = [yearMs];
    });
    this.tracer.checks = "sampled";
  }

  /** Lists the event types to send for a transition. For a wildcard, they include the matching strings of the machine's source. */
  #typesFor({ id, event }: TransitionInfo): string[] {
    const type = sendable(event);
    if (type === null || type === event) return type === null ? [] : [type];
    const texts = event === "*" ? literalsOfGuard(this.chart.guardOf(id), this.chart.machine) : this.usage.literals;
    return [
      type,
      ...texts
        .filter((text) => typeof text === "string")
        .filter((text) => /^[^*]+$/.test(text) && matches(event, text)),
    ];
  }

  /** Runs `work` without tracing the actions, whose branches mean nothing on recording proxies. */
  untraced<T>(work: () => T): T {
    this.tracer.checks = "never";
    const result = work();
    this.tracer.checks = "sampled";
    return result;
  }

  /** Lists the moves that have a transition in a world, and the passing of time. */
  movesAt(world: World): SearchMove[] {
    const isDeclared = (type: string): boolean => declaredFor(this.chart, world, type).length > 0;
    const moves: SearchMove[] = this.#eventTypes
      .filter(isDeclared)
      .map((type) => ({ kind: "send", key: type, type, child: "" }));
    for (const { id, src } of liveChildren(world)) {
      const name = this.chart.actors.get(id) ?? (src in this.chart.machine.implementations.actors ? src : id);
      for (const kind of ["done", "error", "snapshot"] as const) {
        const type = kind === "snapshot" ? `xstate.snapshot.${id}` : `xstate.${kind}.actor.${id}`;
        if (isDeclared(type)) moves.push({ kind, key: `xstate.${kind} ${name}`, type, child: id });
      }
    }
    const advance = { kind: "advance", key: "", type: "", child: "" } as const;
    if (world.snapshot.status !== "active") return [];
    return [...moves, ...(nextDueMs(world) === null ? this.waits.map((ms) => ({ ...advance, ms })) : [advance])];
  }

  /** Summarizes what distinguishes worlds apart from their state value and context: timers, running actors, history and waits. */
  pendingOf(world: World): string {
    const timers = world.timers.toSorted((a, b) => a.dueMs - b.dueMs);
    const history = Object.values(world.snapshot.historyValue as Record<string, AnyStateNode[]>).flat();
    const ids = [...timers, ...liveChildren(world).slice(0, 4), ...history].map(({ id }) => id);
    return `${ids.join()} ${world.nowMs >= yearMs}`;
  }

  /** Whether a step has led to another state, context, timer or actor. */
  hasChanged(before: World, after: World): boolean {
    const old = before.snapshot;
    const now = after.snapshot;
    const isSame =
      isEqual(old.value, now.value) &&
      before.storage === after.storage &&
      before.nowMs === after.nowMs &&
      this.pendingOf(before) === this.pendingOf(after);
    return !isSame || attempt(() => isEqual(old.context, now.context)) !== true;
  }

  /** Takes a step. Returns null if it is impossible. */
  run(parent: Reached | null, action: Action): Executed | null {
    this.steps += 1;
    for (const [path, sample] of action.one.samples)
      if ("value" in sample && this.#secrets?.areIn(sample.value)) {
        this.withheld.add(path);
        return null;
      }
    this.tracer.comparisons = [];
    this.#guards = [];
    this.#checks = [];
    const step = this.#step(parent?.world ?? null, action, (payload) => payload);
    if (step === null) return null;
    if (parent === null && step.error === null) this.usage.initialContext ??= step.world.snapshot.context;
    const reached = {
      world: step.world,
      parent,
      action,
      depth: (parent?.depth ?? 0) + 1,
      error: step.error,
      taken: step.taken,
    };
    const { comparisons } = this.tracer;
    for (const { operator, operands } of comparisons) {
      const [value, other] = this.#literals.has(operands[0]) ? operands.toReversed() : operands;
      if (/^[=!]=/.test(operator) && typeof other === "string" && this.#literals.has(other))
        this.usage.defaults.noteComparison(value, other);
    }
    const checked = this.#withInvariants(step, reached);
    return {
      reached,
      step: checked,
      comparisons: this.mark?.(reached, comparisons) ?? comparisons,
      guards: this.#guards,
      checks: this.#checks,
    };
  }

  /** Traces the invariants after a step, and adds their results to those of its guards. */
  #withInvariants(step: Step, reached: Reached): Step {
    if (this.invariants.size === 0 || step.error !== null) return step;
    const isStubbed = routeTo(reached).some(({ action }) => action.stubs !== undefined);
    if (isStubbed && !this.#isForFaults) return step;
    this.#latest.before = step.rests?.at(-2)?.snapshot ?? reached.parent?.world.snapshot;
    this.#latest.event = step.rests?.at(-1)?.event;
    const { world } = step;
    const { comparisons } = this.tracer;
    for (const [id, invariant] of this.invariants) {
      const value = failureOf(invariant, world) === undefined;
      const run: GuardRun = ({ call }) => call?.(invariant as AnyFunction, world.snapshot as never, undefined) === true;
      // The step's own comparisons may have filled the tracer's list.
      this.tracer.comparisons = [];
      observing(world, () => this.chart.observeGuard?.(id, run, value));
      comparisons.push(...this.tracer.comparisons);
      // A failure behind a stub may be impossible, so the search goes on to look for one without.
      this.chart.outcomes.push({ transition: isStubbed ? `stubbed ${id}` : id, condition: "", value });
      if (!value && !isStubbed) this.invariants.delete(id);
    }
    return { ...step, outcomes: [...step.outcomes, ...this.chart.outcomes.splice(0)] };
  }

  /**
   * Replays a route with payloads that record their reads, and adds the fields that were missing to the templates. Returns the index
   * of the first step whose payload lacks a known field, or -1.
   */
  discoverFields(route: readonly Reached[]): number {
    let world: World | null = null;
    for (const reached of route) {
      const isOnRoute = (step: Step | null | undefined): step is Step =>
        step?.error === null && isEqual(step.taken, reached.taken);
      const own = reached.parent?.world ?? null;
      let step = this.#probe(world, reached);
      if (!isOnRoute(step) && world !== own) step = this.#probe(own, reached);
      // The proxies in a probe's context show what later steps read, but a proxy can also change a guard's result.
      world = isOnRoute(step) ? step.world : reached.world;
    }
    return route.findIndex(({ action }) => action.one.template !== this.usage.templateOf(action.move.key));
  }

  /** Takes a step of a route from `world`, with a payload that records its reads. */
  #probe(world: World | null, { action, error }: Reached): Step | null | undefined {
    const uses = this.usage.usesOf(action.move.key);
    const { template, samples } = action.one;
    const untyped = new Set<string>();
    /** Takes the step with a proxy in each missing field, and in the untyped field `only` or else in all of them. */
    const run = (only?: string): Step | null | undefined => {
      const note = (path: string, value: unknown): object | undefined => {
        const isSet = [...samples.keys()].some((set) => `${path}.`.startsWith(`${set}.`));
        if (isSet || /^(type|actorId)$|\.(stack|cause)$/.test(path)) return undefined;
        useAt(uses, path);
        if (samples.has(join(path, classField))) return undefined;
        if (template.isUntyped(path)) untyped.add(path);
        const isReplaced = value === undefined || (untyped.has(path) && (only ?? path) === path);
        return isReplaced ? recordingProxy(uses, path) : undefined;
      };
      this.steps += 1;
      const isList = (path: string): boolean => uses.has(join(path, "*"));
      return this.untraced(() => probe(() => this.#step(world, action, (payload) => spy(payload, note, isList))));
    };
    let step = run();
    // A proxy fails a check such as `typeof id === "string"`, so a step that throws is repeated with one proxy at a time.
    for (const path of untyped) if (error !== null && step?.error !== null) step = run(path);
    return step;
  }

  #step(world: World | null, { move, one, stubs }: Action, watch: (payload: unknown) => unknown): Step | null {
    const wrap = (payload: unknown): unknown => watch(giveClasses(payload, originalOf(this.chart)));
    const stepper = this.#stepper;
    const isEvent = world !== null && move.kind === "send";
    if (!isEvent && one.samples.size > 0 && this.cases.payload(one, {}) === null) return null;
    return stepper.decided(stubs, () => {
      if (world === null) return move === startMove ? stepper.start(wrap(this.cases.payload(one, {}))) : null;
      if (move.kind === "advance") {
        if ((nextDueMs(world) === null) === (move.ms === undefined)) return null;
        return stepper.wait(world, move.ms);
      }
      if (move.kind === "send") {
        const payload = this.cases.payload(one, world.snapshot.context);
        return payload === null
          ? null
          : stepper.send(world, wrap({ ...(payload as object), type: move.type }) as AnyEvent);
      }
      if (!liveChildren(world).some(({ id }) => id === move.child)) return null;
      const event = outcomeEvent(move.child, this.cases.outcomeOf(move, one));
      return stepper.settled(world, move.child, wrap(event) as AnyEvent, move.kind !== "snapshot");
    });
  }
}
