/** The one reader of a written test file. It runs none of the file's code: `scriptOf` does that. */
import type { KeptTest } from "../engine/inputs.ts";
import { labelOfCall } from "../engine/step.ts";
import { nameOf, namesAlong, nodesIn, parseFile, type Syntax } from "../engine/syntax.ts";
import { times } from "../run/test-model.ts";
import { fingerprintsIn } from "./fingerprints.ts";
import { type HandlerList, handlersIn } from "./handler-list.ts";
import type { Source } from "./imports.ts";
import { isEdited, testsMeaningOf } from "./meaning.ts";
import { uncheckedIn } from "./unchecked.ts";
import { untestedIn } from "./untested.ts";

/** How a test file gets its machine: by a plain import, through `importSource`, or through that in CommonJS. */
export type Form = "plain" | "loader" | "commonJs";

const methods = ["after", "ignore", "is", "send", "settle", "advance"] as const;

/** A call of a method of `TestChart`. */
interface ChartCall {
  readonly method: (typeof methods)[number];
  readonly labels: readonly string[];
  /** The arguments that say what the call expects. */
  readonly expected: readonly Syntax[];
}

interface SuiteTest {
  readonly start: string;
  readonly calls: readonly ChartCall[];
  readonly isSkipped: boolean;
  /** Whether the planner has chosen the test. One that shows a broken rule asserts none of its steps. */
  readonly isPlanned: boolean;
}

export interface Suite {
  readonly text: string;
  /** Whether the text parses. */
  readonly isValid: boolean;
  /** Whether one of Quorate's commands has written the file. */
  readonly isGenerated: boolean;
  /** The command that the header names. */
  readonly command: string | undefined;
  readonly form: Form;
  /** Whether the file blocks the side effects of its imports. */
  readonly blocksImports: boolean;
  /** Whether the file makes a model. One that has `isInferred` also lists guessed payloads. */
  readonly hasModel: boolean;
  readonly isInferred: boolean;
  readonly isForNodeTest: boolean;
  readonly fingerprints: readonly string[];
  readonly handlers: HandlerList | undefined;
  /** The names of the transitions that have no test. */
  readonly untested: readonly string[];
  /** The fingerprint of all code, and those of the parts that no test checks. */
  readonly unchecked: readonly string[];
  readonly tests: readonly SuiteTest[];
  /** The positions of the skipped tests. */
  readonly skipped: readonly number[];
  /** The code of each constant. */
  readonly constants: ReadonlyMap<string | undefined, Syntax>;
  /** Whether the file may have changed since it was written. */
  isEdited(): boolean;
  /** It is the same for files that differ only in their layout, their comments, and the tests that they skip. */
  meaning(): string;
  /** Returns the arguments of the first call of one of these functions. */
  argumentsOf(...names: string[]): readonly Syntax[];
  /** Whether the file has one of these paths as a string. */
  imports(paths: readonly string[]): boolean;
  /** Returns the name of the file's machine, if the file tests this export, or this child machine of it. */
  machineName(source: Pick<Source, "name" | "child">): string | undefined;
}

type Call = Extract<Syntax, { type: "CallExpression" }>;

/** Lists the calls among some nodes in the order in which they run. */
const callsAmong = (nodes: readonly Syntax[]): Call[] =>
  nodes.filter((node) => node.type === "CallExpression").sort((a, b) => a.end - b.end);

const methodOf = ({ callee }: Call): string => namesAlong(callee).at(-1) ?? "";

function readTest(test: Call, constants: Suite["constants"]): SuiteTest {
  const textsIn = (node: Syntax | null | undefined): string[] => {
    if (node?.type === "Literal") return [String(node.value)];
    if (node?.type === "TemplateLiteral") return [node.quasis[0]?.value.cooked ?? ""];
    if (node?.type === "SpreadElement") return textsIn(node.argument);
    if (node?.type === "ArrayExpression") return node.elements.flatMap(textsIn);
    if (node?.type === "Identifier") {
      // A constant can use only those before it.
      const code = constants.get(node.name);
      return node.name === "Infinity" ? [node.name] : code !== undefined && code.end < node.start ? textsIn(code) : [];
    }
    if (node?.type !== "CallExpression" || methodOf(node) !== "times") return [];
    const [count, ...steps] = node.arguments.flatMap(textsIn);
    return times(Number(count), ...steps);
  };
  const all = callsAmong(nodesIn(test));
  const calls = all.flatMap((call): ChartCall | [] => {
    const method = methods.find((one) => one === methodOf(call));
    if (method === undefined) return [];
    if (method === "is") return { method, labels: [], expected: call.arguments };
    const texts = call.arguments.flatMap(textsIn);
    if (method === "after" || method === "ignore") return { method, labels: texts, expected: [] };
    return { method, labels: [labelOfCall(method, texts)], expected: call.arguments.slice(texts.length) };
  });
  const starting = all.find((call) => methodOf(call) === "startChart");
  const [start = ""] = textsIn(starting?.arguments[1]);
  const isPlanned = starting !== undefined && !all.some((call) => methodOf(call) === "holds");
  return { start, calls, isSkipped: methodOf(test) === "skip", isPlanned };
}

function importedNamesOf(node: Syntax): (string | undefined)[] {
  if (node.type === "ImportDefaultSpecifier") return ["default"];
  if (node.type === "ImportSpecifier") return [nameOf(node.imported)];
  return node.type === "ObjectPattern" ? node.properties.flatMap((one) => ("key" in one ? nameOf(one.key) : [])) : [];
}

export function readSuite(text: string): Suite {
  const nodes = nodesIn(parseFile(text));
  const calls = callsAmong(nodes);
  const constants = new Map(
    nodes.flatMap((node) => (node.type === "VariableDeclarator" && node.init ? [[nameOf(node.id), node.init]] : [])),
  );
  const tests = calls
    .filter(({ callee }) => /^(it|test)$/.test(namesAlong(callee)[0] ?? ""))
    .map((test) => readTest(test, constants));
  const argumentsOf = (...names: string[]): readonly Syntax[] =>
    calls.find((call) => names.includes(methodOf(call)))?.arguments ?? [];
  let edited: boolean | undefined;
  let meaning: string | undefined;
  return {
    text,
    isValid: nodes.length > 0,
    // The second form is that of the oldest files, which the command must recognise to replace them.
    isGenerated: /^\/\/ (Written|@ts-nocheck: written) by `?quorate /m.test(text),
    command: /^\/\/ .*ritten by `(.*)`/m.exec(text)?.[1],
    form: /\}\s*= require\(/.test(text) ? "commonJs" : /\bimportSource\(/.test(text) ? "loader" : "plain",
    blocksImports: /\bimportSource\([^]*?blockSideEffects/.test(text),
    hasModel: /\b(define|test)Model\(/.test(text),
    isInferred: /\btestModel\((?!\s*loaded\b)/.test(text),
    isForNodeTest: /from ["']node:test/.test(text),
    fingerprints: fingerprintsIn(text),
    handlers: handlersIn(text),
    untested: untestedIn(text),
    unchecked: uncheckedIn(text),
    tests,
    skipped: tests.flatMap(({ isSkipped }, at) => (isSkipped ? at : [])),
    constants,
    isEdited: () => (edited ??= isEdited(text)),
    meaning: () => (meaning ??= testsMeaningOf(text)),
    argumentsOf,
    imports: (paths) =>
      nodes.length === 0
        ? paths.some((path) => text.includes(path.replace(/\.\w+$/, "")))
        : nodes.some((node) => node.type === "Literal" && paths.includes(node.value as string)),
    machineName({ name, child = [] }) {
      const isChild = argumentsOf("childOf").slice(1).map(nameOf).join() === child.join();
      return isChild && nodes.flatMap(importedNamesOf).includes(name)
        ? argumentsOf("describe").map(nameOf)[0]
        : undefined;
    },
  };
}

/** Returns the sequences of a file, for `SearchOptions.keep`. */
export function keptTests({ tests }: Suite): KeptTest[] {
  const kept = tests
    .filter(({ isPlanned }) => isPlanned)
    .map(({ start, calls }) => ({ start, labels: calls.flatMap(({ labels }) => labels) }))
    .filter(({ labels }) => labels.length > 0);
  // A long path is split into several tests, and the last of them contains the whole path. Its prefixes are dropped.
  const isPart = ({ start, labels }: KeptTest, at: number): boolean =>
    kept.slice(at + 1).some((other) => other.start === start && labels.every((label, n) => other.labels[n] === label));
  return kept.filter((test, at) => !isPart(test, at));
}
