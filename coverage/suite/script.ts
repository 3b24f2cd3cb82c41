/** Evaluates what a generated test file declares: its model, its checks, and what its steps expect. */
import { runInThisContext } from "node:vm";
import { childOf } from "../engine/children.ts";
import { seeded } from "../engine/freeze.ts";
import { chainsIn } from "../engine/closures.ts";
import { machineIn } from "../infer/machine-factories.ts";
import { nameOf, nodesIn, type Syntax } from "../engine/syntax.ts";
import { type AnyModel, isMachine, modelOf } from "../engine/model.ts";
import { type Checks, engineOf, type Seen, type StepResult } from "../run/test-chart.ts";
import { times, untyped } from "../run/test-model.ts";
import { anything, serializedAs } from "../engine/values.ts";
import type { StepSpec } from "../engine/step.ts";
import type { Suite } from "./suite.ts";
import type { Inputs } from "../engine/inputs.ts";

/** A step of the file. The tests that begin with the same steps share them, so the steps form a tree. */
export interface ScriptStep extends StepSpec {
  /** The step as an argument of `TestChart.after`, or the name of a start. */
  readonly label: string;
  readonly next: Map<string, ScriptStep>;
  /** The events that must be ignored after the step. */
  readonly ignored: Set<string>;
  /** Whether a test takes the step with the method of its kind, and not only with `after`. */
  isCalled?: boolean;
  expected?: StepResult & Seen;
  /** Whether `TestChart.is` asserts the step, so that `to` has all active states. */
  isWhole?: boolean;
  /** Whether a test that is not skipped has the step. */
  isRun?: boolean;
}

export interface Script {
  readonly model: AnyModel;
  readonly checks: Checks | undefined;
  readonly starts: ReadonlyMap<string, ScriptStep>;
}

export interface Subject {
  /** The user's model, or the bare machine. */
  readonly model: AnyModel;
  readonly from: { readonly name: string; readonly child?: readonly string[] | undefined };
  readonly factory?: unknown;
}

/** Evaluates the expressions of a file. They are literals, and the command runs the file anyway. */
class Values {
  readonly #text: string;
  readonly #known: Map<string, unknown>;
  readonly constants: Suite["constants"];

  constructor({ text, constants }: Suite, { from, factory }: Subject) {
    this.#text = text;
    this.constants = constants;
    this.#known = new Map(Object.entries({ anything, machineIn, seeded, serializedAs, times, untyped }));
    if (factory !== undefined) this.#known.set(from.name === "default" ? "make" : from.name, factory);
  }

  /** @param prefix `async` for an expression with `await`, whose result is then a promise */
  of(nodes: readonly Syntax[], prefix = ""): unknown[] {
    if (nodes.length === 0) return [];
    const names = [...new Set(nodes.flatMap(chainsIn).map(([name = ""]) => name))];
    for (const name of names) {
      const constant = this.constants.get(name);
      if (constant !== undefined && !this.#known.has(name)) this.#known.set(name, this.of([constant])[0]);
    }
    const given = names.filter((name) => this.#known.has(name));
    const code = `${prefix} (${given.join()}) => [${nodes.map((node) => this.#withoutTypes(node)).join()}]`;
    return (runInThisContext(code) as (...args: unknown[]) => unknown[])(...given.map((name) => this.#known.get(name)));
  }

  #withoutTypes(root: Syntax): string {
    return nodesIn(root)
      .filter(({ type }) => type.startsWith("TSTypeParameterInstantiation"))
      .reduceRight(
        (code, { start, end }) => code.slice(0, start - root.start) + code.slice(end - root.start),
        this.#text.slice(root.start, root.end),
      );
  }
}

/** Builds the model that a file declares. A factory gets the file's arguments, since today's guess may be another. */
async function modelIn(suite: Suite, values: Values, { model, from, factory }: Subject): Promise<AnyModel> {
  const [source, options] = suite.argumentsOf("defineModel", "testModel");
  const local = source?.type === "CallExpression" ? source.arguments[0] : source;
  const code = factory === undefined || local === undefined ? undefined : values.constants.get(nameOf(local));
  const [made] = await Promise.resolve(code === undefined ? [] : values.of([code], "async"));
  if (options === undefined && !isMachine(made)) return model;
  const machine = isMachine(made) ? childOf(made, ...(from.child ?? [])) : model.machine;
  return modelOf(machine, options === undefined ? {} : (values.of([options])[0] as object));
}

function treeOf({ tests }: Suite, values: Values, inputs: Inputs): Map<string, ScriptStep> {
  const starts = new Map<string, ScriptStep>();
  const stepIn = (steps: typeof starts, label: string, kind?: StepSpec["kind"]): ScriptStep => {
    const step = steps.get(label) ?? { ...inputs.parse(label, kind), label, next: new Map(), ignored: new Set() };
    steps.set(label, step);
    return step;
  };
  for (const { start, calls, isSkipped } of tests.filter(({ isPlanned }) => isPlanned)) {
    let at = stepIn(starts, start, "start");
    for (const { method, labels, expected } of calls) {
      const [first, second] = values.of(expected);
      if (method === "is") Object.assign(at, { expected: { ...(second as Seen), to: first }, isWhole: true });
      else if (method === "ignore") for (const label of labels) at.ignored.add(label);
      else {
        for (const label of labels) {
          at = stepIn(at.next, label);
          at.isRun ||= !isSkipped;
        }
        if (method !== "after") Object.assign(at, inputs.parse(at.label, method), { isCalled: true });
        if (first !== undefined) at.expected = first as StepResult;
      }
    }
  }
  return starts;
}

export function stepsIn({ starts }: Script): ScriptStep[] {
  const steps = [...starts.values()];
  for (const { next } of steps) steps.push(...next.values());
  return steps;
}

/** Lists the values of the user's machine that the steps of a file expect. */
export function valuesIn(script: Script): unknown[] {
  return stepsIn(script).flatMap(({ expected: { now = {}, context, does, calls, output, meta } = {} }) => [
    Object.values(now),
    context,
    does,
    calls,
    output,
    meta,
  ]);
}

/** @throws Error if the file has code that the command does not write, or if its factory throws */
export async function scriptOf(suite: Suite, subject: Subject): Promise<Script> {
  if (!suite.isValid) throw new Error("it has a syntax error");
  const values = new Values(suite, subject);
  const [checks] = values.of(suite.argumentsOf("startChartWith"));
  const model = await modelIn(suite, values, subject);
  return { model, checks: checks as Checks | undefined, starts: treeOf(suite, values, engineOf(model).inputs) };
}
