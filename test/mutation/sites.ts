/** Finds the mutants of a source file: small changes, each of one operator, condition, call or `await`. */
import { readFileSync } from "node:fs";
import { parseSync } from "vite";

/** Replaces the characters from `start` to `end` by `text`. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export interface Mutant {
  /** `FILE:LINE:COLUMN:OPERATOR`. */
  readonly id: string;
  readonly file: string;
  readonly line: number;
  readonly edit: Edit;
  /** The code before and after the change, each on one line. */
  readonly change: string;
  /**
   * The statement or the body of an arrow function that contains the change. A probe there tells which tests reach it.
   */
  readonly around: { readonly start: number; readonly end: number; readonly isStatement: boolean };
}

interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly operator?: string;
  readonly name?: string;
  readonly left?: Node;
  readonly right?: Node;
  readonly test?: Node;
  readonly body?: Node;
  readonly argument?: Node;
  readonly expression?: Node;
  readonly callee?: Node;
  readonly property?: Node;
}

const pairs = (...all: [string, string][]): Map<string, string> =>
  new Map(
    all.flatMap(([a, b]): [string, string][] => [
      [a, b],
      [b, a],
    ]),
  );
const operators = pairs(["<", "<="], [">", ">="], ["===", "!=="], ["&&", "||"], ["+", "-"]);
const methods = pairs(["every", "some"], ["min", "max"]);

const isCall = (node: Node | undefined): boolean =>
  node?.type === "CallExpression" || node?.type === "ChainExpression"
    ? node.callee?.type !== "Super"
    : node?.type === "AwaitExpression" && isCall(node.argument);

/** Each entry is the name of a mutation operator, and the new text of `node`. */
function changesOf(node: Node, source: string): [string, string][] {
  const text = (from: number, to: number): string => source.slice(from, to);
  const { type, start, end, left, right, test, argument, expression, callee } = node;
  const operator = operators.get(node.operator ?? "");
  const method = methods.get(callee?.property?.name ?? "");
  if (operator !== undefined && left && right) {
    const between = text(left.end, right.start).replace(node.operator ?? "", operator);
    return [["operator", `(${text(start, left.end)}${between}${text(right.start, end)})`]];
  }
  if (method !== undefined && callee?.property)
    return [["method", `${text(start, callee.property.start)}${method}${text(callee.property.end, end)}`]];
  if ((type === "IfStatement" || type === "ConditionalExpression") && test)
    return [["condition", `${text(start, test.start)}false${text(test.end, end)}`]];
  if (type === "UnaryExpression" && node.operator === "!" && argument) return [["negation", `!${text(start, end)}`]];
  if (type !== "ExpressionStatement" || !isCall(expression)) return [];
  const unawaited: [string, string][] =
    expression?.type === "AwaitExpression" ? [["await", text(start, end).replace("await", "void")]] : [];
  return [["call", ";"], ...unawaited];
}

/** An assertion holds, so removing it changes nothing. A template is the wording of a message. */
const isLeftOut = (node: Node): boolean =>
  node.type === "TemplateLiteral" || (node.expression?.callee ?? node.callee)?.name === "invariant";

/** Shows the first line that differs. */
function describeChange(before: string, after: string): string {
  const [old, changed] = [before.split("\n"), after.split("\n")];
  const at = old.findIndex((line, index) => line.replace(/^\(|\)$/g, "") !== changed[index]?.replace(/^\(|\)$/g, ""));
  return `${old[at]?.trim()}  =>  ${changed[at]?.trim()}`;
}

/** The mutants inside the functions of `file`, in the order of the text. */
export function mutantsOf(file: string, source = readFileSync(file, "utf8")): Mutant[] {
  const { program, errors } = parseSync(file, source);
  if (errors.length > 0) throw new Error(`${file}: ${errors[0]?.message}`);
  const mutants: Mutant[] = [];
  const visit = (node: Node, parent: Node | undefined, outer: Mutant["around"] | undefined): void => {
    if (isLeftOut(node)) return;
    const { type, start, end } = node;
    const isStatement = type.endsWith("Statement");
    const isProbed = isStatement
      ? parent?.type !== "LabeledStatement"
      : parent?.type === "ArrowFunctionExpression" && parent.body === node;
    const around = isProbed ? { start, end, isStatement } : outer;
    for (const [operator, text] of around === undefined ? [] : changesOf(node, source)) {
      const at = (node.left ?? node.callee?.property)?.end ?? node.test?.start ?? start;
      const lines = source.slice(0, at).split("\n");
      const id = `${file}:${lines.length}:${(lines.at(-1)?.length ?? 0) + 1}:${operator}`;
      const change = describeChange(source.slice(start, end), text);
      if (around !== undefined)
        mutants.push({ id, file, line: lines.length, edit: { start, end, text }, change, around });
    }
    for (const child of Object.values(node).flat() as (Node | null | undefined)[])
      if (typeof child?.type === "string") visit(child, node, around);
  };
  visit(program as unknown as Node, undefined, undefined);
  return mutants;
}

/** Applies edits that do not overlap. Insertions at one position keep their order. */
export function applyEdits(source: string, edits: readonly Edit[]): string {
  let [result, at] = ["", 0];
  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start)) {
    result += source.slice(at, start) + text;
    at = end;
  }
  return result + source.slice(at);
}

/** The edits that make the code around `mutants[n]` set `reached[n]`, where `reached` is a global array. */
export function probesOf(mutants: readonly (readonly [number, Mutant])[]): Edit[] {
  const places = new Map<string, { around: Mutant["around"]; marks: string[] }>();
  for (const [index, { around }] of mutants) {
    const key = `${around.start}-${around.end}`;
    const place = places.get(key) ?? { around, marks: [] };
    place.marks.push(`globalThis.quorateReached[${index}]=1`);
    places.set(key, place);
  }
  // Of two places that start or end together, the outer one opens first and closes last.
  const outerFirst = [...places.values()].toSorted(
    (a, b) => a.around.start - b.around.start || b.around.end - a.around.end,
  );
  const insert = (at: number, text: string): Edit => ({ start: at, end: at, text });
  return [
    ...outerFirst.toReversed().map(({ around }) => insert(around.end, around.isStatement ? "}" : ")")),
    ...outerFirst.map(({ around, marks }) =>
      insert(around.start, around.isStatement ? `{${marks.join(",")};` : `(${marks.join(",")},`),
    ),
  ];
}

/** The probes of all mutants, by file. */
export function probeEdits(mutants: readonly Mutant[]): Record<string, Edit[]> {
  const numbered = [...mutants.entries()];
  const files = [...new Set(mutants.map(({ file }) => file))];
  return Object.fromEntries(files.map((file) => [file, probesOf(numbered.filter(([, one]) => one.file === file))]));
}
