/** What the page shows about placement. The inspector derives it from the cluster's status, and not from traces. */

/** The command with which the page asks for a `PlacementView`. */
export const placementCommand = "cluster.placement";

export interface PlacedNode {
  readonly node: string;
  readonly state: "running" | "leaving" | "down";
  /** The replicas and the leaders of all ensembles, pinned ones included. */
  readonly replicas: number;
  readonly leaders: number;
}

export interface ShownMove {
  readonly ensemble: string;
  readonly add: string | null;
  readonly remove: string | null;
  readonly reason: string;
  /** The share of the data that the new member has, from 0 to 1. Absent if that is not known. */
  readonly copied?: number;
}

export interface PlacementView {
  /** The nodes without a zone have the zone "". */
  readonly zones: readonly { readonly zone: string; readonly nodes: readonly PlacedNode[] }[];
  readonly moves: readonly ShownMove[];
  readonly isPaused: boolean;
  /** The ensembles that are named like a shard, but belong to no keyspace. */
  readonly notShards: readonly string[];
}
