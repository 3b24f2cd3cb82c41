/**
 * Finds the anonymous actions of a chart. Tests run no action, and such a one has neither a name nor parameters to
 * assert. So they only count them, and the report says where they are.
 */
import type { AnyNode } from "acorn";
import { isBuiltInAction } from "#common/xstate-internals";
import { withAncestors, type Chart } from "../engine/chart.ts";
import { parseFunction } from "../engine/syntax.ts";
import type { SearchedPlan, PlanStep } from "../plan/plan.ts";
import { isAnonymous } from "../engine/known-behaviour.ts";

/** Whether a statement or expression does nothing but log. */
function isLogging(node: AnyNode | null | undefined, source: string): boolean {
  const are = (...nodes: (AnyNode | null | undefined)[]): boolean => nodes.every((one) => isLogging(one, source));
  switch (node?.type) {
    case "ArrowFunctionExpression":
    case "FunctionExpression":
      return are(node.body);
    case "BlockStatement":
      return are(...node.body);
    case "IfStatement":
      return are(node.consequent, node.alternate);
    case "ExpressionStatement":
    case "ChainExpression":
    case "ParenthesizedExpression":
      return are(node.expression);
    case "UnaryExpression":
    case "ReturnStatement":
      return are(node.argument);
    case "LogicalExpression":
      return are(node.right);
    case "CallExpression":
      return /\b(console|log|debug|trace)\b|logger/i.test(source.slice(node.callee.start, node.callee.end));
    case "Identifier":
    case "Literal":
    case "VariableDeclaration":
    case undefined:
      return true;
    default:
      return false;
  }
}

function onlyLogs(action: object): boolean {
  const parsed = parseFunction(action);
  return parsed !== null && isLogging(parsed.tree, parsed.text);
}

/** Counts the anonymous functions among `actions` that do more than log. */
function countInline(actions: readonly unknown[], { machine }: Chart): number {
  return actions.filter(
    (action) =>
      typeof action === "function" &&
      !isBuiltInAction(action) &&
      isAnonymous({ type: action.name || "(anonymous)" }, machine) &&
      !onlyLogs(action),
  ).length;
}

/** Returns how many such actions a step certainly runs. `before` has the leaf states from which it starts. */
export function inlineActionsOf({ taken, expect }: PlanStep, before: readonly string[], chart: Chart): number {
  const ran = expect.effects.filter((effect) => isAnonymous(effect, chart.machine)).length;
  if (ran === 0) return 0;
  const old = new Set(before.flatMap(withAncestors));
  const now = new Set(expect.states.flatMap(withAncestors));
  const actions = [
    ...taken.flatMap((id) => chart.byId.get(id)?.definition.actions ?? []),
    ...chart.states.flatMap(({ path, node }) =>
      old.has(path) === now.has(path) ? [] : now.has(path) ? node.entry : node.exit,
    ),
  ];
  return Math.min(ran, countInline(actions, chart));
}

/**
 * Returns the report's note on the anonymous actions of a plan's chart, if it has any that do more than log.
 * @param names the display names of the transitions by id
 * @param lines the `file:line` of the states by path
 */
export function inlineNotices(
  { graph: { chart } }: SearchedPlan,
  names: Readonly<Record<string, string>>,
  lines: ReadonlyMap<string, string>,
): string[] {
  const states = [{ path: "", node: chart.machine.root }, ...chart.states];
  const stateName = (path: string): string =>
    `${path === "" ? "the machine" : path}${lines.has(path) ? ` (${lines.get(path)})` : ""}`;
  const places = [
    ...chart.transitions.flatMap(({ id, definition }) =>
      countInline(definition.actions, chart) > 0 ? [names[id] ?? id] : [],
    ),
    ...states.flatMap(({ path, node }) =>
      (["entry", "exit"] as const).flatMap((kind) =>
        countInline(node[kind], chart) > 0 ? [`${kind} of ${stateName(path)}`] : [],
      ),
    ),
  ];
  if (places.length === 0) return [];
  const advice = "Give them names and params in setup() to have those asserted";
  return [`the tests do not check what the inline actions do at ${places.join("; ")}. ${advice}`];
}
