/** The runtime of generated tests. It runs a chart on virtual time, and completes invoked actors with the model's outcomes. */
import { AssertionError } from "node:assert";
import { inspect } from "node:util";
import { leafPaths, readChart } from "../chart.ts";
import { Checkpoint } from "../in-place.ts";
import { startsOf } from "../plan/explore.ts";
import { Inputs, type Input } from "../plan/inputs.ts";
import type { AnyModel } from "../model.ts";
import { changesBetween, observed, withRemovals } from "../plan/plan.ts";
import { anything, matches } from "../values.ts";
import { addedFields, isNoise, without } from "./known-behaviour.ts";
import { messageOf, Stepper, type Effect, type Step, type World } from "../world.ts";

/** The assertions of `TestChart.is`, in addition to the states. */
export interface Seen {
  /** The effects since the previous assertion, in order. */
  readonly does?: readonly unknown[];
  /** The context fields that changed since the previous assertion. A removed field has the value `undefined`. */
  readonly now?: Readonly<Record<string, unknown>>;
  /** The whole observed context. */
  readonly context?: Readonly<Record<string, unknown>>;
  /** The status of the snapshot. Default `active`. */
  readonly status?: string;
  /** The output of a machine that is done. It is checked only if it is given. */
  readonly output?: unknown;
}

export interface Checks {
  /** The context fields that the tests know, with those of nested objects as `form.name`. Other fields are ignored. */
  readonly knownContext: readonly string[];
}

interface Engine {
  readonly stepper: Stepper;
  readonly inputs: Inputs;
}

const engines = new WeakMap<AnyModel, Engine>();

function engineOf(model: AnyModel): Engine {
  let engine = engines.get(model);
  if (engine === undefined) {
    const chart = readChart(model.machine);
    engines.set(model, (engine = { stepper: new Stepper(chart, model), inputs: new Inputs(chart, model) }));
  }
  return engine;
}

/** Starts the chart of a model. `start` selects an entry of the model's `inputs`. */
export function startChart(model: AnyModel, start = ""): TestChart {
  return new TestChart(model, start);
}

/** Returns a `startChart` whose assertions ignore anonymous actions, `log` actions, and the context fields that are not known. */
export function startChartWith(checks: Checks): typeof startChart {
  return (model, start) => new TestChart(model, start ?? "", checks);
}

export class TestChart {
  readonly #model: AnyModel;
  readonly #engine: Engine;
  #world: World;
  /** The world at the previous assertion. */
  #lastChecked: World;
  #effects: readonly Effect[];
  /** The fields whose maps or sets changed in place. Files of earlier releases do not list such changes. */
  readonly #optional = new Set<string>();
  #isStarting = true;
  /** Undefined if every action and every context field is checked. */
  readonly #checks: Checks | undefined;
  readonly #initialContext: unknown;
  /** The position of the test, for failure messages. */
  #position = "at the start";

  constructor(model: AnyModel, start: string, checks?: Checks) {
    this.#checks = checks;
    this.#model = model;
    this.#engine = engineOf(model);
    const input = Object.fromEntries(startsOf(model))[start];
    const step = this.#engine.stepper.start(input, start);
    if (step.error !== null) throw new Error(`the chart does not start: ${step.error}`);
    this.#world = this.#lastChecked = step.world;
    this.#initialContext = step.world.snapshot.context;
    this.#effects = this.#checked(step.effects);
  }

  /** Replays steps that another test asserts: events as in `send`, actor outcomes as `save=done`, and durations as `500 ms`. */
  after(...steps: readonly string[]): this {
    for (const step of steps) {
      const [, ms, guard] = /^([\d.]+) ms ?(.*)$/s.exec(step) ?? [];
      if (ms === undefined || this.#engine.inputs.named(this.#world, step) !== undefined) this.send(step);
      else this.advance(Number(ms), guard);
      this.#effects = [];
    }
    this.#lastChecked = this.#world;
    return this;
  }

  /** Sends an event: `CHANGE`, or `CHANGE:email` with the payload that the model calls `email`. */
  send(event: string): void {
    const [type = "", payloadCase = ""] = event.split(/:(.*)/s);
    this.#take(
      this.#engine.inputs.named(this.#world, event) ?? { kind: "send", label: event, type, payloadCase },
      event,
    );
  }

  /** Sends events that no active state handles, and asserts that nothing changes. */
  ignore(...events: readonly string[]): void {
    for (const event of events) {
      const before = this.#world;
      this.send(event);
      this.#assertUnchanged(before, `${event} is ignored`);
    }
  }

  /** Delivers a named outcome from the model's `outcomes` for a running actor. */
  settle(actor: string, outcome: string): void {
    const label = `${actor}=${outcome}`;
    const input = this.#engine.inputs.named(this.#world, label);
    if (input === undefined)
      throw new Error(`no actor "${actor}" with the outcome "${outcome}" runs in ${statesOf(this.#world).join(", ")}`);
    this.#take(input, label);
  }

  /** Advances the clock, and asserts that nothing changes before the last millisecond. `guard` stubs guards, as in `if isOnline`. */
  advance(ms: number, guard = ""): void {
    const { stepper, inputs } = this.#engine;
    if (ms > 1) {
      const before = this.#world;
      this.#note(stepper.wait(before, ms - 1), `${ms - 1} ms`);
      this.#assertUnchanged(before, `nothing happens for ${ms - 1} ms`);
    }
    const last = (): Step => stepper.wait(this.#world, Math.min(ms, 1));
    this.#note(stepper.decided(inputs.stubsOf(` ${guard}`).guards, last), `${ms} ms`);
  }

  /** Asserts the active states, given as paths or path suffixes. Context fields that `now` does not list must be unchanged. */
  is(states: string | readonly string[], seen: Seen = {}): void {
    const { does = [], now = {}, context, status = "active" } = seen;
    const { snapshot } = this.#world;
    const wanted = [states].flat();
    const isThere = (path: string, at: number): boolean => `.${path}`.endsWith(`.${wanted[at] ?? path}`);
    const active = statesOf(this.#world);
    if (active.length !== wanted.length || !active.every(isThere)) this.#assert(active, wanted, "the states");
    this.#assert(snapshot.status, status, "the status");
    const described = this.#effects.map((effect) => describeEffect(effect, this.#engine.stepper.chart.actors));
    this.#assert(described, does, "the actions");
    const [old, current] = [this.#lastChecked, this.#world].map((world) => this.#known(observed(this.#model, world)));
    const changes = changesBetween(old ?? {}, current ?? {});
    for (const name of this.#optional) if (!(name in now)) delete changes[name];
    this.#optional.clear();
    for (const name of Object.keys(now)) if (now[name] === undefined) changes[name] = current?.[name];
    this.#assert(withRemovals(changes), withRemovals(now), "the changes of the context");
    if (context !== undefined) this.#assert(current, context, "the context");
    if ("output" in seen) this.#assert(snapshot.output, seen.output, "the output");
    this.#effects = [];
    this.#lastChecked = this.#world;
  }

  #take(input: Input, label: string): void {
    const taken = this.#engine.inputs.take(this.#engine.stepper, this.#world, input);
    if (taken === undefined) throw new Error(`the payload ${label} makes no sense in ${statesOf(this.#world).join()}`);
    this.#note(taken.step, label);
  }

  #note(step: Step, label: string): void {
    if (step.error !== null) throw new Error(`${label} threw: ${messageOf(step.error)}`);
    for (const one of step.mutated ?? [])
      if (this.#checks === undefined && (one instanceof Map || one instanceof Set))
        for (const [name, value] of Object.entries(observed(this.#model, this.#world)))
          if (new Checkpoint(value).contents.has(one)) this.#optional.add(name);
    this.#world = step.world;
    // The effects of the initial step are asserted only by a test that calls `is` before its first step.
    this.#effects = [...(this.#isStarting ? [] : this.#effects), ...this.#checked(step.effects)];
    this.#position = `after ${label}`;
    this.#isStarting = false;
  }

  #checked(effects: readonly Effect[]): readonly Effect[] {
    return this.#checks === undefined ? effects : effects.filter((effect) => !isNoise(effect, this.#model.machine));
  }

  /** Removes the unknown context fields from a value. */
  #known<T>(value: T): T {
    if (this.#checks === undefined) return value;
    const current = { ...(this.#world.snapshot.context as object), ...observed(this.#model, this.#world) };
    return without(value, addedFields(this.#checks.knownContext, this.#initialContext, current));
  }

  #assertUnchanged(before: World, what: string): void {
    this.#assert(statesOf(this.#world), statesOf(before), `${what}, but the states`);
    this.#assert(this.#effects, [], `${what}, but the actions`);
    this.#assert(observed(this.#model, this.#world), observed(this.#model, before), `${what}, but the context`);
  }

  #assert(found: unknown, wanted: unknown, what: string): void {
    const [actual, expected] = [this.#known(found), this.#known(wanted)];
    if (matches(actual, expected)) return;
    const brief = (value: unknown): string =>
      inspect(value, { breakLength: Infinity, compact: true, depth: 4 }).slice(0, 300);
    const message = `${this.#position}: ${what}: not as expected. Expected ${brief(expected)}, found ${brief(actual)}`;
    throw new AssertionError({ message, actual, expected, operator: "deepStrictEqual" });
  }
}

function statesOf({ snapshot }: World): string[] {
  return leafPaths(snapshot.value);
}

/** Converts an effect to its form in `does`: a name, or a pair of name and parameters. */
export function describeEffect({ type, params }: Effect, actors: ReadonlyMap<string, string>): unknown {
  const { id = "", src = "", input } = (params ?? {}) as { id?: string; src?: string; input?: unknown };
  if (type === "spawn") {
    if (src === "inline" && (id as unknown) === anything) return anything;
    const name = `start ${actors.get(id) ?? (src === "inline" ? id : src)}`;
    return input === undefined ? name : [name, input];
  }
  if (type === "stop") return (id as unknown) === anything ? anything : `stop ${actors.get(id) ?? id}`;
  return params === undefined ? type : [type, params];
}
