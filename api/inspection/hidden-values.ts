/**
 * Decides what the records say below an actor with the option `context`. A hidden value also travels in events, errors
 * and the ids of children, so none of these is sent.
 */
import type { AnyActorRef, AnyEventObject, AnyStateMachine, AnyStateNode } from "xstate";
import type { TraceRecord } from "#protocol/trace";

/** An error's message can quote any value, and a promise can reject with one. */
export const hiddenError = "the option context hides the error";

/** Whether the chart itself has this id, which then cannot be made of a value. */
export function isDeclared({ invoke, transitions, states }: AnyStateNode, id: string): boolean {
  return (
    invoke.some((one) => one.id === id) ||
    [...transitions.keys()].some((type) => childEvent.exec(type)?.[2] === id) ||
    Object.values<AnyStateNode>(states).some((state) => isDeclared(state, id))
  );
}

const childEvent = /^(xstate\.(?:done\.actor|error\.actor|snapshot)\.)(.*)$/s;

/** Names a child after its logic. */
export function nameOfLogic({ src }: AnyActorRef, inline: string): string {
  return typeof src === "string" ? src.replaceAll("/", "-") : inline;
}

/** Returns the type and the payload that stand for an event. */
export function hiddenEvent(
  machine: AnyStateMachine,
  { type }: AnyEventObject,
): { readonly type: string; readonly payload: TraceRecord["data"] } {
  const [, prefix, id = ""] = childEvent.exec(type) ?? [];
  return {
    type: prefix === undefined || isDeclared(machine.root, id) ? type : `${prefix}child`,
    payload: type.startsWith("xstate.error.") ? { error: hiddenError } : {},
  };
}
