/**
 * Resolves conflicts between the transitions of parallel regions, as SCXML does. XState's inspection event lists every
 * transition that a microstep has selected, including those that another one has preempted.
 */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";

export type History = Readonly<Record<string, readonly AnyStateNode[] | undefined>>;

const contains = (outer: AnyStateNode, node: AnyStateNode | undefined): boolean =>
  node !== undefined && (node === outer || contains(outer, node.parent));

const treeOf = (node: AnyStateNode): AnyStateNode[] => [node, ...Object.values(node.states).flatMap(treeOf)];

/** Returns what the history states of a machine's snapshot remember. */
export function historyOf(snapshot: unknown): History | undefined {
  return (snapshot as { readonly historyValue?: History } | undefined)?.historyValue;
}

/**
 * Returns the states that a history state enters if it has nothing to restore. A target is an id, or a path below its
 * parent. One that is not understood here stands for all of the parent's states.
 */
export function defaultTargetsOf({ config, machine, parent }: AnyStateNode): AnyStateNode[] {
  if (parent === undefined) return [];
  if (config.target === undefined || config.target === "") return [parent];
  const below = treeOf(parent);
  return [config.target].flat().flatMap((target) => {
    if (!target.startsWith("#"))
      return below.find(({ path }) => path.slice(parent.path.length).join(".") === target) ?? below;
    try {
      return machine.getStateNodeById(target);
    } catch {
      return below;
    }
  });
}

function restored(node: AnyStateNode, history: History): readonly AnyStateNode[] {
  if (node.type !== "history") return [node];
  const isInitial = node.config.target === undefined && node.parent?.type === "compound";
  return history[node.id] ?? (isInitial ? (node.parent?.initial.target ?? []) : defaultTargetsOf(node));
}

/** Returns the state whose active descendants a transition exits, or undefined if it exits none. */
export function domainOf(
  { source, target = [], reenter }: AnyTransitionDefinition,
  history: History,
): AnyStateNode | undefined {
  if (target.length === 0) return undefined;
  const targets = target.flatMap((node) => restored(node, history));
  if (!reenter && targets.every((node) => contains(source, node)))
    return Object.keys(source.states).length > 0 ? source : undefined;
  const isCommon = (ancestor: AnyStateNode): boolean => targets.every(({ parent }) => contains(ancestor, parent));
  let domain = source.parent ?? source;
  while (domain.parent !== undefined && !isCommon(domain)) domain = domain.parent;
  return domain;
}

/** Returns the selected transitions that are executed. `history` is the `historyValue` before the microstep. */
export function withoutPreempted(
  selected: readonly AnyTransitionDefinition[],
  history: History = {},
): readonly AnyTransitionDefinition[] {
  if (selected.length < 2) return selected;
  let kept: AnyTransitionDefinition[] = [];
  for (const next of selected) {
    const own = domainOf(next, history);
    const rivals = kept.filter((earlier) => {
      const other = domainOf(earlier, history);
      return own !== undefined && other !== undefined && (contains(own, other) || contains(other, own));
    });
    // The earlier transition wins, unless the later one starts inside its source.
    if (rivals.every(({ source }) => contains(source, next.source.parent)))
      kept = [...kept.filter((one) => !rivals.includes(one)), next];
  }
  return kept;
}
