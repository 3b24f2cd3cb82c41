/** The ensembles and nodes that the cluster has, whether they answer or not. */
import { computed, signal } from "@preact/signals";
import { nodeOf } from "#protocol/identifiers";
import { groupOf, placeOf, viewsOf } from "../../history/active-state.ts";
import { steady } from "../widgets/memo.ts";
import { isLive, nodeCondition, nodes, world } from "./model.ts";

/** The names in the last survey. They stand in where nodes do not trace their cluster state, as earlier releases. */
export const surveyedEnsembles = signal<readonly string[]>([]);

let lastListed: readonly unknown[] = [];
let lastRemoved: readonly unknown[] | undefined;

/** Reads a list from the cluster state of the root ensemble's leader, else from that of any node. */
function reported(field: "lines" | "removed"): readonly unknown[] | undefined {
  const { actors } = world.value;
  const names = [...nodes.value.keys()];
  const leader = names.filter((node) => placeOf(actors.get(`peer:root/${node}`)?.at ?? []) === "leading");
  return [...leader, ...names].map((node) => actors.get(`members:${node}`)?.context[field]).find(Array.isArray);
}

/** The ensembles of the cluster state, or of the last one that was seen. */
export const listed = computed(() => (lastListed = reported("lines") ?? lastListed));

const entries = steady(() => {
  const all = new Map<string, readonly string[]>(isLive.value ? surveyedEnsembles.value.map((name) => [name, []]) : []);
  for (const line of listed.value) {
    const [name = "", ...own] = String(line).split(" ");
    all.set(name, own);
  }
  for (const { machine, actor, context } of world.value.actors.values())
    if (machine === "peer" && (all.get(groupOf(actor)) ?? []).length === 0)
      all.set(groupOf(actor), viewsOf([context])[0]?.map(nodeOf) ?? []);
  return [...all];
});

/** The nodes of each ensemble. The list is empty if they are not known. */
export const members = computed(() => new Map(entries.value));

/** The nodes that have been heard. A silent one is left out only if it was removed. */
function heardMembers(): string[] {
  const heard = [...nodes.value.keys()];
  const removed = (lastRemoved = reported("removed") ?? lastRemoved);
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
