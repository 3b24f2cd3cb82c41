/** Finds the states that start a machine's children. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import type { BuiltInAction } from "#common/xstate-internals";
import { definitionsOf, nodesBelow } from "./chart.ts";
import { machinesSpawnedBy } from "./children.ts";

/**
 * Returns pairs of a state's path and the name of a child that the state invokes or spawns. The root's path is empty.
 * @param named the machines that count, by their names.
 */
export function childStates(
  machine: AnyStateMachine,
  named: ReadonlyMap<string, AnyStateMachine>,
): (readonly [path: string, name: string])[] {
  const { actors, actions } = machine.implementations;
  const nameOf = new Map<unknown, string>(Array.from(named, ([name, { config }]) => [config, name]));
  return nodesBelow(machine.root as AnyStateNode).flatMap((node) => {
    const own = [...node.entry, ...node.exit, ...definitionsOf(node).flatMap((one) => one.actions)].map(
      (one): unknown => (typeof one === "function" ? one : actions[typeof one === "string" ? one : one.type]),
    );
    const functions = [...own.flatMap(functionsOf), ...(node.parent === undefined ? [machine.config.context] : [])];
    const sources = [
      ...[...[node.config.invoke ?? []].flat(), ...own].map((one) => (Object(one) as BuiltInAction).src),
      ...functions.flatMap(namesSpawnedBy),
      ...machinesSpawnedBy(functions),
    ];
    const names = sources.flatMap((src) => {
      const { config } = Object(typeof src === "string" ? actors[src] : src) as { readonly config?: unknown };
      return nameOf.get(config) ?? [];
    });
    return Array.from(new Set(names), (name) => [node.path.join("."), name] as const);
  });
}

/** Returns the user's functions within an `assign` or an `enqueueActions`. */
function functionsOf(action: unknown): unknown[] {
  const { assignment, collect } = Object(action) as BuiltInAction;
  return [collect, assignment, ...Object.values(Object(assignment) as object)];
}

function namesSpawnedBy(run: unknown): string[] {
  const source = typeof run === "function" ? Function.prototype.toString.call(run) : "";
  return Array.from(source.matchAll(/\bspawn(?:Child)?\d*\(\s*(["'`])(.*?)\1/g), ([, , name = ""]) => name);
}
