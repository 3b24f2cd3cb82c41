/**
 * Detects a duplicate cluster. A node that is started alone creates a new cluster. If it was a cluster member before,
 * and lost its disk while all other nodes were down, the result is a second cluster without the data of the first.
 * These rules detect that as soon as a node of the first cluster runs. See docs/internals/decisions/0016-identity.md.
 */
import {
  ensembleNamed,
  memberNamed,
  rootEnsemble,
  type ClusterMember,
  type ClusterState,
} from "#protocol/cluster/cluster-state";
import type { NodeName } from "#protocol/identifiers";
import type { Random } from "#protocol/ports";
import { drawId } from "../../runtime/draw-id.ts";

/**
 * A cluster id is short, because every frame carries it: 6 characters for the creation time in seconds, and 7 random
 * ones (36 bits).
 */
const idLength = 13;
const timeLength = 6;
/** The creation time in an id counts from this time: 2020-01-01, in Unix seconds. */
const firstSecond = 1_577_836_800;

export function drawClusterId(random: Random, wallMs: number): string {
  const second = Math.min(Math.max(0, Math.floor(wallMs / 1000) - firstSecond), 36 ** timeLength - 1);
  return second.toString(36).padStart(timeLength, "0") + drawId(random, idLength).slice(timeLength);
}

export function wasCreatedBefore(id: string, other: string): boolean {
  return id.length === other.length && id.slice(0, timeLength) < other.slice(0, timeLength);
}

/**
 * Whether `own` is a duplicate of the cluster `other`, and must stop. Each condition protects a healthy cluster:
 * - A single node created `own`. A cluster that several nodes created together never stops.
 * - `other` is older. The first cluster never yields to the second.
 * - `other` lists this node's name, but not with this data directory. A node yields only to a cluster that knows it.
 * - `other` lists all nodes of `own`, and more. Separate deployments with equal names do not stop each other.
 */
export function isDuplicateCluster(
  own: ClusterState,
  other: ClusterState,
  { name, instance }: Pick<ClusterMember, "name" | "instance">,
): boolean {
  const ownNames = namesIn(own);
  const otherNames = namesIn(other);
  return (
    ensembleNamed(own, rootEnsemble)?.created.length === 1 &&
    other.enabled &&
    wasCreatedBefore(other.id, own.id) &&
    memberNamed(other, name)?.instance !== instance &&
    otherNames.has(name) &&
    otherNames.size > ownNames.size &&
    [...ownNames].every((one) => otherNames.has(one))
  );
}

/**
 * Returns the names of a cluster's nodes. Removed nodes are included, because a removed node must not create a second cluster of the same name
 * either.
 */
function namesIn({ members, removed }: ClusterState): ReadonlySet<NodeName> {
  return new Set([...members.nodes, ...removed].map(({ name }) => name));
}
