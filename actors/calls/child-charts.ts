/** Describes the child machines of a kind, so that the inspector can draw them without their code. */
import type { AnyStateMachine } from "xstate";
import { childLogicOf, familyOf } from "../step/logic.ts";
import type { ChildCharts } from "../storage/chart.ts";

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
