/** Links the states of a picture to the pictures of the machines that they start. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import type { BuiltInAction } from "#common/xstate-internals";
import { definitionsOf, nodesBelow } from "#coverage/chart";

/**
 * Returns, by path, the address of the first child that each state invokes or starts with `spawnChild`.
 * @param files the drawn machines, by the names of their files.
 */
export function childLinks(machine: AnyStateMachine, files: ReadonlyMap<string, AnyStateMachine>): Map<string, string> {
  const { actors, actions } = machine.implementations;
  const fileOf = new Map<unknown, string>(Array.from(files, ([file, { config }]) => [config, file]));
  const links = new Map<string, string>();
  for (const node of nodesBelow(machine.root as AnyStateNode)) {
    const own = [...node.entry, ...definitionsOf(node).flatMap((one) => one.actions)];
    const starters = [
      ...[node.config.invoke ?? []].flat(),
      ...own.map((one) => (typeof one === "string" ? actions[one] : one)),
    ];
    const [file] = starters.flatMap((starter) => {
      const { src } = Object(starter) as BuiltInAction;
      const { config } = Object(typeof src === "string" ? actors[src] : src) as { readonly config?: unknown };
      return fileOf.get(config) ?? [];
    });
    if (file !== undefined) links.set(node.path.join("."), encodeURIComponent(file));
  }
  return links;
}
