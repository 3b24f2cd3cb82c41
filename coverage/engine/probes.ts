/** Finds the places of a function at which a probe can tell whether the tests run the code, and whether they notice it. */
import { localsOf } from "./closures.ts";
import { isLogger } from "./recorders.ts";
import { bare, childrenOf, namesAlong, nodesIn, type Syntax } from "./syntax.ts";

/**
 * - `statement`: it can be skipped.
 * - `branch`: any other code that may or may not run.
 * - `test`: a condition, which must matter both as true and as false.
 * - `limit`: an operand of `<` and its like, which must matter both one higher and one lower.
 * - `value`: a literal, a field or a constant.
 */
export interface Probe {
  readonly kind: "statement" | "branch" | "test" | "limit" | "value";
  readonly node: Syntax;
  readonly parent: Syntax;
}

export interface ProbeHooks {
  /** Reports that a statement or a branch begins. A statement runs only if the result is true. */
  enter(probe: number): boolean;
  /** Reports the value of an expression, and returns the one to use. */
  probe(probe: number, value: unknown): unknown;
}

/** Whether a statement or an expression does nothing but log. */
export function isLogging(node: Syntax | null | undefined): boolean {
  if (node === null || node === undefined) return true;
  if (node.type === "BlockStatement") return node.body.every(isLogging);
  if (node.type === "IfStatement") return isLogging(node.consequent) && isLogging(node.alternate);
  if (node.type === "ExpressionStatement") return isLogging(node.expression);
  const inner = bare(node);
  if (inner.type === "UnaryExpression" && inner.operator === "void") return isLogging(inner.argument);
  if (inner.type === "LogicalExpression") return isLogging(inner.right);
  return inner.type === "CallExpression" && isLogger(namesAlong(inner.callee).join("."));
}

const isEventType = (node: Syntax): boolean => namesAlong(node).slice(-2).join() === "event,type";
const checksEventType = (node: Syntax): boolean => node.type === "BinaryExpression" && isEventType(node.left);

const isAssertion = (node: Syntax): boolean =>
  node.type === "ThrowStatement" ||
  (node.type === "CallExpression" && /^(assert|invariant)/.test(namesAlong(node.callee).at(-1) ?? "")) ||
  (node.type === "ExpressionStatement" && isAssertion(bare(node.expression))) ||
  (node.type === "BlockStatement" && node.body.length > 0 && node.body.every(isAssertion)) ||
  (node.type === "IfStatement" && !node.alternate && isAssertion(node.consequent));

/** Whether a child is no value that the code reads: a name, a pattern, the target of an assignment, or a callee. */
function isFixed(node: Syntax, parent: Syntax): boolean {
  const { key, property, computed, id, param, label, tag, params } = parent as unknown as Record<string, unknown>;
  if ([id, param, label, tag].includes(node) || (Array.isArray(params) && params.includes(node))) return true;
  if (computed !== true && [key, property].includes(node)) return true;
  if (parent.type === "Property") return parent.shorthand;
  if (parent.type === "UnaryExpression") return /^(delete|typeof|void)$/.test(parent.operator);
  if (/^(Assignment|ForIn|ForOf)/.test(parent.type)) return (parent as { left: unknown }).left === node;
  return (
    /^(UpdateExpression|MetaProperty)$/.test(parent.type) || (parent.type === "NewExpression" && parent.callee === node)
  );
}

function branchKind(node: Syntax, parent: Syntax): Probe["kind"] | undefined {
  if ("params" in parent) return node.type === "BlockStatement" ? undefined : "branch";
  if (parent.type === "ConditionalExpression") return parent.test === node ? undefined : "branch";
  if (parent.type === "LogicalExpression") return parent.right === node ? "branch" : undefined;
  if (node.type === "ExpressionStatement") return "statement";
  const isListed = parent.type === "BlockStatement" || parent.type === "SwitchCase";
  const isStatement = node.type.endsWith("Statement") || (isListed && node.type === "VariableDeclaration");
  return isStatement && node.type !== "BlockStatement" && parent.type !== "LabeledStatement" ? "branch" : undefined;
}

function valueKind(
  node: Syntax,
  parent: Syntax,
  isTest: boolean,
  locals: ReadonlySet<unknown>,
): Probe["kind"] | undefined {
  if (/^(Parenthesized|Chain|Logical|Sequence)Expression$/.test(node.type) || isNegation(node)) return undefined;
  if (isTest || (node.type === "BinaryExpression" && /^[=!<>]=?=?$/.test(node.operator))) return "test";
  if (parent.type === "BinaryExpression" && /^[<>]=?$/.test(parent.operator)) return "limit";
  if (node.type === "Identifier")
    return locals.has(node.name) || node.name === "undefined" || parent.type === "MemberExpression"
      ? undefined
      : "value";
  const isValue = /^(TemplateLiteral|MemberExpression)$/.test(node.type) || (node.type === "Literal" && !node.regex);
  return isValue && parent.type !== "TaggedTemplateExpression" ? "value" : undefined;
}

const isNegation = (node: Syntax): boolean => node.type === "UnaryExpression" && node.operator === "!";

/** Leaves out logging, assertions, and what only narrows the type of an event. */
export function probesOf(tree: Syntax): Probe[] {
  const locals = localsOf(nodesIn(tree));
  const probes: Probe[] = [];
  const visit = (parent: Syntax, isInTest: boolean): void => {
    const { test, callee } = parent as Partial<Record<"test" | "callee", Syntax>>;
    const isNarrowing = test !== undefined && test !== null && checksEventType(bare(test));
    for (const node of childrenOf(parent)) {
      if (isFixed(node, parent) || isAssertion(node) || isLogging(node) || checksEventType(node)) continue;
      if (isNarrowing && (node === test || node === otherEventsBranch(parent))) continue;
      if (node === callee) {
        // A method needs its receiver, so only that is a value.
        if (bare(node).type === "MemberExpression" && node.type === "MemberExpression") visit(node, false);
        continue;
      }
      const isPassed = isInTest && /^(Parenthesized|Chain|Logical)Expression$/.test(parent.type);
      const isLeft = parent.type === "LogicalExpression" && parent.operator !== "??" && parent.left === node;
      const isTest = isPassed || isLeft || isNegation(parent) || (node === test && parent.type !== "SwitchCase");
      for (const kind of [branchKind(node, parent), valueKind(node, parent, isTest, locals)])
        if (kind !== undefined) probes.push({ kind, node, parent });
      visit(node, isTest);
    }
  };
  visit(tree, false);
  return probes;
}

function otherEventsBranch(node: Syntax): Syntax | null | undefined {
  if (node.type !== "IfStatement" && node.type !== "ConditionalExpression") return undefined;
  return (bare(node.test) as { operator: string }).operator.startsWith("!") ? node.consequent : node.alternate;
}
