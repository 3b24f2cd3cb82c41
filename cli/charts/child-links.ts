/** Links the states of a picture to the pictures of the machines that they start. */
import type { AnyStateMachine } from "xstate";
import { childStates } from "#coverage/engine/child-states";

/**
 * Returns, by path, the address of the first child that each state invokes or spawns.
 * @param files the drawn machines, by the names of their files.
 */
export function childLinks(machine: AnyStateMachine, files: ReadonlyMap<string, AnyStateMachine>): Map<string, string> {
  return new Map(
    childStates(machine, files)
      .toReversed()
      .map(([path, file]) => [path, encodeURIComponent(file)]),
  );
}
