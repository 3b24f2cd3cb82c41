/** What the page shows about placement. The inspector derives it from the cluster's status, and not from traces. */
import type { Findings } from "#protocol/cluster/health";

/** The command with which the page asks for a `PlacementView`. */
export const placementCommand = "cluster.placement";

/** The command with which the page asks for a `PlanView`. */
export const planCommand = "cluster.plan";

/** The part of `quorate cluster plan` that has not begun. */
export interface PlanView {
  readonly moves: readonly ShownMove[];
  readonly down: readonly { readonly node: string; readonly replaceInMs: number }[];
}

export interface PlacedNode {
  readonly node: string;
  readonly state: "running" | "leaving" | "down";
  /** The replicas and the leaders of all ensembles, pinned ones included. */
  readonly replicas: number;
  readonly leaders: number;
  /** The version of its package. Empty if it is not known. */
  readonly release: string;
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
  readonly findings: Findings;
  /** The ensembles of which no replica answers. `PlacedNode.replicas` lacks them. */
  readonly silent: readonly string[];
  /** The ensembles that are named like a shard, but belong to no keyspace. */
  readonly notShards: readonly string[];
}
