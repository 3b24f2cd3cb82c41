/** What written tests call: a chart without its host. Time passes when a test says so, and actors end as the model says. */
import { AssertionError } from "node:assert";
import { leafPaths, readChart } from "../chart.ts";
import { startsOf } from "../plan/explore.ts";
import { Inputs, readAnswers, type Input } from "../plan/inputs.ts";
import type { AnyModel } from "../model.ts";
import { expectationOf, observed } from "../plan/plan.ts";
import { matches } from "../values.ts";
import { messageOf, Stepper, type Effect, type Step, type World } from "../world.ts";

/** What a test sees after a step. */
export interface Seen {
  /** What the chart has asked for since the last look, in order. */
  readonly does?: readonly unknown[];
  /** What of the context has changed since the last look; `undefined` where a field is gone. */
  readonly now?: Readonly<Record<string, unknown>>;
  /** The whole context. */
  readonly context?: Readonly<Record<string, unknown>>;
  /** Default `active`. */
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

/** Starts the chart of a model. `start` names one of its `inputs`. */
export function startChart(model: AnyModel, start = ""): TestChart {
  return new TestChart(model, start);
}

export class TestChart {
  readonly #model: AnyModel;
  readonly #engine: Engine;
  #world: World;
  /** As it was at the last look. */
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

  /**
   * Goes a way that another test has looked at: events as in `send`, ends of actors as `save=done`, and times as `500 ms`.
   */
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

  /** Sends events that the chart does not handle here: nothing may happen. */
  ignore(...events: readonly string[]): void {
    for (const event of events) {
      const before = this.#world;
      this.send(event);
      this.#isAsBefore(before, `${event} is ignored`);
    }
  }

  /** An actor ends, or shows a snapshot, as `outcomes` of the model says. */
  settle(actor: string, outcome: string): void {
    const label = `${actor}=${outcome}`;
    const input = this.#engine.inputs.named(this.#world, label);
    if (input === undefined)
      throw new Error(`no actor "${actor}" with the outcome "${outcome}" runs in ${statesOf(this.#world).join(", ")}`);
    this.#take(input, label);
  }

  /** Lets time pass. Nothing may happen before all of it has. `guard`: what one says then that asks something outside. */
  advance(ms: number, guard = ""): void {
    const { stepper } = this.#engine;
    if (ms > 1) {
      const before = this.#world;
      this.#note(stepper.wait(before, ms - 1), `${ms - 1} ms`);
      this.#isAsBefore(before, `nothing happens for ${ms - 1} ms`);
    }
    const last = (): Step => stepper.wait(this.#world, Math.min(ms, 1));
    this.#note(stepper.decided(readAnswers(guard), last), `${ms} ms`);
  }

  /** Where the chart is now: states by their paths, or by the ends of them. What is not named must be as it was. */
  is(states: string | readonly string[], { does = [], now = {}, context, status = "active" }: Seen = {}): void {
    const { snapshot } = this.#world;
    const wanted = [states].flat();
    const isThere = (path: string, at: number): boolean => `.${path}`.endsWith(`.${wanted[at] ?? path}`);
    const active = statesOf(this.#world);
    if (active.length !== wanted.length || !active.every(isThere)) same(active, wanted, "the states");
    same(snapshot.status, status, "the status");
    const described = this.#effects.map((effect) => describeEffect(effect, this.#engine.stepper.chart.actors));
    same(described, does, "what the chart asks for");
    const { changes } = expectationOf(this.#model, this.#lastChecked, {
      world: this.#world,
      effects: [],
    } as never as Step);
    same(changes, now, "what has changed in the context");
    if (context !== undefined) same(observed(this.#model, this.#world), context, "the context");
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
    // What is asked for at the start is told to those who look at the start.
    this.#effects = [...(this.#isStarting ? [] : this.#effects), ...step.effects];
    this.#isStarting = false;
  }

  #isAsBefore(before: World, what: string): void {
    same(statesOf(this.#world), statesOf(before), what);
    same(this.#effects, [], what);
    same(observed(this.#model, this.#world), observed(this.#model, before), what);
  }
}

function statesOf({ snapshot }: World): string[] {
  return leafPaths(snapshot.value);
}

function same(actual: unknown, expected: unknown, what: string): void {
  if (matches(actual, expected)) return;
  throw new AssertionError({ message: `${what}: not as expected`, actual, expected, operator: "deepStrictEqual" });
}

/** An effect as tests write it: its name, or its name with parameters. */
export function describeEffect({ type, params }: Effect, actors: ReadonlyMap<string, string>): unknown {
  const { id = "", src = "", input } = (params ?? {}) as { id?: string; src?: string; input?: unknown };
  if (type === "spawn") {
    const name = `start ${actors.get(id) ?? (src === "inline" ? id : src)}`;
    return input === undefined ? name : [name, input];
  }
  if (type === "stop") return `stop ${actors.get(id) ?? id}`;
  return params === undefined ? type : [type, params];
}
