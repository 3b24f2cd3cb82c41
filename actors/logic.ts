/**
 * Reads a user's machine: which logic a name stands for, and whether it can be durable. The machine may come from
 * another copy of XState than Quorate's own, so nothing here imports XState's code.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { type ChildOptions, isPromiseLogic, logicNamed } from "#common/xstate-internals";
import { checkMajorVersion } from "#common/xstate-versions";
import { formatArgument, invalid } from "#services/rpc/arguments";
import { notDurable } from "./errors.ts";

export function isMachine(logic: unknown): logic is AnyStateMachine {
  return typeof logic === "object" && logic !== null && "root" in logic && "getInitialSnapshot" in logic;
}

/** Returns the machine of a descendant, or undefined if the code does not have it any more. */
export function machineAt(root: AnyStateMachine, src: readonly string[]): AnyStateMachine | undefined {
  let machine = root;
  for (const name of src) {
    const logic = logicNamed(machine, name);
    if (!isMachine(logic)) return undefined;
    machine = logic;
  }
  return machine;
}

function nodesOf(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(nodesOf)];
}

function actionsOf(node: AnyStateNode): unknown[] {
  const transitions = [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
  return [...node.entry, ...node.exit, ...transitions.flatMap(({ actions }) => actions)];
}

/** Returns the id of the state that declares an inline action. It is undefined for one that `enqueueActions` makes. */
export function stateOfAction(machine: AnyStateMachine, action: unknown): string | undefined {
  return nodesOf(machine.root).find((node) => actionsOf(node).includes(action))?.id;
}

const checked = new WeakSet<object>();

/** @throws QuorateError INVALID_ARGUMENT if the child needs a live process (A7). */
export function checkChild(machine: AnyStateMachine, state: string, options: ChildOptions): void {
  const { src, systemId, syncSnapshot } = options;
  if (typeof src !== "string") throw notDurable(state, "spawns logic that has no name in setup({ actors })");
  if (systemId !== undefined) throw notDurable(state, "gives a child a systemId");
  if (syncSnapshot === true) throw notDurable(state, "follows the snapshots of a child");
  const logic = logicNamed(machine, src);
  if (logic === undefined)
    throw invalid(`the state ${formatArgument(state)} starts ${formatArgument(src)}, which has no implementation`);
  if (isMachine(logic)) return checkStates(logic);
  if (!isPromiseLogic(logic))
    throw notDurable(state, "starts logic that is neither a machine nor a promise (fromCallback, an observable)");
}

function checkStates(machine: AnyStateMachine): void {
  if (checked.has(machine)) return;
  // A machine may invoke itself, so it is marked before its children are visited.
  checked.add(machine);
  try {
    for (const node of nodesOf(machine.root)) {
      for (const { src, systemId, onSnapshot } of node.invoke)
        checkChild(machine, node.id, { src, systemId, syncSnapshot: onSnapshot !== undefined });
      for (const action of actionsOf(node)) {
        const name = typeof action === "string" ? action : (action as { type?: string } | undefined)?.type;
        const resolved: unknown = typeof action === "function" ? action : machine.implementations.actions[name ?? ""];
        if ((resolved as { type?: string } | undefined)?.type === "xstate.spawnChild")
          checkChild(machine, node.id, resolved as ChildOptions);
      }
    }
  } catch (error) {
    checked.delete(machine);
    throw error;
  }
}

/** @throws QuorateError INVALID_ARGUMENT unless `machine` is a machine that can be durable. */
export function checkMachine(machine: unknown): asserts machine is AnyStateMachine {
  const tooOld = "durable actors need a machine of XState 5, from 5.31 on";
  try {
    checkMajorVersion(machine);
  } catch {
    throw invalid(tooOld);
  }
  if (!isMachine(machine)) throw invalid("durable takes an XState machine, as createMachine returns it");
  // A machine does not carry the version of its XState. This option came with 5.31.
  if (!("maxIterations" in Object((machine as { options?: unknown }).options))) throw invalid(tooOld);
  checkStates(machine);
}
