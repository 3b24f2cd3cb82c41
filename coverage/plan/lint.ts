/** Lists the provable defects of a chart: states and transitions that are unreachable, and transitions that do nothing. */
import type { AnyStateNode } from "xstate";
import type { Chart, TransitionInfo } from "../chart.ts";
import { matches } from "./declared.ts";
import type { Proofs } from "./proofs.ts";

export function lint({ transitions, states }: Chart, proofs: Proofs): string[] {
  const found: string[] = [];
  for (const transition of transitions) {
    const { id, source, event, definition } = transition;
    // An unreachable state is reported once, without its transitions.
    if (proofs.neverEntered(definition.source) !== undefined) continue;
    const proof = proofs.neverTaken(transition);
    if (proof !== undefined) found.push(`${id} is never taken: ${proof}`);
    else if (lacksReenter(transition, transitions)) {
      const effect = event.startsWith("xstate.after.")
        ? "the timer does not restart"
        : "the state is not entered again";
      found.push(`${id} leads from "${source}" to itself and does nothing: ${effect}. Did you mean \`reenter: true\`?`);
    }
  }
  for (const { path, node, type } of states) {
    const proof = proofs.neverEntered(node);
    if (proof === undefined || type === "history" || proofs.neverEntered(node.parent as AnyStateNode) !== undefined)
      continue;
    found.push(
      proof.startsWith("no transition") ? `no transition leads to "${path}"` : `"${path}" is unreachable: ${proof}`,
    );
  }
  return found;
}

/** Whether a self-transition has no effect, although its state has a timer, an actor or an entry action that it could restart. */
function lacksReenter(
  { source, event, index, targets, definition }: TransitionInfo,
  all: readonly TransitionInfo[],
): boolean {
  const node = definition.source as AnyStateNode;
  if (targets.length !== 1 || targets[0] !== source || node.type !== "atomic") return false;
  if (definition.reenter || definition.actions.length > 0 || node.invoke.length + node.entry.length === 0) return false;
  // A transition without an effect of its own still keeps a later transition, or one of an ancestor, from being taken.
  const isHidden = (other: TransitionInfo): boolean =>
    other.source === source ? other.event !== event || other.index > index : `${source}.`.startsWith(other.source);
  const isRelated = (other: TransitionInfo): boolean => matches(other.event, event) || matches(event, other.event);
  return !event.startsWith("xstate.error") && !all.some((other) => isRelated(other) && isHidden(other));
}
