/** Prints what the tests of a plan assert about each step, and the long values that several steps share. */
import { observed, type Expectation, type SearchedPlan, type PlanStep } from "../plan/plan.ts";
import { changesByPath, type Change } from "../run/changes.ts";
import { isNoise } from "../engine/known-behaviour.ts";
import { withFieldsOf, writeFields, type Fields, type Shape } from "../run/known-fields.ts";
import { describeEffect } from "../run/test-chart.ts";
import {
  bodyLiteral,
  isMap,
  isSet,
  isVariableName,
  isWritable,
  keyLiteral,
  keyOf,
  literal,
  loosened,
  wrap,
  type LiteralOptions,
} from "../engine/values.ts";
import { namesFor, type Origin } from "./constant-names.ts";
import { withoutProse } from "./prose.ts";
import { causeOf, type Names } from "./titles.ts";

/** A value that is longer than this many characters and occurs more than once becomes a shared constant. */
const longValue = 60;
/** A value with more lines becomes a constant above the tests. */
const maxLines = 6;

/** What a step does, compared with the step before it. */
interface Difference {
  readonly entered: readonly string[];
  readonly changes: readonly Change[];
}

interface Style {
  readonly isStrict: boolean;
}

type Place = Pick<Origin, "label" | "state" | "steps">;

interface Constant extends Origin {
  /** The value's nesting depth. Inner values are declared first. */
  readonly depth: number;
  times: number;
  name?: string;
}

const writable = (value: unknown): unknown => loosened(value, isWritable);
const idOf = (value: unknown): string => keyOf(value, { opaque: "name" });

/** Lists the fields that the context has at any time in the tests. */
export function fieldsOf({ graph, model, tests }: SearchedPlan): Fields {
  const starts = graph.starts.flatMap(({ step: { world } }) => [world.snapshot.context, observed(model, world)]);
  const shape: Shape = new Map(starts.flatMap((one) => Object.keys(one ?? {}).map((name) => [name, undefined])));
  for (const { first, steps } of tests)
    for (const { changes } of [first, ...steps.map(({ expect }) => expect)])
      for (const [name, value] of Object.entries(changes))
        shape.set(name, withFieldsOf(writable(value), shape.get(name)));
  return writeFields(shape);
}

export class Assertions {
  readonly #plan: SearchedPlan;
  readonly #style: Style;
  readonly #names: Names;
  readonly #differences = new Map<PlanStep, Difference>();
  readonly #constants = new Map<string, Constant>();
  readonly #options: LiteralOptions = { nameOf: (value) => this.#constants.get(idOf(value))?.name };

  /** @param declared the names that the file already has. Those of the constants are added. */
  constructor(plan: SearchedPlan, style: Style, names: Names, declared: Set<string>) {
    this.#plan = plan;
    this.#style = style;
    this.#names = names;
    const known = new Set<string>();
    for (const { start, first, steps } of plan.tests) {
      let { states, changes: context } = first;
      let path = start;
      const placeOf = (label: string, [state = ""]: readonly string[], count: number): Place => ({
        label,
        state: names.states.get(state) ?? state,
        steps: count,
      });
      for (const [name, value] of known.has(path) ? [] : Object.entries(context))
        this.#count(writable(value), name, placeOf(start, states, 0));
      known.add(path);
      for (const [at, step] of steps.entries()) {
        const { expect } = step;
        const before = states;
        this.#differences.set(step, {
          entered: expect.states.filter((state) => !before.includes(state)),
          changes: changesByPath(context, expect.changes, (value) => literal(writable(value)).length),
        });
        // A step that several tests begin with is printed once.
        path += `\n${step.label}`;
        if (!known.has(path)) this.#countValuesOf(step, placeOf(labelOf(step, names), expect.states, at + 1));
        known.add(path);
        [states, context] = [expect.states, { ...context, ...expect.changes }];
      }
    }
    this.#nameConstants(declared);
  }

  /** Prints the first argument of `TestChart.is`, and the properties of the second. */
  ofStart(first: Expectation): { readonly states: string; readonly parts: readonly string[] } {
    const fields = Object.entries(first.changes);
    const context = fields.length === 0 ? [] : [`context: ${this.#object(fields)}`];
    return { states: this.#states(first.states), parts: [...this.#common(first), ...context] };
  }

  /** Prints the properties of a step's `StepResult`. */
  ofStep(step: PlanStep): string[] {
    const { entered = [], changes = [] } = this.#differences.get(step) ?? {};
    return [
      ...(entered.length === 0 ? [] : [`to: ${this.#states(entered)}`]),
      ...this.#common(step.expect),
      ...(changes.length === 0 ? [] : [`now: ${this.#object(changes)}`]),
    ];
  }

  constants(): string[] {
    return [...this.#constants.values()]
      .flatMap(({ name, value, depth }) => (name === undefined ? [] : [{ name, value, depth }]))
      .sort((a, b) => a.depth - b.depth || (a.name < b.name ? -1 : 1))
      .map(({ name, value }) => `const ${name} = ${bodyLiteral(value, "", this.#options)};`);
  }

  #common(expect: Expectation): string[] {
    const { status, output, tags, calls } = expect;
    const meta = this.#meta(expect);
    const does = this.#does(expect);
    return [
      ...(status === "active" ? [] : [`status: ${literal(status)}`]),
      ...(tags === undefined ? [] : [`tags: ${literal(tags, "      ")}`]),
      ...(meta.length === 0 ? [] : [`meta: ${this.#object(meta)}`]),
      ...(output === undefined ? [] : [`output: ${literal(writable(output), "      ", this.#options)}`]),
      ...(does.length === 0 ? [] : [`does: ${literal(does, "      ", this.#options)}`]),
      ...(calls === undefined ? [] : [`calls: ${literal(writable(calls), "      ", this.#options)}`]),
    ];
  }

  #meta({ meta = {} }: Expectation): Change[] {
    return this.#style.isStrict ? Object.entries(meta) : withoutProse(meta);
  }

  #states(paths: readonly string[]): string {
    const names = paths.map((path) => this.#names.states.get(path) ?? path);
    return literal(names.length === 1 ? names[0] : names, "      ");
  }

  /** Converts the effects that the tests check to their form in `does`. */
  #does({ effects }: Expectation): unknown[] {
    const { actors, machine } = this.#plan.graph.chart;
    return effects
      .filter((effect) => this.#style.isStrict || !isNoise(effect, machine))
      .map((effect) => writable(describeEffect(effect, actors)));
  }

  /** Prints an object literal. Unlike `literal`, it keeps the values that are undefined. */
  #object(entries: readonly Change[]): string {
    const texts = entries.map(([name, value]) => {
      const key = keyLiteral(name);
      const text = literal(writable(value), "        ", this.#options);
      return text === key && isVariableName(key) ? key : `${key}: ${text}`;
    });
    return wrap("{ ", texts, " }", "      ");
  }

  #countValuesOf(step: PlanStep, place: Place): void {
    for (const [path, value] of this.#differences.get(step)?.changes ?? [])
      this.#count(writable(value), path.split(".").findLast(isVariableName) ?? "", place);
    for (const [, meta] of this.#meta(step.expect)) this.#count(writable(meta), "meta", place);
    for (const effect of this.#does(step.expect))
      if (Array.isArray(effect)) this.#count(effect[1], String(effect[0]).replace(/^start .*/s, "input"), place);
    for (const call of [writable(step.expect.calls)].flat())
      if (Array.isArray(call))
        for (const one of call)
          this.#count(one, `${/[\w$]+(?=\W*$)/.exec(String(call[0]))?.[0] ?? "call"}Argument`, place);
  }

  /** Counts the occurrences of long values inside `value`, and returns its nesting depth. */
  #count(value: unknown, key: string, place: Place): number {
    if (typeof value !== "object" || value === null) return 0;
    const known = this.#constants.get(idOf(value));
    // The parts of a repeated value are printed once, in its constant.
    if (known !== undefined) return ((known.times += 1), known.depth);
    const inner = (isMap(value) ? [...value].flat() : isSet(value) ? [...value] : []).map((one) => ["", one] as const);
    const depths = [...inner, ...Object.entries(value)].map(([name, one]) =>
      this.#count(one, isVariableName(name) ? name : key, place),
    );
    const depth = 1 + depths.reduce((most, one) => Math.max(most, one), 0);
    if (literal(value).length > longValue)
      this.#constants.set(idOf(value), { value, key: isVariableName(key) ? key : "value", ...place, depth, times: 1 });
    return depth;
  }

  #nameConstants(declared: Set<string>): void {
    const all = [...this.#constants.values()];
    const candidatesOf = namesFor(all.filter(({ value, times }) => times > 1 || linesOf(value, {}) > maxLines));
    for (const constant of all) {
      const lines = linesOf(constant.value, this.#options);
      if (constant.times < 2 && lines <= maxLines) continue;
      const name = candidatesOf(constant, lines).find((one) => isVariableName(one) && !declared.has(one));
      // A value without a telling name is easier to read where it is used.
      if (name === undefined) continue;
      declared.add(name);
      constant.name = name;
    }
  }
}

const linesOf = (value: object, options: LiteralOptions): number => bodyLiteral(value, "", options).split("\n").length;

const labelOf = (step: PlanStep, names: Names): string =>
  step.kind === "send" ? step.label : step.kind === "advance" ? "timer" : causeOf(step, names);
