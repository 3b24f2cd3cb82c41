/** The states that the options `fromState` and `toState` name. */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, StateValue } from "xstate";
import { activePaths, nodesBelow, pathOf } from "../engine/chart.ts";
import type { GivenState } from "../engine/given-state.ts";
import { checkNames } from "../engine/known-names.ts";

/** The path of a state, such as `form.sent`, or a snapshot. Without a context, the machine's initial one is used. */
export type FromState =
  string | { readonly value: StateValue; readonly context?: unknown; readonly historyValue?: object | undefined };

/** The path of a state, such as `form.sent`, or a test of a snapshot. */
export type ToState = string | ((snapshot: AnyMachineSnapshot) => boolean);

/** @throws QuorateError INVALID_ARGUMENT unless each of `paths` is a state in which the machine can be */
export function checkStates(machine: AnyStateMachine, paths: readonly string[]): void {
  const states = nodesBelow(machine.root).filter(({ parent, type }) => parent !== undefined && type !== "history");
  checkNames("the machine has no state", paths, states.map(pathOf));
}

export function givenStateOf(machine: AnyStateMachine, from: FromState): GivenState {
  const { value, context, historyValue = {} } = typeof from === "string" ? { value: from } : from;
  const named = activePaths(value);
  checkStates(machine, named.length === 0 && value === undefined ? [JSON.stringify(from)] : named);
  const isOnWay = (node: AnyStateNode): boolean => nodesBelow(node).some((one) => named.includes(pathOf(one)));
  const activeIn = (node: AnyStateNode): AnyStateNode[] => {
    const children = Object.values<AnyStateNode>(node.states).filter(({ type }) => type !== "history");
    const chosen =
      node.type === "compound" ? [children.find(isOnWay) ?? node.initial.target[0] ?? []].flat() : children;
    return chosen.flatMap((child) => [child, ...activeIn(child)]);
  };
  const history = Object.entries(historyValue as Readonly<Record<string, readonly { readonly id: string }[]>>);
  return {
    paths: activeIn(machine.root).map(pathOf),
    context,
    history: history.map(([id, nodes]) => [id, nodes.map((node) => node.id)]),
  };
}
