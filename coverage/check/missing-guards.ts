/** Finds the names of guards that have no implementation. XState throws when it evaluates one. */
import { suggestionFor } from "#common/nearest-name";
import { type Chart, guardNamesIn, resolveGuard } from "../engine/chart.ts";
import type { Fault } from "./finding.ts";

function missingGuards({ transitions, machine, guardOf }: Chart): { name: string; transition: string }[] {
  return transitions.flatMap(({ id }) =>
    guardNamesIn(guardOf(id), machine)
      .filter((name) => resolveGuard(name, machine) === undefined)
      .map((name) => ({ name, transition: id })),
  );
}

/** An application may provide a guard later, so only a name that is close to an implemented one is a fault. */
export function mistypedGuards(chart: Chart): Fault[] {
  const { machine } = chart;
  const known = Object.keys(machine.implementations.guards).filter((name) => resolveGuard(name, machine) !== undefined);
  return missingGuards(chart).flatMap(({ name, transition }): Fault | [] => {
    const suggestion = suggestionFor(name, known);
    if (suggestion === "") return [];
    return {
      kind: "crash",
      key: `missing guard ${name} ${transition}`,
      message: `the guard "${name}" has no implementation, so it crashes the machine${suggestion}`,
      subject: { transition },
      doubts: ["the application may provide the guard later"],
    };
  });
}

/** Returns a line for each missing guard, for the list of what was not searched. */
export function guardGaps(chart: Chart): string[] {
  return [...new Set(missingGuards(chart).map(({ name }) => name))].map(
    (name) => `the guard "${name}" has no implementation and was stubbed: the application must provide it`,
  );
}
