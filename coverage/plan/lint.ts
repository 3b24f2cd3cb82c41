/** Finds defects in a chart that tests cannot reveal, such as a transition that is never taken or has no effect. */
import type { AnyStateNode } from "xstate";
import type { Graph } from "./explore.ts";
import { item } from "./items.ts";

export function lint(graph: Graph, covered: ReadonlySet<string>): string[] {
  const { transitions, states } = graph.chart;
  const found: string[] = [];
  for (const { id, source, event, index, targets, guarded, definition, guardText } of transitions) {
    const before = transitions.find(
      (row) => row.source === source && row.event === event && row.index < index && !row.guarded,
    );
    const node = definition.source as AnyStateNode;
    const isTimer = event.startsWith("xstate.after.");
    const startsAgain = isTimer || node.invoke.length > 0 || node.entry.length > 0;
    if (before !== undefined) found.push(`${id} is never taken: ${before.id} stands before it and has no guard`);
    else if (
      targets.length === 1 &&
      targets[0] === source &&
      !definition.reenter &&
      node.type === "atomic" &&
      definition.actions.length === 0 &&
      startsAgain
    )
      found.push(
        `${id} leads from "${source}" to itself and does nothing: ${isTimer ? "the time does not start again" : "the state is not entered again"}. ` +
          "Did you mean `reenter: true`?",
      );
    else if (
      guarded &&
      graph.cuts.length === 0 &&
      covered.has(item.guard(id, "", true)) !== covered.has(item.guard(id, "", false))
    )
      found.push(
        `the guard "${guardText}" of ${id} always ${covered.has(item.guard(id, "", true)) ? "holds" : "fails"}, whatever was sent before`,
      );
  }
  for (const { path, node, type } of states) {
    const isInitial = node.parent?.type === "parallel" || node.parent?.initial?.target?.includes(node) === true;
    const isTarget = transitions.some(({ targets }) =>
      targets.some((target) => target === path || target.startsWith(`${path}.`)),
    );
    if (!isInitial && !isTarget && type !== "history") found.push(`no transition leads to "${path}"`);
  }
  return found;
}
