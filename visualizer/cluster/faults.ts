/** The faults that are in force in the cluster of `quorate up`. The server publishes them, and every view reads them. */

export interface Faults {
  /** The nodes whose processes do not run. */
  readonly dead: readonly string[];
  readonly paused: readonly string[];
  /** The groups of nodes that are cut off. A node reaches only those of its own group. */
  readonly cuts: readonly (readonly string[])[];
  readonly delayMs: number;
  readonly dropPercent: number;
}

export const faultless: Faults = { dead: [], paused: [], cuts: [], delayMs: 0, dropPercent: 0 };

/** A node is `gone` if it is silent, and no known fault explains that. One that could not be asked is `not known`. */
export type NodeCondition = "live" | "gone" | "not known" | "dead" | "paused" | "cut off";

/** @param isHeard whether the inspector receives the node's trace. */
export function conditionOf({ dead, paused, cuts }: Faults, node: string, isHeard: boolean): NodeCondition {
  if (paused.includes(node)) return "paused";
  if (!isHeard) return dead.includes(node) ? "dead" : "gone";
  return cuts.flat().includes(node) ? "cut off" : "live";
}

export function isRunning(condition: NodeCondition): boolean {
  return condition === "live" || condition === "cut off";
}

export function areConnected({ cuts }: Faults, one: string, other: string): boolean {
  return cuts.every((group) => group.includes(one) === group.includes(other));
}

/** Returns the most of these nodes that reach each other. */
export function largestGroup(faults: Faults, nodes: readonly string[]): string[] {
  return nodes
    .map((node) => nodes.filter((other) => areConnected(faults, node, other)))
    .reduce((best, group) => (group.length > best.length ? group : best), []);
}

/** Returns the groups in which exactly `nodes` are cut off. The new ones form a group of their own, so no cut heals. */
export function withCut(cuts: Faults["cuts"], nodes: readonly string[]): Faults["cuts"] {
  const kept = cuts.map((group) => group.filter((node) => nodes.includes(node)));
  const added = [...new Set(nodes)].filter((node) => !cuts.flat().includes(node));
  return [...kept, added].filter((group) => group.length > 0);
}

const lists = new Intl.ListFormat("en-GB");

/** Joins words as `a, b and c`. */
export function listText(words: readonly string[]): string {
  return lists.format(words);
}

/** Describes the faults in a clause, such as `n1 is dead and n2 is cut off`. The text is empty without any. */
export function faultsText({ dead, paused, cuts, delayMs, dropPercent }: Faults): string {
  const clause = (nodes: readonly string[], state: string): string[] =>
    nodes.length === 0 ? [] : [`${listText(nodes.toSorted())} ${nodes.length === 1 ? "is" : "are"} ${state}`];
  return listText([
    ...clause(dead, "dead"),
    ...clause(paused, "paused"),
    ...clause(cuts.filter((group) => group.length === 1).flat(), "cut off"),
    ...cuts.filter((group) => group.length > 1).flatMap((group) => clause(group, "cut off together")),
    ...(delayMs > 0 ? [`messages are ${delayMs} ms late`] : []),
    ...(dropPercent > 0 ? [`${dropPercent} of 100 messages are lost`] : []),
  ]);
}
