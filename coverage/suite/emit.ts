/**
 * Writes a plan as a test file. The same plan always gives the same bytes. When a file is regenerated, its existing tests are reused
 * (suite.ts), so that a small edit of the chart changes few lines.
 */
import { startsOf } from "../plan/explore.ts";
import { type AnyModel, rulesOf } from "../engine/model.ts";
import type { SearchedPlan, PlanStep, PlanTest, Violation } from "../plan/plan.ts";
import { Assertions, fieldsOf } from "./assertions.ts";
import { importedNames, importsOf, loadsInHook, type Runner, type Source } from "./imports.ts";
import { sharePrefixes } from "./prefixes.ts";
import { printable } from "../engine/printable.ts";
import { causeOf, isIgnored, titlesOf, type Names, type TestPart } from "./titles.ts";
import { Expression, filled, isVariableName, literal, quoted } from "../engine/values.ts";
import { argumentsOf, baseOf, formatStep, specOf, type StepSpec, withActorName } from "../engine/step.ts";
import { repeatedSteps, withTimes } from "./repeats.ts";
import { variablesIn, withTypeArguments } from "./written-code.ts";

export interface EmitOptions {
  readonly runner: Runner;
  readonly from: Source;
  /** The command that regenerates the file. It is printed in the file's header. */
  readonly command?: string | undefined;
  /** An extra comment line for the file's header. */
  readonly remark?: string | undefined;
  /** If true, the tests also check anonymous actions, and fail when the context gains a field. Default false. */
  readonly strict?: boolean | undefined;
  /** If true, the steps of the tests can write files, start processes and reach the network. Default false. */
  readonly allowSideEffects?: boolean | undefined;
}

const width = 120;
/** A test with more lines is split, so that each test fits on a screen. */
const maxTestLines = 38;
/** The exports of this package that the tests themselves can use. */
const runtimeNames = "anything childOf serializedAs startChartWith testModel times".split(" ");
/** The names that a generated file declares or imports for itself. */
const ownNames = [...importedNames, ...runtimeNames, "model", "chart", "startChart", "defineModel"];

/** Returns the source text of a test file. @throws Error if the model has reactions. Such a plan must be run with `runPlan`. */
export function emit(plan: SearchedPlan, options: EmitOptions): string {
  if (plan.model.reactions !== undefined) {
    throw new Error(
      `the model "${plan.model.name}" has reactions: run its plan with runPlan, it cannot be written as a file`,
    );
  }
  return new TestWriter(plan, options).text();
}

/** Returns the source text of a model file, which the user can correct and extend. */
export function emitModel(model: AnyModel, { loader: _loader, ...from }: Source): string {
  const name = localName(from);
  // A model with nothing but rules is imported like a machine.
  const rules = Object.keys(rulesOf(model)).map((option) => [option, new Expression(`${name}.${option}`)] as const);
  const call = `defineModel(${name}${rules.length > 0 && !from.isModel ? ".machine" : ""}`;
  const more = { name: model.name === model.machine.id ? undefined : model.name, ...Object.fromEntries(rules) };
  return [
    "// @ts-nocheck: found by `quorate coverage --init`. Names and values are guesses: correct them.",
    ...importsOf(from, name, ["defineModel"]),
    "",
    `export const ${name}Model = ${modelCode(call, model, more)};`,
    "",
  ].join("\n");
}

/** Returns the name of the machine's constant in a generated file. */
function localName({ name, as, made }: Source): string {
  const wanted = as ?? name;
  const isFree = isVariableName(wanted) && !ownNames.includes(wanted) && (made === undefined || wanted !== name);
  return isFree ? wanted : name === "machine" ? "ownMachine" : "machine";
}

/** @param call the start of the call, up to the end of its first argument */
function modelCode(call: string, model: AnyModel, more: object = {}): string {
  const { input, inputs, events, outcomes, outsideGuards, waits, abstract, cover, limits } = model;
  const parts = { ...more, input, inputs, events, outcomes, outsideGuards, waits, abstract, cover, limits };
  const given = Object.fromEntries(
    Object.entries(parts).filter(
      ([, part]) => part !== undefined && (typeof part !== "object" || Object.keys(part as object).length > 0),
    ),
  );
  return Object.keys(given).length === 0 ? `${call})` : withObject(`${call}, `, given);
}

/** Reduces the plan's model to the payload cases, outcomes and stubbed guards that its tests use. */
function usedParts(plan: SearchedPlan): AnyModel {
  const { model, tests, graph } = plan;
  const failing = plan.invariants?.violations.map(({ test }) => test) ?? [];
  const steps = [...tests, ...failing].flatMap((test) => test.steps);
  const used = new Set(
    steps.map(specOf).flatMap((step) => [step, withActorName(step, graph.chart.actors)].map(baseOf)),
  );
  const stubbed = new Set(steps.flatMap(({ guards = {} }) => Object.keys(guards)));
  const pick = (all: object | undefined, kind: StepSpec["kind"]): object | undefined => {
    const isUsed = (target: string, name: string): boolean => used.has(baseOf({ kind, target, case: name }));
    const groups = Object.entries(all ?? {}).map(
      ([group, cases]) =>
        [group, Object.fromEntries(Object.entries(cases as object).filter(([name]) => isUsed(group, name)))] as const,
    );
    const left = groups.filter(([, cases]) => Object.keys(cases).length > 0);
    return left.length === 0 ? undefined : Object.fromEntries(left);
  };
  return {
    ...model,
    events: pick(model.events, "send"),
    outcomes: pick(model.outcomes, "settle"),
    outsideGuards: model.outsideGuards?.filter(
      (name) => stubbed.has(name) || startsOf(model).some(([start]) => start.includes(name)),
    ),
    waits: undefined,
    abstract: undefined,
    cover: undefined,
    limits: undefined,
  } as unknown as AnyModel;
}

/** A generated test with all steps from the initial state. */
export interface WrittenTest extends Pick<PlanTest, "start" | "first"> {
  readonly title: string;
  readonly steps: readonly { readonly called: string; readonly step: PlanStep; readonly isAsserted: boolean }[];
}

/** Lists the tests that `emit` writes for a plan. Those of violated invariants come last. */
export function writtenTests(plan: SearchedPlan): readonly WrittenTest[] {
  return new TestWriter(plan, { runner: "vitest", from: { path: "", name: "machine", isModel: false } }).tests();
}

/** No single test can show that a goal is out of reach, so such a violation is not written. */
export function writtenViolations({ invariants }: SearchedPlan): Violation[] {
  return invariants?.violations.filter(({ kind }) => kind !== "always-reachable") ?? [];
}

class TestWriter {
  readonly #plan: SearchedPlan;
  readonly #options: EmitOptions;
  readonly #names: Names;
  /** The names of the file's imports and constants. */
  readonly #declared: Set<string>;
  readonly #assertions: Assertions;
  readonly #repeated: ReadonlySet<PlanStep>;

  constructor(plan: SearchedPlan, options: EmitOptions) {
    const { states, actors } = plan.graph.chart;
    this.#plan = plan;
    this.#options = options;
    this.#repeated = new Set(plan.tests.flatMap(repeatedSteps));
    this.#names = { states: shortNames(states.map(({ path }) => path)), actors };
    this.#declared = new Set([...ownNames, "make", options.from.name, localName(options.from)]);
    this.#assertions = new Assertions(plan, { isStrict: options.strict === true }, this.#names, this.#declared);
  }

  text(): string {
    const { runner, command, remark = "", strict = false } = this.#options;
    const { model, needsSeed } = this.#plan;
    // The module may keep a reference to a clock or a generator, which must already be the replacement.
    const from = needsSeed === true ? { ...this.#options.from, needsSeed } : this.#options.from;
    const parts = this.#parts();
    const titles = titlesOf(parts, this.#names);
    const prefixes = this.#prefixes(parts);
    const body = [
      ...startsOf(model).map(([start]) => this.#start(start)),
      ...parts.map((part, at) => this.#test(part, titles[at] ?? "", prefixes.lists[at] ?? [])),
      ...writtenViolations(this.#plan).map((violation) => this.#violation(violation)),
    ]
      .filter((test) => test !== "")
      .join("\n\n");
    const constants = [
      ...this.#assertions.constants(),
      ...[...prefixes.constants].map(([name, steps]) => formatCall(`const ${name} = [`, steps, "];", "")),
    ];
    const name = from.isModel ? "model" : localName(from);
    const subject = from.child === undefined ? name : `childOf(${[name, ...from.child.map(quoted)].join(", ")})`;
    const definition = from.isModel ? undefined : modelCode(`testModel(${subject}`, usedParts(this.#plan));
    const variables = variablesIn([definition ?? "", this.#checks(), body].join(";\n"));
    // A constant comes after those that it uses. One that only repeated steps have is not needed.
    const needed = constants.reduceRight<string[]>((kept, code) => {
      if (!variables.has(code.split(" ", 2)[1] ?? "")) return kept;
      for (const variable of variablesIn(code)) variables.add(variable);
      return [code, ...kept];
    }, []);
    const used = runtimeNames.filter((one) => variables.has(one));
    const declarations = [
      ...(from.isModel || loadsInHook(from, runner) ? [] : [`const model = ${definition};`]),
      ...(strict ? [] : ["// The tests ignore logging, and context fields that are added later."]),
      this.#checks(),
      ...needed,
    ];
    const text = [
      printable(`// Written by ${command === undefined ? "quorate coverage" : `\`${command}\``}`),
      "// A failing test says that the chart has changed, not that the change is wrong.",
      ...(remark === "" ? [] : [printable(`// ${remark}`)]),
      ...importsOf(from, name, used, runner, definition),
      ...(from.made === undefined && declarations.length > 0 ? [""] : []),
      ...declarations,
      "",
      `describe(${quoted(model.name)}, () => {`,
      body,
      "});",
      "",
    ].join("\n");
    return from.isTyped === true ? withTypeArguments(text) : text;
  }

  #checks(): string {
    const { strict, allowSideEffects } = this.#options;
    const checks = strict === true ? { strict } : { fields: fieldsOf(this.#plan) };
    return `const startChart = ${withObject("startChartWith(", { ...checks, calls: true, blockSideEffects: allowSideEffects !== true })};`;
  }

  #violation({ invariant, test: { start, steps } }: Violation): string {
    const labels = withTimes(steps.map((step) => quoted(this.#label(step))));
    const chart = `    const chart = ${startCode(start)}`;
    return [
      "  // This test has found a fault, and fails until the chart or the invariant is corrected.",
      `  it(${quoted(invariantTitle(invariant))}, () => {`,
      labels.length === 0 ? `${chart};` : formatCall(`${chart}.after(`, labels),
      `    chart.holds(${quoted(invariant)});`,
      "  });",
    ].join("\n");
  }

  #prefixes(parts: readonly TestPart[]): ReturnType<typeof sharePrefixes> {
    const prefixes = parts.map(({ before }) =>
      before
        .filter((step) => !isIgnored(step))
        .map((step) => ({
          code: quoted(this.#label(step)),
          state: this.#names.states.get(step.expect.states[0] ?? "") ?? "",
          cause: causeOf(step, this.#names),
        })),
    );
    return sharePrefixes(prefixes, this.#declared);
  }

  /** Lists each test with its title and all its steps, including the replayed prefix. */
  tests(): WrittenTest[] {
    const { model, tests } = this.#plan;
    const whole = (title: string, start: string, before: readonly PlanStep[], own = before): WrittenTest[] => {
      const first = tests.find((one) => one.start === start)?.first;
      const steps = [...before, ...own].map((step, at) => ({
        called: this.#label(step),
        step,
        isAsserted: at >= before.length,
      }));
      return first === undefined ? [] : [{ title, start, first, steps }];
    };
    const parts = this.#parts();
    const titles = titlesOf(parts, this.#names);
    return [
      ...startsOf(model).flatMap(([start]) => whole(startTitle(start), start, [])),
      ...parts.flatMap(({ start, before, steps }, at) => whole(titles[at] ?? "", start, before, steps)),
      ...writtenViolations(this.#plan).map(({ invariant, test: { start, first, steps } }) => ({
        title: invariantTitle(invariant),
        start,
        first,
        steps: steps.map((step) => ({ called: this.#label(step), step, isAsserted: false })),
      })),
    ];
  }

  /** Writes the test of the initial state. It is the only test that asserts the whole context. */
  #start(start: string): string {
    const first = this.#plan.tests.find((test) => test.start === start)?.first;
    if (first === undefined) return "";
    const { states, parts } = this.#assertions.ofStart(first);
    const call = formatAssertion(`    ${startCode(start)}.is(`, [states], parts.length === 0 ? null : parts);
    return [`  it(${quoted(startTitle(start))}, () => {`, call, "  });"].join("\n");
  }

  /** Splits the plan into short `it` blocks. Steps that an earlier test has asserted become an unchecked prefix. */
  #parts(): TestPart[] {
    type Tree = Map<string, Tree>;
    const known: Tree = new Map();
    const parts: TestPart[] = [];
    for (const { start, first, steps } of this.#plan.tests) {
      let firstNew = steps.length;
      let tree = known;
      for (const [at, label] of [start, ...steps.map((step) => step.label)].entries()) {
        if (!tree.has(label)) firstNew = Math.min(firstNew, Math.max(0, at - 1));
        tree = tree.get(label) ?? (tree.set(label, new Map()).get(label) as Tree);
      }
      for (let at = firstNew; at < steps.length;) {
        const from = at;
        for (let lines = 3; at < steps.length; at += 1) {
          const next = steps[at] as PlanStep;
          if (this.#repeated.has(next)) continue;
          lines += isIgnored(next) ? 1 : this.#step(next).split("\n").length;
          if (lines > maxTestLines && at > from) break;
        }
        const before = steps.slice(0, from);
        parts.push({ start, before, first: before.at(-1)?.expect ?? first, steps: steps.slice(from, at) });
      }
    }
    return parts;
  }

  #test({ start, steps }: TestPart, title: string, prefix: readonly string[]): string {
    const lines: string[] = [];
    const callOf = (step: PlanStep | undefined): string | undefined =>
      step && (this.#repeated.has(step) ? "after" : isIgnored(step) ? "ignore" : undefined);
    let labels: string[] = [];
    for (const [at, step] of steps.entries()) {
      const call = callOf(step);
      if (call === undefined) lines.push(this.#step(step));
      else labels.push(quoted(this.#label(step)));
      if (call === undefined || call === callOf(steps[at + 1])) continue;
      lines.push(formatCall(`    chart.${call}(`, withTimes(labels)));
      labels = [];
    }
    const chart = `    const chart = ${startCode(start)}`;
    return [
      `  it(${quoted(title)}, () => {`,
      prefix.length === 0 ? `${chart};` : formatCall(`${chart}.after(`, prefix),
      ...lines,
      "  });",
    ].join("\n");
  }

  /** A written step has the display name of its actor, and the duration of its wait. */
  #written(step: PlanStep): StepSpec {
    const spec = withActorName(specOf(step), this.#names.actors);
    return step.kind === "advance" ? { ...spec, case: "", ms: step.ms } : spec;
  }

  #label(step: PlanStep): string {
    return formatStep(this.#written(step));
  }

  #step(step: PlanStep): string {
    const args = argumentsOf(this.#written(step)).map((one) => (typeof one === "string" ? quoted(one) : String(one)));
    return formatAssertion(`    chart.${step.kind}(`, args, this.#assertions.ofStep(step));
  }
}

/** Ends a call with an object. It leaves room for a declaration in front of the call. */
function withObject(open: string, value: object): string {
  const text = literal(value);
  const isWide = !text.includes("\n") && open.length + text.length > width - 22;
  return `${open}${isWide ? `{\n  ${text.slice(2, -2)},\n}` : text})`;
}

/** Formats a call whose last argument is an object with the properties `parts`. */
function formatAssertion(open: string, args: readonly string[], parts: readonly string[] | null): string {
  const head = `${open}${args.join(", ")}`;
  if (parts === null || parts.length === 0) return `${head}${parts === null ? "" : ", {}"});`;
  const flat = `${head}, { ${parts.join(", ")} });`;
  return flat.length <= width && !flat.includes("\n") ? flat : `${head}, {\n${filled(parts, "      ")}    });`;
}

/** Formats a call with as many arguments on each line as fit. */
function formatCall(open: string, texts: readonly string[], close = ");", indent = "    "): string {
  const flat = `${open}${texts.join(", ")}${close}`;
  return flat.length <= width ? flat : `${open}\n${filled(texts, `${indent}  `)}${indent}${close}`;
}

function shortNames(paths: readonly string[]): Map<string, string> {
  const endsOf = (path: string): string[] =>
    path
      .split(".")
      .map((_, at, keys) => keys.slice(at).join("."))
      .toReversed();
  const counts = new Map<string, number>();
  for (const end of paths.flatMap(endsOf)) counts.set(end, (counts.get(end) ?? 0) + 1);
  return new Map(paths.map((path) => [path, endsOf(path).find((end) => counts.get(end) === 1) ?? path]));
}

const invariantTitle = (name: string): string => `keeps the invariant ${name}`;

function startTitle(start: string): string {
  return `starts${start === "" ? "" : ` with ${start}`}`;
}

function startCode(start: string): string {
  return start === "" ? "startChart(model)" : `startChart(model, ${quoted(start)})`;
}
