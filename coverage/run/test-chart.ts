/** The runtime of generated tests. It runs a chart on virtual time, and completes invoked actors with the model's outcomes. */
import { AssertionError } from "node:assert";
import { leafPaths, readChart } from "../chart.ts";
import { startsOf } from "../plan/explore.ts";
import { Inputs, parseStubs, type Input } from "../plan/inputs.ts";
import type { AnyModel } from "../model.ts";
import { expectationOf, observed } from "../plan/plan.ts";
import { matches } from "../values.ts";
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

export class TestChart {
  readonly #model: AnyModel;
  readonly #engine: Engine;
  #world: World;
  /** The world at the previous assertion. */
  #lastChecked: World;
  #effects: readonly Effect[];
  #isStarting = true;

  constructor(model: AnyModel, start: string) {
    this.#model = model;
    this.#engine = engineOf(model);
    const input = Object.fromEntries(startsOf(model))[start];
    const step = this.#engine.stepper.start(input);
    if (step.error !== null) throw new Error(`the chart does not start: ${step.error}`);
    this.#world = this.#lastChecked = step.world;
    this.#effects = step.effects;
  }

  /** Replays steps that another test asserts: events as in `send`, actor outcomes as `save=done`, and durations as `500 ms`. */
  after(...steps: readonly string[]): this {
    for (const step of steps) {
      const [, ms, guard] = /^(\d+) ms ?(.*)$/s.exec(step) ?? [];
      if (ms === undefined) this.send(step);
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
    const { stepper } = this.#engine;
    if (ms > 1) {
      const before = this.#world;
      this.#note(stepper.wait(before, ms - 1), `${ms - 1} ms`);
      this.#assertUnchanged(before, `nothing happens for ${ms - 1} ms`);
    }
    const last = (): Step => stepper.wait(this.#world, Math.min(ms, 1));
    this.#note(stepper.decided(parseStubs(guard), last), `${ms} ms`);
  }

  /** Asserts the active states, given as paths or path suffixes. Context fields that `now` does not list must be unchanged. */
  is(states: string | readonly string[], { does = [], now = {}, context, status = "active" }: Seen = {}): void {
    const { snapshot } = this.#world;
    const wanted = [states].flat();
    const isThere = (path: string, at: number): boolean => `.${path}`.endsWith(`.${wanted[at] ?? path}`);
    const active = statesOf(this.#world);
    if (active.length !== wanted.length || !active.every(isThere)) assertMatches(active, wanted, "the states");
    assertMatches(snapshot.status, status, "the status");
    const described = this.#effects.map((effect) => describeEffect(effect, this.#engine.stepper.chart.actors));
    assertMatches(described, does, "what the chart asks for");
    const { changes } = expectationOf(this.#model, this.#lastChecked, {
      world: this.#world,
      effects: [],
    } as never as Step);
    assertMatches(changes, now, "what has changed in the context");
    if (context !== undefined) assertMatches(observed(this.#model, this.#world), context, "the context");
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
    this.#world = step.world;
    // The effects of the initial step are asserted only by a test that calls `is` before its first step.
    this.#effects = [...(this.#isStarting ? [] : this.#effects), ...step.effects];
    this.#isStarting = false;
  }

  #assertUnchanged(before: World, what: string): void {
    assertMatches(statesOf(this.#world), statesOf(before), what);
    assertMatches(this.#effects, [], what);
    assertMatches(observed(this.#model, this.#world), observed(this.#model, before), what);
  }
}

function statesOf({ snapshot }: World): string[] {
  return leafPaths(snapshot.value);
}

function assertMatches(actual: unknown, expected: unknown, what: string): void {
  if (matches(actual, expected)) return;
  throw new AssertionError({ message: `${what}: not as expected`, actual, expected, operator: "deepStrictEqual" });
}

/** Converts an effect to its form in `does`: a name, or a pair of name and parameters. */
export function describeEffect({ type, params }: Effect, actors: ReadonlyMap<string, string>): unknown {
  const { id = "", src = "", input } = (params ?? {}) as { id?: string; src?: string; input?: unknown };
  if (type === "spawn") {
    const name = `start ${actors.get(id) ?? (src === "inline" ? id : src)}`;
    return input === undefined ? name : [name, input];
  }
  if (type === "stop") return `stop ${actors.get(id) ?? id}`;
  return params === undefined ? type : [type, params];
}
