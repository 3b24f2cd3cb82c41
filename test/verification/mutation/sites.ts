/** Finds the mutants of a source file: small changes, each of one operator, condition, call or `await`. */
import { readFileSync } from "node:fs";
import { parseSync } from "vite";

/** Replaces the characters from `start` to `end` by `text`. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** An expression whose value a run without mutants passes to a probe of setup.ts. */
interface Probe {
  readonly kind: "reached" | "truthy" | "left" | "right";
  readonly start: number;
  readonly end: number;
}

export interface Mutant {
  /** `FILE:LINE:COLUMN:OPERATOR`. */
  readonly id: string;
  readonly file: string;
  readonly edit: Edit;
  /** The code before and after the change, each on one line. */
  readonly change: string;
  readonly probes: readonly Probe[];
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

/** A condition that becomes false matters only where it was true, and a bound only where both sides are equal. */
function probesOf(node: Node): Probe[] {
  const probe = (kind: Probe["kind"], { start, end }: Node): Probe => ({ kind, start, end });
  const { test, left, right, operator = "", expression } = node;
  if (test) return [probe("truthy", test)];
  if (left && right && /^[<>]/.test(operator)) return [probe("left", left), probe("right", right)];
  return [probe("reached", expression ?? node)];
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
  const visit = (node: Node, isBelowCode: boolean): void => {
    if (isLeftOut(node)) return;
    const { type, start, end } = node;
    const isCode = isBelowCode || type.endsWith("Statement") || type === "ArrowFunctionExpression";
    for (const [operator, text] of isCode ? changesOf(node, source) : []) {
      const at = (node.left ?? node.callee?.property)?.end ?? node.test?.start ?? start;
      const lines = source.slice(0, at).split("\n");
      const id = `${file}:${lines.length}:${(lines.at(-1)?.length ?? 0) + 1}:${operator}`;
      const change = describeChange(source.slice(start, end), text);
      mutants.push({ id, file, edit: { start, end, text }, change, probes: probesOf(node) });
    }
    for (const child of Object.values(node).flat() as (Node | null | undefined)[])
      if (typeof child?.type === "string") visit(child, isCode);
  };
  visit(program as unknown as Node, false);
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

/** Returns the edits of each file that insert the probes. A probe reports the index of its mutant. */
export function probeEdits(mutants: readonly Mutant[]): Record<string, Edit[]> {
  const insert = (at: number, text: string): Edit => ({ start: at, end: at, text });
  const outerFirst = mutants
    .flatMap(({ file, probes }, index) => probes.map((probe) => ({ ...probe, file, index })))
    .toSorted((a, b) => b.end - a.end);
  const edits: Record<string, Edit[]> = {};
  for (const { file, kind, index, start, end } of outerFirst) {
    // A call that throws has been reached too, so that probe runs before its expression.
    const open = kind === "reached" ? `(quorateProbes.reached(${index}),` : `quorateProbes.${kind}(${index},`;
    (edits[file] ??= []).push(insert(start, `${open}(`), insert(end, "))"));
  }
  return edits;
}
