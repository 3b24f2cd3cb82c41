/** Adds the child machines to those that were loaded from a project's files. */
import type { AnyStateMachine } from "xstate";
import { definitionsOf, nameTransition, nodesBelow } from "../engine/chart.ts";
import { childMachines } from "../engine/children.ts";
import { defineModel } from "../engine/define-model.ts";
import { isMachine } from "../engine/model.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import type { LoadedModel } from "./load.ts";

/** Each file is loaded separately, so two copies of one machine are not the same object. */
export function shapeOf({ root }: AnyStateMachine): string {
  return JSON.stringify(nodesBelow(root).map((node) => [node.id, definitionsOf(node).map(nameTransition)]));
}

/** Lists each machine, followed by its descendants that are not in the list yet. A child is named `parent.child`. */
export function withChildren<T extends LoadedModel>(loaded: readonly T[]): (T & { readonly parent?: T })[] {
  const known = loaded.map(({ model, path }) => ({ machine: model.machine, path }));
  const below = (parent: T, machine: AnyStateMachine, above: readonly string[]): T[] =>
    [...childMachines(machine)].flatMap(([key, child]) => {
      const isKnown = known.some(
        (one) =>
          one.machine.config === child.config || (one.path !== parent.path && shapeOf(one.machine) === shapeOf(child)),
      );
      if (isKnown) return [];
      known.push({ machine: child, path: parent.path });
      const names = [...above, key];
      const title = [parent.title ?? parent.model.name, ...names].join(".");
      const from = { ...parent.from, isModel: false, child: names };
      return [
        { ...parent, parent, title, from, model: defineModel(child, { name: title }) },
        ...below(parent, child, names),
      ];
    });
  return loaded.flatMap((one) => [one, ...below(one, one.model.machine, [])]);
}

/** Names the children that exist only while the machine runs, because a step creates their machines. */
export function untestedChildren({ model, graph }: SearchedPlan): string[] {
  const known = new Set([model.machine, ...childMachines(model.machine).values()].map(({ config }) => config));
  const actors = [...graph.nodes.values()].flatMap(({ world }) => Object.values(world.snapshot.children as object));
  const made = actors.map((actor?: { readonly logic?: unknown }) => actor?.logic).filter(isMachine);
  const ids = new Set(made.filter(({ config }) => !known.has(config)).map(({ id }) => id));
  return [...ids]
    .slice(0, 5)
    .map((id) => `the child machine "${id}" is created in a step, and is not tested: export one from a file`);
}
