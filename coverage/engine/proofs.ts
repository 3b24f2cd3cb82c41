/** Proves from a chart's structure alone that a state or a transition is unreachable. Reports blame a chart only with such a proof. */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { defaultTargetsOf } from "#common/xstate-conflicts";
import { definitionsOf, nodesBelow, pathOf, type Chart, type TransitionInfo } from "./chart.ts";
import { constantOf } from "./functions.ts";

export class Proofs {
  readonly #chart: Chart;
  /** The states that may become active if every guard can give either result. */
  readonly #entered = new Set<AnyStateNode>();

  /** @param active the states from which to start, in place of the initial ones */
  constructor(chart: Chart, active?: readonly AnyStateNode[]) {
    this.#chart = chart;
    if (active === undefined) this.#enter(chart.machine.root as AnyStateNode);
    for (const node of active ?? []) this.#enter(node, false);
    const live = chart.transitions.filter((transition) => this.#blocked(transition) === undefined);
    for (let size = -1; size !== this.#entered.size;) {
      size = this.#entered.size;
      // A trap often hides the transitions of its ancestors. A machine that is done takes none of them either.
      const running = new Set([...this.#entered].filter(({ type, path }) => type !== "final" || path.length > 1));
      const open = active === undefined ? live : live.filter((one) => this.#blocked(one, running) === undefined);
      for (const { definition } of open.filter((one) => this.#entered.has(one.definition.source)))
        for (const target of definition.target ?? []) this.#enter(target);
      for (const node of this.#entered) if (node.type === "history") this.#restore(node);
    }
  }

  /** Returns the reason why a state can never be active, or undefined if there is no proof. */
  neverEntered(node: AnyStateNode): string | undefined {
    if (this.#entered.has(node)) return undefined;
    const inside = nodesBelow(node);
    const hasWayIn = [
      ...this.#chart.transitions.flatMap(({ definition }) => definition.target ?? []),
      ...this.#chart.states.flatMap((state) => (state.type === "history" ? defaultTargetsOf(state.node) : [])),
    ].some((target) => inside.includes(target));
    if (node.parent !== undefined && !this.#entered.has(node.parent))
      return `its parent "${pathOf(node.parent)}" is unreachable`;
    return hasWayIn ? "only unreachable transitions lead to it" : "no transition of the chart leads to it";
  }

  /** Returns the reason why a transition can never be taken, or undefined if there is no proof. */
  neverTaken(transition: TransitionInfo): string | undefined {
    if (!this.#entered.has(transition.definition.source)) return `its state "${transition.source}" is unreachable`;
    return this.#blocked(transition, this.#entered);
  }

  /** Marks a state, its ancestors, and every state that XState may enter with it by default. */
  #enter(node: AnyStateNode, isTarget = true): void {
    const isNew = !this.#entered.has(node);
    this.#entered.add(node);
    if (node.parent !== undefined && isNew) this.#enter(node.parent, false);
    if (node.type === "parallel" && isNew)
      for (const region of Object.values(node.states)) if (region.type !== "history") this.#enter(region);
    if (node.type === "compound" && isTarget) for (const first of node.initial.target) this.#enter(first);
  }

  /** Marks what a history state leads to: its default targets, and the initial states of the children that it restores. */
  #restore(history: AnyStateNode): void {
    const parent = history.parent as AnyStateNode;
    for (const target of defaultTargetsOf(history)) this.#enter(target);
    if (history.history === "deep") return;
    for (const child of Object.values(parent.states)) if (this.#entered.has(child)) this.#enter(child);
  }

  #blocked({ id, source, event, index, definition }: TransitionInfo, entered?: Set<AnyStateNode>): string | undefined {
    const node = definition.source as AnyStateNode;
    const earlier = this.#chart.transitions.find(
      (other) => other.source === source && other.event === event && other.index < index && !other.guarded,
    );
    if (earlier !== undefined) return `${earlier.id} comes before it and has no guard`;
    const guard = this.#chart.guardOf(id);
    if (constantOf(guard) === false) return "its guard is the constant false";
    if (event === "") return undefined;
    if (node.type === "final" && node.parent?.type === "compound" && node.parent.parent === undefined)
      return "the machine stops when it enters its state";
    if (event === `xstate.done.state.${node.id}` && source === "") return "the machine stops when it is done";
    if (event === `xstate.done.state.${node.id}` && !nodesBelow(node).some(({ type }) => type === "final"))
      return "its state contains no final state";
    const onDone =
      (node.type === "final" &&
        node.parent?.type === "compound" &&
        node.parent?.transitions.get(`xstate.done.state.${node.parent.id}`)) ||
      [];
    if (
      /^xstate\.(after|\w+\.actor)\./.test(event) &&
      isOutsideRegions(node) &&
      !definitionsOf(node).some(({ eventType }) => eventType.includes("*")) &&
      alwaysLeaves(onDone, node.parent as AnyStateNode)
    )
      return "its state is final, and the parent's onDone leaves it at once";
    // XState takes eventless transitions before any event, even a raised one.
    const always = definitionsOf(node).filter(({ eventType }) => eventType === "");
    if (alwaysLeaves(always, node) && node.type === "atomic")
      return "an eventless transition always leaves its state before an event can arrive";
    if (!event.includes("*") && handledInside(node, event, entered))
      return "every state inside handles the event first, without a guard";
    return undefined;
  }
}

/** In a parallel region, a transition of another region can preempt that of a state. */
function isOutsideRegions({ parent }: AnyStateNode): boolean {
  return parent === undefined || (parent.type !== "parallel" && isOutsideRegions(parent));
}

/** Whether one of the transitions is always enabled, and each of them leads to a sibling of `node`. */
function alwaysLeaves(transitions: readonly AnyTransitionDefinition[], node: AnyStateNode): boolean {
  const isSibling = (target: AnyStateNode): boolean =>
    target !== node && target.parent === node.parent && target.type !== "history" && node.parent?.type === "compound";
  return (
    transitions.some(({ guard }) => guard === undefined) &&
    transitions.every(({ target = [] }) => target.length === 1 && target.every(isSibling))
  );
}

/** Whether a descendant takes an event in every configuration, so that XState never consults the state's own transitions. */
function handledInside(node: AnyStateNode, event: string, entered?: Set<AnyStateNode>): boolean {
  const children = Object.values(node.states).filter((one) => one.type !== "history" && (entered?.has(one) ?? true));
  const handles = (child: AnyStateNode): boolean =>
    (child.transitions.get(event) ?? []).some(({ guard }) => guard === undefined) ||
    handledInside(child, event, entered);
  return children.length > 0 && (node.type === "parallel" ? children.some(handles) : children.every(handles));
}
