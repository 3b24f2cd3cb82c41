/** Starts a chart in a given state. Its timers and invoked actors start, but its entry actions count as having run. */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from "xstate";
import { nodesBelow, pathOf } from "./chart.ts";

export interface GivenState {
  /** The paths of all active states. */
  readonly paths: readonly string[];
  readonly context: unknown;
  /** The ids of the remembered states, by the id of their history state. */
  readonly history: readonly (readonly [string, readonly string[]])[];
}

/** Runs `start` while the chart's copy of a machine has the given state as its initial one. */
export function startedIn(
  machine: AnyStateMachine,
  { paths, context, history }: GivenState,
  start: () => AnyMachineSnapshot,
): AnyMachineSnapshot {
  const undo: (() => void)[] = [];
  const replace = <T extends object>(owner: T, fields: Partial<Record<keyof T, unknown>>): void => {
    const before = Object.fromEntries(Object.keys(fields).map((name) => [name, Reflect.get(owner, name)]));
    undo.push(() => Object.assign(owner, before));
    Object.assign(owner, fields);
  };
  const isActive = (node: AnyStateNode): boolean => node.parent === undefined || paths.includes(pathOf(node));
  for (const node of nodesBelow(machine.root).filter(isActive)) {
    // XState appends the action that starts each timer of `after` to the state's own entry actions.
    replace(node, { entry: node.entry.slice(node.entry.length - Object.keys(node.config.after ?? {}).length) });
    if (node.type === "compound")
      replace(node.initial, { target: Object.values<AnyStateNode>(node.states).filter(isActive), actions: [] });
  }
  if (context !== undefined) replace(machine, { config: { ...machine.config, context } });
  try {
    const snapshot = start();
    const remembered = history.map(([id, ids]) => [id, ids.map((one) => machine.getStateNodeById(one))] as const);
    return { ...snapshot, historyValue: { ...Object.fromEntries(remembered), ...snapshot.historyValue } };
  } finally {
    for (const step of undo) step();
  }
}
