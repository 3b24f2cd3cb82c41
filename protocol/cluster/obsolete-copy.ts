/**
 * Decides whether a node may delete its copy of an ensemble. docs/internals/decisions/0031-deletion.md gives the
 * reasons.
 */
import { compareBallots, type Ballot } from "../consensus/ballot.ts";
import { type ClusterState, find, placesOf } from "./cluster-state.ts";
import { type EnsembleId, ensembleIdOf, ensembleNameOf } from "./ensemble-id.ts";
import type { Fact, PeerRecord, View } from "../consensus/fact.ts";
import type { PeerId } from "../identifiers.ts";
import type { PeerStatus } from "../messages.ts";
import { isRecoveredSince } from "../consensus/recovery.ts";
import { includesPeer, showsCommittedViews } from "../consensus/views.ts";

/** What a node has stored about its cluster. */
export interface ClusterKnowledge {
  /** Null outside a cluster. */
  readonly state: ClusterState | null;
  /** The deleted ensembles that have no entry in `state` any more. */
  readonly forgotten: readonly EnsembleId[];
}

export interface StoredPeer {
  readonly id: EnsembleId;
  readonly peer: PeerId;
  readonly record: PeerRecord;
}

/**
 * Reads the knowledge from the stored node record (services/cluster/identity/node-record.ts), for tools that have no
 * running node.
 */
export function storedKnowledge(nodeRecord: Uint8Array | undefined): ClusterKnowledge {
  type Stored = Partial<Pick<ClusterKnowledge, "forgotten">> & {
    readonly manager?: Pick<ClusterKnowledge, "state"> | null;
  };
  const stored = JSON.parse(new TextDecoder().decode(nodeRecord) || "{}") as Stored;
  return { state: stored.manager?.state ?? null, forgotten: stored.forgotten ?? [] };
}

/** Splits a label such as `demo/n1`. */
export function parseLabel(label: string): Pick<StoredPeer, "id" | "peer"> {
  const end = label.indexOf("/");
  return { id: label.slice(0, end), peer: label.slice(end + 1) };
}

/**
 * Whether the ensemble is known to be deleted. A missing entry proves nothing, because the ensemble may have fixed
 * members.
 */
export function isDeletedEnsemble({ state, forgotten }: ClusterKnowledge, id: EnsembleId): boolean {
  const info = find(state?.ensembles ?? [], ensembleNameOf(id));
  return (info?.deleted === true && ensembleIdOf(info) === id) || forgotten.includes(id);
}

/**
 * Whether a committed change of members has removed the peer, so that a quorum of the remaining members holds all data.
 * A peer that a recovery has left out does not count, because it may hold the only copy of acknowledged writes.
 * @param learned a fact that the peer has seen but not stored.
 */
export function isRemovedMember(
  { state }: ClusterKnowledge,
  { id, peer, record }: StoredPeer,
  learned?: Fact,
): boolean {
  const excludes = (fact: Fact): boolean =>
    fact.leader !== "" && showsCommittedViews(fact) && !includesPeer(fact, peer);
  const isNewer = (vsn: Ballot): boolean =>
    compareBallots(vsn, record.fact) > 0 && !isRecoveredSince(record, vsn.epoch);
  if (excludes(record.fact) || (learned !== undefined && excludes(learned) && isNewer(learned))) return true;
  const info = find(state?.ensembles ?? [], ensembleNameOf(id));
  if (state === null || info === undefined || ensembleIdOf(info) !== id) return false;
  // The cluster state has only committed views, but it can be older than the fact that has added this peer.
  return isNewer(info.vsn) && !placesOf(state, info).includes(peer);
}

/**
 * Whether the ensemble may have been recovered without this peer, which does not run. It may then hold the only copy of
 * acknowledged writes. A cluster state that still lists the peer proves nothing, because it can predate the recovery.
 */
export function mayBeLeftOut(known: ClusterKnowledge, stored: StoredPeer): boolean {
  const { state } = known;
  const info = find(state?.ensembles ?? [], ensembleNameOf(stored.id));
  if (state === null || info === undefined || info.deleted || ensembleIdOf(info) !== stored.id) return false;
  const isListed = placesOf(state, info).includes(stored.peer);
  return isRecoveredSince(stored.record, info.vsn.epoch) || (isListed && !isRemovedMember(known, stored));
}

/**
 * Returns the leader that says, in a current survey, that it does without this peer. A leader may not have noticed
 * the loss of its followers yet, so a majority of its members must answer too, with complete copies.
 */
export function leaderWithout({ peer, record }: StoredPeer, statuses: readonly PeerStatus[]): PeerStatus | undefined {
  const epoch = Math.max(record.fact.epoch, ...statuses.map((status) => (status.serving ? status.epoch : 0)));
  const leader = statuses.find((status) => status.serving && status.epoch === epoch);
  const complete = statuses.flatMap((status) => (status.trusted && status.epoch === epoch ? status.peer : []));
  const isEnough = (view: View): boolean =>
    !view.includes(peer) && 2 * view.filter((member) => complete.includes(member)).length > view.length;
  return leader?.views.every(isEnough) === true ? leader : undefined;
}
