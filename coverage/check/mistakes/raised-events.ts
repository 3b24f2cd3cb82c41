/** Finds raised events that no transition takes. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { suggestionFor } from "#common/nearest-name";
import { definitionsOf, nodesBelow, runTogether } from "../../engine/chart.ts";
import { isPlain } from "../../engine/recording-proxy.ts";
import { bare, nameOf, resultsOf, type Syntax } from "../../engine/syntax.ts";
import { matches } from "../../engine/declared.ts";
import type { Fault } from "../finding.ts";
import { argumentsTo, isTypo, mistake, stateText, type UsedAction, usedActions } from "./parts.ts";

function typesIn(wrapped: Syntax): unknown[] {
  const node = bare(wrapped);
  if (node.type === "ConditionalExpression") return [node.consequent, node.alternate].flatMap(typesIn);
  const parts = node.type === "ObjectExpression" ? node.properties : [];
  // A spread after the type may replace it.
  const last = parts.findLast((one) => one.type !== "Property" || one.computed || nameOf(one.key) === "type");
  return last?.type === "Property" && !last.computed && last.value.type === "Literal" ? [last.value.value] : [];
}

function raisedBy({ parts: { type, event, collect } }: UsedAction): string[] {
  const own = isPlain(event) ? [event["type"]] : resultsOf(event).flatMap(typesIn);
  const all = type === "xstate.raise" ? own : argumentsTo("enqueue.raise", collect).flatMap(typesIn);
  return all.filter((one) => typeof one === "string").filter((one) => !one.startsWith("xstate."));
}

export function unhandledEvents(machine: AnyStateMachine): Fault[] {
  const transitions = nodesBelow(machine.root).flatMap(definitionsOf);
  const handled = [...new Set(transitions.map(({ eventType }) => eventType))].filter((type) => type !== "");
  const used = usedActions(machine);
  const raised = used.flatMap(raisedBy);
  /** Whether the step may take any transition from a state, be it for another raised event. */
  const goesOn = (node: AnyStateNode): boolean =>
    node.type === "history" ||
    transitions.some(
      ({ source, eventType }) =>
        runTogether(source, node) &&
        (/^$|^xstate\.done\.state/.test(eventType) || raised.some((type) => matches(eventType, type))),
    );
  // Any event makes XState evaluate the eventless transitions again.
  const mayWake = transitions.some(({ eventType, guard }) => eventType === "" && guard !== undefined);
  return used.flatMap((one) =>
    raisedBy(one).flatMap((type) => {
      const { action, parts, subject, leadsTo } = one;
      if (!handled.some((descriptor) => matches(descriptor, type))) {
        // `saved` beside `save` is another word, and the application can replace a named action.
        const isMisspelt = handled.some(
          (name) => isTypo(type, name) && !type.startsWith(name) && !name.startsWith(type),
        );
        const isProved = isMisspelt && !mayWake && typeof action === "function";
        const message = `the event "${type}" is raised, but no state handles it${suggestionFor(type, handled)}`;
        return mistake(
          "unhandled-event",
          message,
          subject,
          isProved ? undefined : "it may be meant for an observer, or for an eventless transition",
        );
      }
      const isImmediate = parts["type"] === "xstate.raise" && parts["delay"] === undefined;
      if (!isImmediate || leadsTo === undefined || goesOn(leadsTo)) return [];
      const message = `the event "${type}" is raised, but arrives in ${stateText(leadsTo)}, which does not handle it`;
      return mistake("unhandled-event", message, subject, "it may be meant to be ignored there");
    }),
  );
}
