/** Tells from the timeline's marks which faults were in force at a moment, and which nodes were silent. */
import { conditionOf, faultless, type Faults, type NodeCondition } from "../cluster/faults.ts";
import type { TimelineMark } from "../history/stream.ts";
import { entryOf } from "../history/world.ts";

export interface Circumstances {
  readonly faults: Faults;
  readonly conditionOf: (node: string) => NodeCondition;
}

export function circumstancesAt(marks: readonly TimelineMark[], serial: number): Circumstances {
  const earlier = marks.filter((mark) => mark.serial <= serial);
  const faults = earlier.findLast((mark) => mark.faults !== undefined)?.faults ?? faultless;
  const states = new Map<string, string>();
  for (const entry of earlier.flatMap(entryOf))
    if (entry.what === "node") states.set(entry.node.node, entry.node.state);
  // A node without a mark has never been heard, unless the oldest marks have been dropped.
  const isWhole = marks[0]?.serial === 1;
  const isHeard = (node: string): boolean => (states.has(node) ? states.get(node) === "live" : !isWhole);
  return { faults, conditionOf: (node) => conditionOf(faults, node, isHeard(node)) };
}
