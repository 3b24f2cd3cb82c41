/** Recognises the named implementations that only stand in for those that the application provides later. */
import type { AnyStateMachine } from "xstate";
import { isBuiltInAction } from "#common/xstate-internals";
import { calleeOf } from "../engine/closures.ts";
import { builtinOf, identifiersIn } from "../engine/functions.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import { bare, nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "../engine/syntax.ts";
import { partsOf, usedActions } from "./mistakes/parts.ts";

const maxDepth = 2;
const changingVerb = /^(assign|set|reset|clear|mark|store|save|update|add|remove|inc|dec|init|apply|toggle|raise)/i;

/** Lists the statements of a function, each reduced to its expression, without those that only log. */
function workOf(run: unknown): Syntax[] | undefined {
  const body = parseFunction(run)?.tree.body;
  const core = (node: Syntax): Syntax => {
    if (node.type === "ExpressionStatement") return core(node.expression);
    const isWrapper =
      node.type === "ReturnStatement" ||
      node.type === "AwaitExpression" ||
      (node.type === "UnaryExpression" && node.operator === "void");
    return isWrapper && node.argument ? core(node.argument) : bare(node);
  };
  return (body?.type === "BlockStatement" ? body.body : body && [body])
    ?.map(core)
    .filter((node) => node.type !== "CallExpression" || namesAlong(node.callee)[0] !== "console");
}

const helpers = new WeakMap<Syntax, unknown>();

/** Whether a function fails whatever its arguments are. `withRejections` also counts a rejected promise. */
export function onlyThrows(run: unknown, withRejections = false, depth = 0): boolean {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined || tree.generator || (tree.async && !withRejections) || depth > maxDepth) return false;
  const [first] = workOf(run) ?? [];
  if (first?.type !== "CallExpression") return first?.type === "ThrowStatement";
  if (namesAlong(first.callee).join(".") === "Promise.reject") return withRejections;
  // Reading a closure is slow, and the search asks about each guard in many states.
  if (!helpers.has(first)) helpers.set(first, calleeOf(run, first));
  return onlyThrows(helpers.get(first), withRejections, depth + 1);
}

export function doesNothing(run: unknown): boolean {
  const isIdle = (node: Syntax): boolean =>
    /^(Literal|Identifier|ReturnStatement)$/.test(node.type) ||
    (node.type === "ObjectExpression" && node.properties.length === 0);
  return workOf(run)?.every(isIdle) === true;
}

/** Lists the fields of the context that some functions name. */
export function fieldsNamedBy(functions: readonly unknown[]): string[] {
  return functions
    .flatMap((run) => nodesIn(parseFunction(run)?.tree))
    .flatMap((node) => {
      if (node.type === "Property" && nameOf(node.key) === "context" && node.value.type === "ObjectPattern")
        return identifiersIn(nodesIn(node.value));
      return node.type === "MemberExpression" && namesAlong(node).at(-2) === "context"
        ? namesAlong(node).slice(-1)
        : [];
    });
}

/** Whether a built-in action names a field in what it assigns. */
export function assigns(action: unknown, field: string, machine: AnyStateMachine): boolean {
  const { assignment, collect } = partsOf(action, machine);
  return isPlain(assignment)
    ? field in assignment
    : identifiersIn(nodesIn(parseFunction(assignment ?? collect)?.tree)).includes(field);
}

/**
 * Whether the real action behind a name may remove a fault. Most actions that are missing or empty stand for effects,
 * such as a notification, so they count only with a sign that they assign.
 * @param fields the fields of the context on which the fault depends
 */
export function mayMend(name: string, fields: readonly string[], machine: AnyStateMachine): boolean {
  const action = builtinOf(name, machine);
  if (action !== undefined && isBuiltInAction(action)) {
    const { assignment, collect } = action;
    const functions = isPlain(assignment) ? Object.values(assignment) : [assignment ?? collect];
    const isEmpty = isPlain(assignment) ? functions.length === 0 : functions.every(isEmptyUpdate);
    return isEmpty || functions.some((run) => onlyThrows(run));
  }
  if (onlyThrows(action, true)) return true;
  const text = parseFunction(action)?.text ?? "";
  const isLogger = text.includes("console") && !/implement|provide|overrid|todo/i.test(text);
  if (action !== undefined && (isLogger || !doesNothing(action))) return false;
  const isNamed = (field: string): boolean => field.length > 2 && name.toLowerCase().includes(field.toLowerCase());
  const isAssigned = (field: string): boolean =>
    usedActions(machine).some((one) => assigns(one.action, field, machine));
  return fields.some((field) => changingVerb.test(name) || isNamed(field) || !isAssigned(field));
}

/** An assigner that returns another variable than the context, such as the initial one, does real work. */
function isEmptyUpdate(run: unknown): boolean {
  return (
    doesNothing(run) && workOf(run)?.every((node) => node.type !== "Identifier" || node.name === "context") === true
  );
}
