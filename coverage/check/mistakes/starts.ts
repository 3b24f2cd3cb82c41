/** Finds what keeps a machine or its children from starting. The search misses it, because it starts no actor. */
import { types } from "node:util";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { isBuiltInAction, isInlineSource, isPromiseLogic, logicNamed } from "#common/xstate-internals";
import { definitionsOf, nodesBelow } from "../../engine/chart.ts";
import type { Fault } from "../finding.ts";
import { doesNothing, onlyThrows } from "../placeholders.ts";
import { argumentsTo, atState, lineOf, mistake, stateText, usedActions } from "./parts.ts";
import { computingFunctions } from "../../engine/functions.ts";
import { matches } from "../../engine/declared.ts";

const isInitial = (node: AnyStateNode): boolean =>
  lineOf(node).every((one) => one.parent?.type !== "compound" || one.parent.initial.target.includes(one));

function invalidSources(node: AnyStateNode): Fault[] {
  return node.invoke.flatMap(({ src, id }, at) => {
    if (typeof src !== "string" || types.isProxy(node.config) || types.isProxy(node.config.invoke)) return [];
    const logic = logicNamed(node.machine, src);
    if (types.isProxy(logic)) return [];
    if ("transition" in Object(logic)) {
      // The search rejects promises itself, and the logic of `fromTransition` runs nothing when it starts.
      const { config, start } = logic as Readonly<Record<string, unknown>>;
      const isHandled = nodesBelow(node.machine.root)
        .flatMap(definitionsOf)
        .some(({ eventType }) => matches(eventType, `xstate.error.actor.${id}`));
      if (
        isHandled ||
        !start ||
        !isInitial(node) ||
        !isInlineSource(src) ||
        isPromiseLogic(logic) ||
        !onlyThrows(config)
      )
        return [];
      return mistake(
        "crash",
        `the start crashes the machine: the actor of ${stateText(node)} always throws`,
        atState(node),
      );
    }
    // The application can replace a named actor, so only one with real code counts.
    if (!isInlineSource(src) && (typeof logic !== "function" || onlyThrows(logic) || doesNothing(logic))) return [];
    const advice = typeof logic === "function" ? ": wrap the function in fromPromise() or fromCallback()" : "";
    const message = `the actor of ${stateText(node)} cannot start, because its "src" is no actor logic${advice}`;
    const doubt =
      logic === undefined && "src" in Object([node.config.invoke].flat()[at])
        ? "it may come from an import that is loaded later"
        : undefined;
    return mistake("invalid-actor", message, { ...atState(node), key: "invoke" }, doubt);
  });
}

function spawnedFunctions(machine: AnyStateMachine): Fault[] {
  const spawnsFunction = (run: unknown): boolean =>
    [...argumentsTo("spawn", run), ...argumentsTo("enqueue.spawnChild", run)].some((node) => "params" in node);
  const subjects = usedActions(machine)
    .filter(
      ({ action, parts: { src } }) =>
        (typeof src === "function" && !types.isProxy(src) && !("transition" in src)) ||
        computingFunctions(action, machine).some(spawnsFunction),
    )
    .map(({ subject }) => subject);
  return [...subjects, ...(spawnsFunction(machine.config.context) ? [{ state: "", key: "context" }] : [])].map(
    (subject) =>
      mistake("invalid-actor", "a spawned function cannot start: wrap it in fromPromise() or fromCallback()", subject),
  );
}

export function failedStarts(machine: AnyStateMachine): Fault[] {
  const nodes = nodesBelow(machine.root);
  const named = nodes.flatMap((node) => node.invoke.flatMap(({ systemId }) => (systemId ? { node, systemId } : [])));
  // An actor that has finished frees its systemId, so only those that start together are sure to clash.
  const clashes = named.filter(({ node, systemId }, at) =>
    named
      .slice(0, at)
      .some((other) => other.systemId === systemId && (node === other.node || [node, other.node].every(isInitial))),
  );
  const throws = (action: unknown): boolean =>
    typeof action === "function" && !isBuiltInAction(action) && onlyThrows(action);
  return [
    ...nodes.flatMap(invalidSources),
    ...spawnedFunctions(machine),
    ...clashes.map(({ node, systemId }) =>
      mistake(
        "invalid-actor",
        `the actor of ${stateText(node)} cannot start, because another one has the systemId "${systemId}"`,
        atState(node),
      ),
    ),
    ...nodes
      .filter((node) => isInitial(node) && node.entry.some(throws))
      .map((node) =>
        mistake(
          "crash",
          `the start crashes the machine: an entry action of ${stateText(node)} always throws`,
          atState(node),
        ),
      ),
  ];
}
