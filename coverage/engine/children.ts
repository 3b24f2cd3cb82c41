/** Finds the machines that a machine invokes or spawns, whether their files export them or not. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { definitionsOf, nodesBelow } from "./chart.ts";
import { referencesOf } from "./closures.ts";
import { functionsOfMachine } from "./functions.ts";
import { isPlain } from "./recording-proxy.ts";
import { isMachine, isModel } from "./model.ts";
import type { BuiltInAction } from "#common/xstate-internals";

/** Returns the direct children by name: their key in `actors`, else their id, else the name of their state. */
export function childMachines(machine: AnyStateMachine): Map<string, AnyStateMachine> {
  const children = new Map<string, AnyStateMachine>();
  const add = (child: unknown, key: string, isKeyFirst = false): void => {
    if (!isMachine(child) || child.config === machine.config || [...children.values()].includes(child)) return;
    const wanted = isKeyFirst || child.config.id === undefined ? key : child.id;
    let name = wanted;
    for (let count = 2; children.has(name); count += 1) name = `${wanted}${count}`;
    children.set(name, child);
  };
  for (const [key, actor] of Object.entries(machine.implementations.actors)) add(actor, key, true);
  const actions: unknown[] = Object.values(machine.implementations.actions);
  for (const node of nodesBelow(machine.root as AnyStateNode)) {
    for (const { src, id } of [node.config.invoke ?? []].flat()) add(src, id ?? node.path.at(-1) ?? "child");
    actions.push(...node.entry, ...node.exit, ...definitionsOf(node).flatMap((one) => one.actions));
  }
  for (const action of actions) add((action as BuiltInAction | undefined)?.src, "child");
  for (const child of machinesSpawnedBy([machine.config.context, ...functionsOfMachine(machine)])) add(child, "child");
  return children;
}

/** The argument of `spawn` is known only to the closure of the function that calls it, or of one of its helpers. */
export function machinesSpawnedBy(callers: readonly unknown[]): AnyStateMachine[] {
  const functions = new Set(callers);
  const found: AnyStateMachine[] = [];
  for (const run of functions) {
    if (typeof run !== "function" || !/spawn/i.test(Function.prototype.toString.call(run))) continue;
    for (const value of referencesOf(run).flatMap(({ values }) => values)) {
      functions.add(value);
      const isTable = isPlain(value) && value["__esModule"] !== true;
      found.push(...(isTable ? Object.values(value) : [value]).filter(isMachine));
    }
  }
  return found;
}

/**
 * Returns a machine that `parent`, a machine or a model, invokes or spawns. Generated tests use it.
 * @param names the child's name, followed by those of its descendants
 * @throws Error if there is no such child.
 */
export function childOf(parent: unknown, ...names: readonly string[]): AnyStateMachine {
  return names.reduce(
    (machine, name) => {
      const child = childMachines(machine).get(name);
      if (child === undefined) throw new Error(`the machine "${machine.id}" has no child machine "${name}"`);
      return child;
    },
    isModel(parent) ? parent.machine : (parent as AnyStateMachine),
  );
}
