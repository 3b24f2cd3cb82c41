/** Reads a generated test file as data: its model, its checks, and its steps with what they expect. */
import { runInThisContext } from "node:vm";
import { childOf } from "../engine/children.ts";
import { callsIn, methodOf, testsIn } from "./read-test-file.ts";
import { seeded } from "../engine/freeze.ts";
import { chainsIn } from "../engine/closures.ts";
import { machineIn } from "../infer/machine-factories.ts";
import { nameOf, nodesIn, parseFile, type Syntax } from "../engine/syntax.ts";
import { type AnyModel, isMachine, modelOf } from "../engine/model.ts";
import type { Checks, Seen, StepResult } from "../run/test-chart.ts";
import { times, untyped } from "../run/test-model.ts";
import { anything, serializedAs } from "../engine/values.ts";

/** A step of the file. The tests that begin with the same steps share them, so the steps form a tree. */
export interface ScriptStep {
  /** The step as an argument of `TestChart.after`, or the name of a start. */
  readonly label: string;
  readonly next: Map<string, ScriptStep>;
  /** The events that must be ignored after the step. */
  readonly ignored: Set<string>;
  /** The call that asserts the step, without its expectation. */
  call?: { readonly method: string; readonly args: readonly unknown[] };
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
  readonly constants = new Map<string | undefined, Syntax>();

  constructor(text: string, file: Syntax, { from, factory }: Subject) {
    this.#text = text;
    this.#known = new Map(Object.entries({ anything, machineIn, seeded, serializedAs, times, untyped }));
    if (factory !== undefined) this.#known.set(from.name === "default" ? "make" : from.name, factory);
    for (const node of nodesIn(file))
      if (node.type === "VariableDeclarator" && node.init) this.constants.set(nameOf(node.id), node.init);
  }

  /** @param prefix `async` for an expression with `await`, whose result is then a promise */
  of(nodes: readonly Syntax[], prefix = ""): unknown[] {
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
async function modelIn(file: Syntax, values: Values, { model, from, factory }: Subject): Promise<AnyModel> {
  const call = callsIn(file).find((one) => /^(define|test)Model$/.test(methodOf(one)));
  const [source, options] = call?.arguments ?? [];
  const local = source?.type === "CallExpression" ? source.arguments[0] : source;
  const code = factory === undefined || local === undefined ? undefined : values.constants.get(nameOf(local));
  const [made] = await Promise.resolve(code === undefined ? [] : values.of([code], "async"));
  if (options === undefined && !isMachine(made)) return model;
  const machine = isMachine(made) ? childOf(made, ...(from.child ?? [])) : model.machine;
  return modelOf(machine, options === undefined ? {} : (values.of([options])[0] as object));
}

function stepIn(steps: Map<string, ScriptStep>, label: string): ScriptStep {
  const step = steps.get(label) ?? { label, next: new Map(), ignored: new Set() };
  steps.set(label, step);
  return step;
}

function labelOf(method: string, [first, second]: readonly unknown[]): string {
  if (method === "settle") return `${String(first)}=${String(second)}`;
  return method === "advance" ? `${String(first)} ms${typeof second === "string" ? ` ${second}` : ""}` : String(first);
}

function readTests(file: Syntax, values: Values): Map<string, ScriptStep> {
  const starts = new Map<string, ScriptStep>();
  for (const test of testsIn(file)) {
    // The test of a broken rule asserts none of its steps.
    if (callsIn(test).some((call) => methodOf(call) === "holds")) continue;
    let at: ScriptStep | undefined;
    for (const call of callsIn(test)) {
      const method = methodOf(call);
      if (method === "startChart") at = stepIn(starts, values.of(call.arguments.slice(1)).join());
      if (at === undefined || !/^(after|ignore|is|send|settle|advance)$/.test(method)) continue;
      const all = values.of(call.arguments);
      const args = all.filter((one) => typeof one !== "object");
      if (method === "ignore") for (const label of args) at.ignored.add(String(label));
      else if (method === "is") Object.assign(at, { expected: { ...(all[1] as Seen), to: all[0] }, isWhole: true });
      else {
        for (const label of method === "after" ? args : [labelOf(method, args)]) {
          at = stepIn(at.next, String(label));
          at.isRun ||= methodOf(test) !== "skip";
        }
        if (method !== "after") at.call = { method, args };
        if (all.length > args.length) at.expected = all.at(-1) as StepResult;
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
  return stepsIn(script).flatMap(({ expected: { now = {}, context, does, output, meta } = {} }) => [
    Object.values(now),
    context,
    does,
    output,
    meta,
  ]);
}

/** @throws Error if the file has code that the command does not write, or if its factory throws */
export async function readScript(text: string, subject: Subject): Promise<Script> {
  const file = parseFile(text);
  if (file === null) throw new Error("it has a syntax error");
  const values = new Values(text, file, subject);
  const [checks] = values.of(callsIn(file).find((one) => methodOf(one) === "startChartWith")?.arguments ?? []);
  const model = await modelIn(file, values, subject);
  return { model, checks: checks as Checks | undefined, starts: readTests(file, values) };
}
