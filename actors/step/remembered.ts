/** Gives the history states of the running machine what a stored actor remembers (A12). */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { nodeById } from "#common/xstate-internals";
import { formatArgument } from "#services/rpc/arguments";
import type { ActorRecord } from "../storage/actor-record.ts";
import type { Migrate } from "../types.ts";
import { isWithin, nodesOf } from "./logic.ts";

type HistoryValue = Record<string, AnyStateNode[]>;

const withHistory = new WeakMap<AnyStateMachine, boolean>();

function hasHistory(machine: AnyStateMachine): boolean {
  const has = withHistory.get(machine) ?? nodesOf(machine.root).some(({ type }) => type === "history");
  withHistory.set(machine, has);
  return has;
}

/** @throws Error if the history of an active actor names a state that is gone, and `renamed` does not map it. */
export function historyValueOf(
  machine: AnyStateMachine,
  { remembered, status }: ActorRecord,
  renamed: ReturnType<Migrate>["history"] = {},
): HistoryValue {
  const historyValue: HistoryValue = {};
  const find = (id: string, isInPlace: (node: AnyStateNode) => boolean): AnyStateNode[] => {
    const now = Object.hasOwn(renamed, id) ? renamed[id] : id;
    if (now === null) return [];
    const node = nodeById(machine, now ?? id);
    if (node !== undefined && isInPlace(node)) return [node];
    const what = `its history has the state ${formatArgument(id)}, which does not exist there`;
    throw new Error(`${what}: return history: { ${JSON.stringify(id)}: NEW_ID } from migrate, or null to forget it`);
  };
  for (const [id, ids] of remembered) {
    if (status !== "active" || !hasHistory(machine)) {
      // This machine makes no use of the history, but newer code with the same `version` may.
      const states = ids.flatMap((one) => nodeById(machine, one) ?? []);
      if (states.length === ids.length && renamed[id] !== null) historyValue[id] = states;
      continue;
    }
    for (const history of find(id, ({ type }) => type === "history")) {
      const isBelow = (node: AnyStateNode): boolean =>
        node.type !== "history" && isWithin(node.parent, history.parent as AnyStateNode);
      const states = ids.flatMap((one) => find(one, isBelow));
      if (states.length > 0) historyValue[history.id] = states;
    }
  }
  return historyValue;
}
