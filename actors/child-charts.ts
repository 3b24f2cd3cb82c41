/** Describes the child machines of a kind, so that the inspector can draw them without their code. */
import type { AnyStateMachine } from "xstate";
import { childLogicOf, familyOf } from "./logic.ts";

export interface ChildCharts {
  /** The machine with the number 1 comes first. The kind's own machine has the number 0. */
  readonly definitions: readonly unknown[];
  readonly links: readonly (readonly [parent: number, src: string, child: number])[];
}

/** Larger charts are left out, because they share one value with the kind's own chart. */
const maxLength = 200_000;

export function childChartsOf(
  root: AnyStateMachine,
  describe: (machine: AnyStateMachine) => unknown,
): { readonly children?: ChildCharts } {
  const family = [...familyOf(root)];
  const links = family
    .flatMap((machine, parent) =>
      childLogicOf(machine).map(([src, logic]) => [parent, src, family.indexOf(logic as AnyStateMachine)] as const),
    )
    .filter(([, , child]) => child !== -1);
  const children = { definitions: family.slice(1).map((machine) => describe(machine)), links };
  return links.length === 0 || JSON.stringify(children).length > maxLength ? {} : { children };
}
