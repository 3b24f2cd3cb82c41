/** Finds misspelt names of actions, actors, delays and states. */
import type { AnyStateMachine } from "xstate";
import { nearestName, suggestionFor } from "#common/nearest-name";
import { isInlineSource } from "#common/xstate-internals";
import { activePaths, definitionsOf, guardName, nodesBelow, pathOf } from "../../engine/chart.ts";
import { partsOfGuard } from "../../engine/functions.ts";
import type { Fault, Subject } from "../finding.ts";
import { argumentsTo, atState, atTransition, isTypo, mistake, usedActions } from "./parts.ts";

type Use = readonly [name: unknown, subject: Subject];

const consequences = { action: "it does nothing", actor: "nothing starts", delay: "there is no wait" };

/** An application may provide any name later. So a name counts only beside a similar one that looks meant. */
function missing(what: keyof typeof consequences, uses: readonly Use[], machine: AnyStateMachine): Fault[] {
  const known = Object.keys(machine.implementations[`${what}s`]);
  const unused = known.filter((name) => !uses.some(([used]) => used === name));
  return uses.flatMap(([name, subject]) => {
    if (typeof name !== "string" || name === "" || known.includes(name) || isInlineSource(name)) return [];
    const meant = known.find((one) => isTypo(name, one)) ?? nearestName(name, unused);
    if (meant === undefined && !(what === "delay" && /^\d/.test(name))) return [];
    const advice = meant === undefined ? ": write a number of milliseconds" : `; did you mean "${meant}"?`;
    const message = `the ${what} "${name}" has no implementation, so ${consequences[what]}${advice}`;
    return mistake("unknown-name", message, subject, `the application may provide the ${what} later`);
  });
}

function missingStates(machine: AnyStateMachine): Fault[] {
  const nodes = nodesBelow(machine.root);
  const paths = nodes.map(pathOf);
  return nodes.flatMap(definitionsOf).flatMap((one) =>
    partsOfGuard(one.guard, machine).flatMap((part) => {
      const { stateValue } = Object(part) as { readonly stateValue?: unknown };
      // XState throws for an id that does not exist, which the search reports.
      const path = activePaths(stateValue).find((name) => !name.startsWith("#") && !paths.includes(name));
      if (path === undefined) return [];
      const message = `stateIn() names the state "${path}", which the chart does not have${suggestionFor(path, paths)}`;
      return mistake(
        "unknown-name",
        message,
        atTransition(one),
        "the guard may be shared with a chart that has the state",
      );
    }),
  );
}

export function unknownNames(machine: AnyStateMachine): Fault[] {
  const used = usedActions(machine);
  const actions = used.flatMap(({ action, parts, subject }): Use[] => [
    [guardName(action), subject],
    ...argumentsTo("enqueue", parts["collect"]).map((one): Use => [one.type === "Literal" && one.value, subject]),
  ]);
  const invoked = nodesBelow(machine.root).flatMap((node) => node.invoke.map(({ src }): Use => [src, atState(node)]));
  const usesOf = (name: string): Use[] => used.map(({ parts, subject }) => [parts[name], subject]);
  return [
    ...missing("action", actions, machine),
    ...missing("actor", [...invoked, ...usesOf("src")], machine),
    // XState turns each key of `after` into an entry action with that delay.
    ...missing("delay", usesOf("delay"), machine),
    ...missingStates(machine),
  ];
}
