/** Lists the provable defects of a chart: states and transitions that are unreachable, and transitions that do nothing. */
import type { AnyStateNode } from "xstate";
import type { Chart, TransitionInfo } from "../engine/chart.ts";
import { matches } from "../engine/declared.ts";
import type { Proofs } from "../engine/proofs.ts";

export interface Defect {
  readonly kind: "unreachable" | "no-effect";
  readonly message: string;
  readonly subject: { readonly state: string } | { readonly transition: string };
}

export function lint(chart: Chart, proofs: Proofs): string[] {
  return defectsOf(chart, proofs).map(({ message }) => message);
}

export function defectsOf({ transitions, states }: Chart, proofs: Proofs): Defect[] {
  const found: Defect[] = [];
  for (const transition of transitions) {
    const { id, source, event, definition } = transition;
    // An unreachable state is reported once, without its transitions.
    if (proofs.neverEntered(definition.source) !== undefined) continue;
    const proof = proofs.neverTaken(transition);
    if (proof !== undefined)
      found.push({ kind: "unreachable", message: `${id} is never taken: ${proof}`, subject: { transition: id } });
    else if (lacksReenter(transition, transitions)) {
      const effect = event.startsWith("xstate.after.")
        ? "the timer does not restart"
        : "the state is not entered again";
      const message = `${id} leads from "${source}" to itself and does nothing: ${effect}. Did you mean \`reenter: true\`?`;
      found.push({ kind: "no-effect", message, subject: { transition: id } });
    }
  }
  for (const { path, node, type } of states) {
    const proof = proofs.neverEntered(node);
    if (proof === undefined || type === "history" || proofs.neverEntered(node.parent as AnyStateNode) !== undefined)
      continue;
    const message = proof.startsWith("no transition")
      ? `no transition leads to "${path}"`
      : `"${path}" is unreachable: ${proof}`;
    found.push({ kind: "unreachable", message, subject: { state: path } });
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
