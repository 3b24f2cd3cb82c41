/** Prints what the tests of a plan assert about each step, and the long values that several steps share. */
import { observed, type Expectation, type Plan, type PlanStep } from "../plan/plan.ts";
import { changesByPath, type Change } from "../run/changes.ts";
import { isNoise } from "../run/known-behaviour.ts";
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
} from "../values.ts";
import { inlineActionsOf } from "./inline-actions.ts";
import type { Names } from "./titles.ts";

/** A value that is longer than this many characters and occurs more than once becomes a shared constant. */
const longValue = 60;
/** A value with more lines becomes a constant above the tests. */
const maxLines = 6;

/** What a step does, compared with the step before it. */
interface Difference {
  readonly entered: readonly string[];
  readonly changes: readonly Change[];
  readonly inline: number;
}

interface Constant {
  readonly value: object;
  /** The name of the field or action in which the value first occurs. */
  readonly key: string;
  /** The value's nesting depth. Inner values are declared first. */
  readonly depth: number;
  times: number;
  name?: string;
}

const writable = (value: unknown): unknown => loosened(value, isWritable);
const idOf = (value: unknown): string => keyOf(value, { opaque: "name" });

/** Lists the fields that the context has at any time in the tests. */
export function fieldsOf({ graph, model, tests }: Plan): Fields {
  const starts = graph.starts.flatMap(({ step: { world } }) => [world.snapshot.context, observed(model, world)]);
  const shape: Shape = new Map(starts.flatMap((one) => Object.keys(one ?? {}).map((name) => [name, undefined])));
  for (const { first, steps } of tests)
    for (const { changes } of [first, ...steps.map(({ expect }) => expect)])
      for (const [name, value] of Object.entries(changes))
        shape.set(name, withFieldsOf(writable(value), shape.get(name)));
  return writeFields(shape);
}

export class Assertions {
  readonly #plan: Plan;
  readonly #isStrict: boolean;
  readonly #names: Names;
  readonly #differences = new Map<PlanStep, Difference>();
  readonly #constants = new Map<string, Constant>();
  readonly #options: LiteralOptions = { nameOf: (value) => this.#constants.get(idOf(value))?.name };

  /** @param declared the names that the file already has. Those of the constants are added. */
  constructor(plan: Plan, isStrict: boolean, names: Names, declared: Set<string>) {
    this.#plan = plan;
    this.#isStrict = isStrict;
    this.#names = names;
    const known = new Set<string>();
    for (const { start, first, steps } of plan.tests) {
      let { states, changes: context } = first;
      let path = start;
      if (!known.has(path)) for (const [name, value] of Object.entries(context)) this.#count(writable(value), name);
      known.add(path);
      for (const step of steps) {
        const { expect } = step;
        const before = states;
        this.#differences.set(step, {
          entered: expect.states.filter((state) => !before.includes(state)),
          changes: changesByPath(context, expect.changes, (value) => literal(writable(value)).length),
          inline: isStrict ? 0 : inlineActionsOf(step, before, plan.graph.chart),
        });
        // A step that several tests begin with is printed once.
        path += `\n${step.label}`;
        if (!known.has(path)) this.#countValuesOf(step);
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
    const { entered = [], changes = [], inline = 0 } = this.#differences.get(step) ?? {};
    return [
      ...(entered.length === 0 ? [] : [`to: ${this.#states(entered)}`]),
      ...this.#common(step.expect),
      ...(inline === 0 ? [] : [`inline: ${inline}`]),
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
    const { status, output, tags, meta } = expect;
    const does = this.#does(expect);
    return [
      ...(status === "active" ? [] : [`status: ${literal(status)}`]),
      ...(tags === undefined ? [] : [`tags: ${literal(tags, "      ")}`]),
      ...(meta === undefined ? [] : [`meta: ${this.#object(Object.entries(meta))}`]),
      ...(output === undefined ? [] : [`output: ${literal(writable(output), "      ", this.#options)}`]),
      ...(does.length === 0 ? [] : [`does: ${literal(does, "      ", this.#options)}`]),
    ];
  }

  #states(paths: readonly string[]): string {
    const names = paths.map((path) => this.#names.states.get(path) ?? path);
    return literal(names.length === 1 ? names[0] : names, "      ");
  }

  /** Converts the effects that the tests check to their form in `does`. */
  #does({ effects }: Expectation): unknown[] {
    const { actors, machine } = this.#plan.graph.chart;
    return effects
      .filter((effect) => this.#isStrict || !isNoise(effect, machine))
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

  #countValuesOf(step: PlanStep): void {
    for (const [path, value] of this.#differences.get(step)?.changes ?? [])
      this.#count(writable(value), path.split(".").findLast(isVariableName) ?? "");
    for (const meta of Object.values(step.expect.meta ?? {})) this.#count(writable(meta), "meta");
    for (const effect of this.#does(step.expect))
      if (Array.isArray(effect)) this.#count(effect[1], String(effect[0]).replace(/^start .*/s, "input"));
  }

  /** Counts the occurrences of long values inside `value`, and returns its nesting depth. */
  #count(value: unknown, key: string): number {
    if (typeof value !== "object" || value === null) return 0;
    const known = this.#constants.get(idOf(value));
    // The parts of a repeated value are printed once, in its constant.
    if (known !== undefined) return ((known.times += 1), known.depth);
    const inner = (isMap(value) ? [...value].flat() : isSet(value) ? [...value] : []).map((one) => ["", one] as const);
    const depths = [...inner, ...Object.entries(value)].map(([name, one]) =>
      this.#count(one, isVariableName(name) ? name : key),
    );
    const depth = 1 + depths.reduce((most, one) => Math.max(most, one), 0);
    if (literal(value).length > longValue)
      this.#constants.set(idOf(value), { value, key: isVariableName(key) ? key : "value", depth, times: 1 });
    return depth;
  }

  #nameConstants(declared: Set<string>): void {
    for (const constant of this.#constants.values()) {
      const { value, key, times } = constant;
      if (times < 2 && bodyLiteral(value, "", this.#options).split("\n").length <= maxLines) continue;
      let name = key;
      for (let at = 2; declared.has(name); at += 1) name = `${key}${at}`;
      declared.add(name);
      constant.name = name;
    }
  }
}
