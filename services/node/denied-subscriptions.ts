/** A node that the NATS server denies its subscriptions runs, but hears nobody, so it must not count as ready. */
import type { NodeName } from "#protocol/identifiers";
import { type Bus, overLimitAdvice } from "#protocol/ports";

const denialText = "may not subscribe to";

/** Returns the node's problem, or null. A node serves without the inspectors' channel, and without reports of lost frames. */
export function denialOf(node: NodeName, bus: Pick<Bus, "denied">): string | null {
  const denied = bus.denied?.() ?? [];
  if (denied.some(({ isOverLimit }) => isOverLimit))
    return `${node} ${denialText} all its subjects: ${overLimitAdvice}`;
  const needed = denied.filter(({ kind }) => kind !== null && kind !== "watch");
  if (needed.length === 0) return null;
  const subjects = [...new Set(needed.map(({ subject }) => subject))].join(", ");
  return `${node} ${denialText} ${subjects}: give its NATS login the permissions of the user nodes`;
}

/** Whether one of `NodeStatus.problems` is from `denialOf`. */
export function isDenial(problem: string): boolean {
  return problem.includes(` ${denialText} `);
}
