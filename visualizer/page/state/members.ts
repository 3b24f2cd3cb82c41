/** The ensembles and nodes that the cluster has, whether they answer or not. */
import { computed, signal } from "@preact/signals";
import { steady } from "../widgets/memo.ts";
import { isLive, knowledge, nodeCondition, nodes, world } from "./model.ts";

/** The names in the last survey. They stand in where nodes do not trace their cluster state, as earlier releases. */
export const surveyedEnsembles = signal<readonly string[]>([]);

const entries = steady(() => {
  const surveyed = (isLive.value ? surveyedEnsembles.value : []).map((name) => [name, []] as const);
  return [...new Map<string, readonly string[]>([...surveyed, ...knowledge.value.members])];
});

/** The nodes of each ensemble. The list is empty if they are not known. */
export const members = computed(() => new Map(entries.value));

/** The nodes that have been heard. A silent one is left out only if it was removed. */
function heardMembers(): string[] {
  const heard = [...nodes.value.keys()];
  const removed = knowledge.value.reported("removed");
  if (removed !== undefined) return heard.filter((node) => !removed.includes(node) || nodeCondition(node) !== "gone");
  // Nodes before 0.7.0 report only the number of members.
  const placed = new Set([...members.value.values()].flat());
  const present = heard.filter((node) => placed.has(node) || nodes.value.get(node)?.state === "live");
  const counts = present.flatMap((node) => world.value.actors.get(`manager:${node}`)?.context["nodes"] ?? []);
  return counts.length > 0 && counts.every((count) => count === present.length) ? present : heard;
}

/** This includes the members that went down before the inspector started. */
export const nodeNames = steady(() =>
  [...new Set([...heardMembers(), ...[...members.value.values()].flat()])].sort((a, b) =>
    a.localeCompare(b, "en", { numeric: true }),
  ),
);
