/** Finds an ensemble's leader from the status of all running nodes, which a test cluster can read across partitions. */
import { type EnsembleName, type NodeName, nodeOf, type PeerId } from "#protocol/identifiers";
import type { NodeStatus } from "#services/types/public-types";

/**
 * Returns the node that serves the ensemble and reaches a majority of each view in its epoch. A leader that has lost its
 * quorum serves until its next commit times out, so its own status is not enough.
 */
export function findLeader(
  statuses: readonly NodeStatus[],
  ensemble: EnsembleName,
  canReach: (from: NodeName, to: NodeName) => boolean,
): NodeName | undefined {
  const peers = statuses.flatMap((status) => status.peers.filter((peer) => peer.ensemble === ensemble));
  const leader = peers.find(({ peer, serving, epoch, views }) => {
    const follows = (member: PeerId): boolean =>
      canReach(nodeOf(peer), nodeOf(member)) && peers.some((other) => other.peer === member && other.epoch === epoch);
    return serving && views.every((view) => view.filter(follows).length > view.length / 2);
  });
  return leader === undefined ? undefined : nodeOf(leader.peer);
}
