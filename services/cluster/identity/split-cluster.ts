/**
 * A node that was started alone makes a cluster of itself. If it was in a cluster before and lost its disk while all others were down, that
 * is a second cluster, without the data of the first. These rules find that out as soon as a node of the first one is there. See
 * docs/decisions/0016-identity.md.
 */
import {
  ensembleNamed,
  memberNamed,
  rootEnsemble,
  type ClusterMember,
  type ClusterState,
} from "#machines/protocol/cluster-state";
import type { NodeName } from "#machines/protocol/identifiers";
import type { Random } from "#machines/protocol/ports";
import { drawId } from "../../runtime/draw-id.ts";

/** Short, because each frame carries it: 6 characters for the second in which the cluster was made, and 36 random bits. */
const idLength = 13;
const timeLength = 6;
/** The beginning of 2020. */
const firstSecond = 1_577_836_800;

export function drawClusterId(random: Random, wallMs: number): string {
  const second = Math.min(Math.max(0, Math.floor(wallMs / 1000) - firstSecond), 36 ** timeLength - 1);
  return second.toString(36).padStart(timeLength, "0") + drawId(random, idLength).slice(timeLength);
}

export function wasMadeBefore(id: string, other: string): boolean {
  return id.length === other.length && id.slice(0, timeLength) < other.slice(0, timeLength);
}

/**
 * Whether `own` is the second cluster, and `other` the first. Each condition protects a healthy cluster:
 *
 *   one node alone has made `own`             clusters that several nodes have made together never give way
 *   `other` is older                          the first cluster never gives way to the second
 *   `other` has this node, in another place   a node gives way only where it has a place
 *   `other` has all nodes of `own`, and more  two separate deployments with equal names do not end each other
 */
export function isDuplicateCluster(
  own: ClusterState,
  other: ClusterState,
  { name, instance }: Pick<ClusterMember, "name" | "instance">,
): boolean {
  const [ownNames, otherNames] = [namesIn(own), namesIn(other)];
  return (
    ensembleNamed(own, rootEnsemble)?.created.length === 1 &&
    other.enabled &&
    wasMadeBefore(other.id, own.id) &&
    memberNamed(other, name)?.instance !== instance &&
    otherNames.has(name) &&
    otherNames.size > ownNames.size &&
    [...ownNames].every((one) => otherNames.has(one))
  );
}

/** Removed ones too: a node that was removed must not serve under the cluster's name either. */
function namesIn({ members, removed }: ClusterState): ReadonlySet<NodeName> {
  return new Set([...members.nodes, ...removed].map(({ name }) => name));
}
