/** Lists the parts of a machine in which the checks of this folder look for mistakes that XState ignores in silence. */
import { types } from "node:util";
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { editDistance } from "#common/nearest-name";
import { definitionsOf, nameTransition, nodesBelow, pathOf } from "../../engine/chart.ts";
import { builtinOf } from "../../engine/functions.ts";
import { namesAlong, nodesIn, parseFunction, type Syntax } from "../../engine/syntax.ts";
import type { Fault, FindingKind, Subject } from "../finding.ts";

export interface UsedAction {
  readonly action: unknown;
  /** The arguments of a built-in action, and its `type`. They are empty for any other action. */
  readonly parts: Readonly<Record<string, unknown>>;
  readonly subject: Subject;
  /** A state that is active after the action's microstep, if the source shows one. */
  readonly leadsTo: AnyStateNode | undefined;
}

export const atState = (node: AnyStateNode): Subject => ({ state: pathOf(node) });
export const atTransition = (one: AnyTransitionDefinition): Subject => ({ transition: nameTransition(one) });
export const stateText = (node: AnyStateNode): string => (node.parent ? `the state "${pathOf(node)}"` : "the root");

/** Lists a state and its ancestors, the innermost first. */
export const lineOf = (node: AnyStateNode | undefined): AnyStateNode[] => (node ? [node, ...lineOf(node.parent)] : []);

export function partsOf(action: unknown, machine: AnyStateMachine): UsedAction["parts"] {
  const found = builtinOf(action, machine);
  return types.isProxy(found) ? {} : { ...found };
}

export function usedActions(machine: AnyStateMachine): UsedAction[] {
  const used = (actions: readonly unknown[], subject: Subject, leadsTo?: AnyStateNode): UsedAction[] =>
    actions.map((action) => ({ action, parts: partsOf(action, machine), subject, leadsTo }));
  return nodesBelow(machine.root).flatMap((node) => [
    ...used([...node.entry, ...node.initial.actions], atState(node), node),
    ...used(node.exit, atState(node)),
    ...definitionsOf(node).flatMap((one) => used(one.actions, atTransition(one), one.target?.[0] ?? node)),
  ]);
}

/** Lists the first arguments of a function's calls of `name`, such as `enqueue.raise`. */
export function argumentsTo(name: string, run: unknown): Syntax[] {
  return nodesIn(parseFunction(run)?.tree).flatMap((node) =>
    node.type === "CallExpression" && namesAlong(node.callee).join(".") === name ? node.arguments.slice(0, 1) : [],
  );
}

/** Whether two names differ only by one slip of the fingers. Numbered names differ on purpose. */
export function isTypo(given: string, meant: string): boolean {
  const [a = "", b = ""] = [given, meant].map((name) => name.toLowerCase().replaceAll(/[-_]/g, ""));
  if (a === b || Math.abs(a.length - b.length) > 1) return a === b;
  return a.length > 2 && a.replaceAll(/\d/g, "") !== b.replaceAll(/\d/g, "") && editDistance(a, b) === 1;
}

/** @param doubt the reason why the source does not prove a bug. With one, the fault never fails the command. */
export function mistake(kind: FindingKind, message: string, subject: Subject, doubt?: string): Fault {
  const key = `${message} ${subject.transition ?? subject.state}`;
  return { kind, key, message, subject, doubts: doubt === undefined ? [] : [doubt], isAdvisory: true };
}
