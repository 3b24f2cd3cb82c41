/** Finds an assignment of a transition that a later action of the same step overwrites before anything has read it. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { definitionsOf, nameTransition, nodesBelow } from "../../engine/chart.ts";
import { builtinOf, functionsOfAction, identifiersIn } from "../../engine/functions.ts";
import { isPlain } from "../../engine/recording-proxy.ts";
import { nameOf, namesAlong, nodesIn, parseFunction, resultsOf, type Syntax } from "../../engine/syntax.ts";
import { isEqual } from "../../engine/values.ts";
import type { Fault } from "../finding.ts";
import { atTransition, lineOf, mistake, partsOf, stateText, usedActions } from "./parts.ts";
import { doesNothing, onlyThrows } from "../placeholders.ts";

/** The value of a field: a constant, or the code that computes it. */
type Value = { readonly constant: unknown } | { readonly code: readonly Syntax[] };

/** An action in the order of its step. The `input` of an invoked actor counts as a plain action. */
interface Turn {
  readonly action: unknown;
  readonly state?: AnyStateNode;
}

function valueOf(results: readonly Syntax[]): Value {
  const [only] = results.length === 1 ? results : [];
  const code = results.flatMap((one) => nodesIn(one));
  if (only?.type === "Literal") return { constant: only.value };
  // An empty list or object and `undefined` all clear a field.
  const isEmpty = code.length === 1 && /^(Array|Object)/.test(only?.type ?? "");
  const isVoid = nameOf(only) === "undefined" || (only?.type === "UnaryExpression" && only.operator === "void");
  return isEmpty || isVoid ? { constant: undefined } : { code };
}

/** Returns the fields that an action assigns on all of its paths. */
function writesOf(action: unknown, machine: AnyStateMachine): Map<string, Value> {
  const { assignment } = partsOf(action, machine);
  if (isPlain(assignment))
    return new Map(
      Object.entries(assignment).map(([field, one]) => [
        field,
        typeof one === "function" ? valueOf(resultsOf(one)) : { constant: one },
      ]),
    );
  const tree = parseFunction(assignment)?.tree;
  const [result, ...others] = resultsOf(assignment);
  const isSure = tree?.body.type !== "BlockStatement" || tree.body.body.at(-1)?.type === "ReturnStatement";
  if (result?.type !== "ObjectExpression" || others.length > 0 || !isSure || tree?.async) return new Map();
  const last = result.properties.slice(
    result.properties.findLastIndex((one) => one.type !== "Property" || one.computed) + 1,
  );
  return new Map(
    last.flatMap((one) => (one.type === "Property" ? [[nameOf(one.key) ?? "", valueOf([one.value])]] : [])),
  );
}

function functionReads(run: unknown, field: string, isAssigner: boolean): boolean {
  const tree = parseFunction(run)?.tree;
  if (tree === undefined) return typeof run === "function";
  const [first] = tree.params;
  const nodes = nodesIn(tree.body);
  const names = identifiersIn(nodes);
  if (names.includes("arguments")) return true;
  if (first?.type !== "ObjectPattern") return identifiersIn(nodesIn(first)).some((name) => names.includes(name));
  const isUnusual = first.properties.some(
    (one) => one.type !== "Property" || (nameOf(one.key) !== "event" && nameOf(one.value) !== "context"),
  );
  // An assigner that spreads the context into its result only passes the field on.
  const kept = resultsOf(isAssigner ? run : undefined).flatMap((one) =>
    one.type === "ObjectExpression" ? one.properties : [],
  );
  const harmless = nodes.filter((node) =>
    node.type === "SpreadElement"
      ? kept.includes(node) && nameOf(node.argument) === "context"
      : node.type === "MemberExpression" &&
        nameOf(node.object) === "context" &&
        ![field, ""].includes(namesAlong(node)[1] ?? ""),
  );
  return isUnusual || names.filter((name) => name === "context").length > harmless.length;
}

function mayRead(action: unknown, field: string, machine: AnyStateMachine): boolean {
  const run = builtinOf(action, machine);
  const { type, assignment, delay } = partsOf(action, machine);
  if (run === undefined || (type === undefined && run !== action && (doesNothing(run) || onlyThrows(run)))) return true;
  const functions = [
    ...functionsOfAction(action, machine),
    ...(isPlain(assignment) ? Object.values(assignment) : [assignment]),
    type === undefined ? run : typeof delay === "string" ? machine.implementations.delays[delay] : undefined,
  ];
  return functions.some((one) => functionReads(one, field, one === assignment));
}

/** Lists the actions of a transition and of the states that it surely enters, up to the first parallel state. */
function turnsOf({ source, target = [], actions, reenter }: AnyTransitionDefinition): Turn[] {
  const turns: Turn[] = actions.map((action) => ({ action }));
  const [goal] = target;
  const above = lineOf(source);
  const isInside = lineOf(goal).includes(source);
  if (goal === undefined || target.length > 1 || (reenter && isInside && !source.parent)) return turns;
  const entered = lineOf(goal)
    .filter((node) => !above.includes(node) || (reenter && node === source))
    .reverse();
  for (const state of entered) {
    if (state.parent?.type === "parallel" || state.type === "history") break;
    const goesDown = state === entered.at(-1) && state.type === "compound";
    const inputs = state.invoke.map(({ input }) => input as unknown).filter((one) => typeof one === "function");
    turns.push(
      ...[...state.entry, ...inputs, ...(goesDown ? state.initial.actions : [])].map((action) => ({ action, state })),
    );
    if (goesDown) entered.push(...state.initial.target);
  }
  return turns;
}

/** Resetting several fields and then setting one of them is a usual pattern, in which nothing is lost. */
function isLoss(first: Value, later: Value, initial: unknown): boolean {
  if ("code" in later && identifiersIn(later.code).some((name) => /^(event|context|params)$/.test(name))) return false;
  if ("code" in first)
    return identifiersIn(first.code).some((name) => /^(event|context|params)$/.test(name)) || "constant" in later;
  const isReset = !first.constant || isEqual(first.constant, []) || isEqual(first.constant, initial);
  return "constant" in later && !isReset && !isEqual(first.constant, later.constant);
}

export function overwrittenAssignments(machine: AnyStateMachine): Fault[] {
  const used = usedActions(machine);
  const lossesIn = (transition: AnyTransitionDefinition, action: unknown, rest: readonly Turn[]): Fault[] =>
    [...writesOf(action, machine)].flatMap(([field, value]) => {
      const at = rest.findIndex((turn) => writesOf(turn.action, machine).has(field));
      const { action: other, state } = rest[at] ?? {};
      const later = writesOf(other, machine).get(field);
      if (later === undefined || !isLoss(value, later, Reflect.get(Object(machine.config.context), field))) return [];
      if (rest.slice(0, at + 1).some((turn) => mayRead(turn.action, field, machine))) return [];
      const isProved =
        "code" in value &&
        "constant" in later &&
        identifiersIn(value.code).includes("event") &&
        !value.code.some(({ type }) => type === "CallExpression") &&
        used.filter((one) => one.action === action).length === 1 &&
        // The application can replace a named action, and a transition of another region can read the field.
        [{ action }, ...rest.slice(0, at + 1)].every((turn) => typeof turn.action === "function") &&
        !lineOf(transition.source).some(({ type }) => type === "parallel");
      const culprit = state === undefined ? "its next assignment" : `an entry action of ${stateText(state)}`;
      const message = `${nameTransition(transition)} assigns context.${field}, but ${culprit} overwrites it in the same step`;
      return mistake(
        "overwritten-assignment",
        message,
        atTransition(transition),
        isProved ? undefined : "the first value may not be needed here",
      );
    });
  return nodesBelow(machine.root)
    .flatMap(definitionsOf)
    .flatMap((one) => one.actions.flatMap((action, at) => lossesIn(one, action, turnsOf(one).slice(at + 1))));
}
