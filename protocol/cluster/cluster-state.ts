/**
 * The cluster state that every manager holds: the member nodes, the ensembles, and the nodes on which their peers run.
 * Source: riak_ensemble_state; PROTOCOL P12, P13, P18, P19.
 *
 * Each part has a version, and a merge keeps the newer one. The members are versioned as a whole, by the ballot of the
 * root ensemble's write. An ensemble's views are versioned by the ballot of its leader's fact. The list of removed
 * nodes only grows. So managers may receive changes in any order, repeatedly and in pieces: a delta is itself a cluster
 * state, with fewer entries. At equal versions riak_ensemble keeps its own copy, but here a comparison of the JSON
 * texts breaks the tie, which makes merging commutative, associative and idempotent.
 *
 * Nothing in this state decides a quorum. The views in a fact come only from fact commits and promises (PROTOCOL R4).
 * The views here only determine where peers run and where to look for a leader.
 *
 * All lists are sorted by name, and each name occurs once.
 */
import { type AccessRule, validateAccess } from "./access.ts";
import { type Ballot, compareBallots, zeroBallot } from "../consensus/ballot.ts";
import { type EnsembleId, ensembleIdOf, isEnsembleId } from "./ensemble-id.ts";
import { claim } from "../ring/ring-claim.ts";
import { membersOf, type View, type Views } from "../consensus/fact.ts";
import {
  incarnationOf,
  isName,
  isPeerId,
  nodeOf,
  type EnsembleName,
  type NodeName,
  type PeerId,
} from "../identifiers.ts";
import { maxMembers } from "../consensus/quorum.ts";
import { ownVersions } from "./features.ts";
import { isShardCount, parseShard, shardNames } from "./keyspace.ts";
import { type Placement, validatePlacement } from "./placement.ts";
import { defaultPartitions, emptyRing, isPartitionCount, maxPartitions, type Ring } from "../ring/ring.ts";

/** The ensemble that keeps the cluster state. Source: riak_ensemble "Root ensemble". */
export const rootEnsemble = "root";
/** The name of the modifier that changes the cluster state. A user's modifier cannot have this name. */
export const rootModifierName = "root";

/** A node of the cluster. */
export interface ClusterMember {
  readonly name: NodeName;
  /**
   * Numbers the data directories that joined under this name, from 1. An earlier incarnation is never accepted again
   * (PROTOCOL P13).
   */
  readonly incarnation: number;
  /** The random id of the node's data directory. */
  readonly instance: string;
  /** The node is being removed, and gets no new peers. */
  readonly leaving: boolean;
}

export interface EnsembleInfo {
  readonly name: EnsembleName;
  /** The ballot of the fact from which `leader` and `views` were taken. Zero for a new ensemble. */
  readonly vsn: Ballot;
  readonly leader: PeerId | "";
  readonly views: Views;
  /** The initial view. A peer in this view that has never stored a fact starts from it. */
  readonly created: View;
  /** JSON. Only `firstEpoch`, `awaitsRestore` and `adoption` are read (recovery.ts). Older versions may have stored more. */
  readonly options: string;
  /**
   * Whether the ensemble was deleted. The entry stays until the horizon passes it, or a new generation takes the name.
   */
  readonly deleted: boolean;
  /**
   * An epoch above those of all earlier ensembles of this name, and part of the ensemble's id. Absent if the name was
   * never used before.
   */
  readonly generation?: number;
  /**
   * The cluster's count of deletions when the ensemble was created or, if it is deleted, right after that. Absent if it
   * is 0.
   */
  readonly deletions?: number;
  /**
   * Marks the entry as the record of a keyspace with this many shards. A record has no views and no peers. It stands in
   * this list so that ensembles and keyspaces share their names, and the rules for deleted names.
   */
  readonly shards?: number;
  /** The keyspace of which this ensemble is a shard. The shard has its generation, and its entry ends with it. */
  readonly keyspace?: string;
}

/**
 * Stands for all deleted ensembles whose entries were dropped, so that gossip from a node that was offline cannot bring
 * one back.
 */
export interface Horizon {
  /** An entry with a lower count of `deletions` is obsolete, unless it is one of the `survivors`. */
  readonly deletions: number;
  /** The highest known epoch of the forgotten ensembles. */
  readonly epoch: number;
  /** The ensembles from before the horizon that existed when it was set. */
  readonly survivors: readonly EnsembleId[];
}

/** The proposed views of an ensemble. Managers use them to start the new peers. */
export interface PendingViews {
  readonly name: EnsembleName;
  readonly vsn: Ballot;
  readonly views: Views;
  /** See `EnsembleInfo`. */
  readonly generation?: number;
}

/** Records that all incarnations of a node, up to and including this one, were removed. */
export interface Fence {
  readonly name: NodeName;
  readonly incarnation: number;
}

/** The ring of the cluster's nodes. Its partition count and spacing are fixed when the cluster is enabled. */
export interface ClusterRing extends Ring {
  /** How many consecutive partitions lie on distinct nodes where that is possible. */
  readonly spacing: number;
  /**
   * The owners in the last ring that had all data, while it moves to `owners`. Requests need a quorum in both rings
   * (RING_DESIGN.md).
   */
  readonly former?: readonly NodeName[] | undefined;
}

export interface Members {
  readonly vsn: Ballot;
  readonly nodes: readonly ClusterMember[];
  /**
   * The ring. Each write that changes the nodes recomputes it, so it shares their version. Null in a delta without
   * members.
   */
  readonly ring: ClusterRing | null;
  /**
   * The access rules, sorted by user. Like the nodes, they change only by writes of the root ensemble, so they share
   * `vsn`.
   */
  readonly access: readonly AccessRule[];
}

export interface ClusterState {
  /** A random id, generated when the cluster is enabled. It distinguishes clusters with the same name. */
  readonly id: string;
  readonly enabled: boolean;
  readonly members: Members;
  readonly ensembles: readonly EnsembleInfo[];
  readonly pending: readonly PendingViews[];
  readonly removed: readonly Fence[];
  /** The enabled features, sorted (features.ts). The list only grows, because stored data may depend on a feature. */
  readonly features: readonly string[];
  /** Absent until the cluster forgets a deleted ensemble. */
  readonly horizon?: Horizon;
  /** Absent until it has an entry, which needs the feature `placement`. */
  readonly placement?: Placement;
}

/** Nodes of 0.10.0 have this `backend` in each ensemble's text, which the summary of the gossip hashes. */
export const legacyBackend = "kv";

/** The maximum length of an ensemble's options, in characters of JSON. */
export const maxOptionsLength = 4096;
const instancePattern = /^[0-9a-z]{8,32}$/;

/** The parameters of a new cluster. */
export interface ClusterShape {
  /** The number of ring partitions. For `spacing`, see `ClusterRing`. */
  readonly partitions: number;
  readonly spacing: number;
  /** The maximum number of peers in the root ensemble. */
  readonly rootPeers: number;
}

const defaultShape: ClusterShape = { partitions: defaultPartitions, spacing: 3, rootPeers: 5 };

/**
 * Builds the initial state of a cluster: the root ensemble, and a ring over the first members. Source:
 * riak_ensemble_manager `activate`.
 * @param first the first members with their instance ids, sorted by name.
 */
export function newCluster(
  id: string,
  first: readonly Pick<ClusterMember, "name" | "instance">[],
  { partitions, spacing, rootPeers }: ClusterShape = defaultShape,
  features: readonly string[] = ownVersions.features,
): ClusterState {
  const names = first.map(({ name }) => name);
  const view = names.slice(0, rootPeers);
  const root: EnsembleInfo = {
    name: rootEnsemble,
    vsn: zeroBallot,
    leader: "",
    views: [view],
    created: view,
    options: "{}",
    deleted: false,
  };
  return {
    id,
    enabled: true,
    members: {
      vsn: { epoch: 0, seq: 1 },
      nodes: first.map(({ name, instance }) => ({ name, incarnation: 1, instance, leaving: false })),
      ring: { ...claim(emptyRing(partitions), names, spacing), spacing },
      access: [],
    },
    ensembles: [root],
    pending: [],
    removed: [],
    features: features.toSorted(),
  };
}

const noMembers: Members = { vsn: zeroBallot, nodes: [], ring: null, access: [] };

/** A state that has only the cluster's id. Deltas are built from it. */
export function emptyState(id: string, enabled: boolean): ClusterState {
  return { id, enabled, members: noMembers, ensembles: [], pending: [], removed: [], features: [] };
}

// ------------------------------------------------------------------------------------------------------------- reading

interface Named {
  readonly name: string;
}

/** Binary search in a list sorted by name. Returns the index of `name`, or its insertion point. */
function lowerBound(list: readonly Named[], name: string): number {
  let low = 0;
  for (let high = list.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((list[middle] as Named).name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @param list sorted by name, like all lists of the state. */
export function find<T extends Named>(list: readonly T[], name: string): T | undefined {
  const found = list[lowerBound(list, name)];
  return found?.name === name ? found : undefined;
}

/** Returns a copy of `list` in which `item` replaces the entry of the same name, or is inserted in order. */
export function upsertByName<T extends Named>(list: readonly T[], item: T): readonly T[] {
  const at = lowerBound(list, item.name);
  return list.toSpliced(at, list[at]?.name === item.name ? 1 : 0, item);
}

/** The peer id of a node's incarnation. For the first incarnation it is just the node's name. */
export function peerOf({ name, incarnation }: Pick<ClusterMember, "name" | "incarnation">): PeerId {
  return incarnation === 1 ? name : `${name}#${incarnation.toString(36)}`;
}

/** Returns the member with this name, unless it has been removed. */
export function memberNamed(state: ClusterState, node: NodeName): ClusterMember | undefined {
  const member = find(state.members.nodes, node);
  return member === undefined || member.incarnation <= fenceOf(state, node) ? undefined : member;
}

export function membersIn(state: ClusterState): readonly ClusterMember[] {
  return state.members.nodes.filter(({ name, incarnation }) => incarnation > fenceOf(state, name));
}

/** The highest removed incarnation of the node, or 0 if none was removed. */
export function fenceOf(state: ClusterState, node: NodeName): number {
  return find(state.removed, node)?.incarnation ?? 0;
}

/** Whether a peer belongs to a removed incarnation of its node. All its messages may be dropped (PROTOCOL P13). */
export function isFenced(state: ClusterState, peer: PeerId): boolean {
  return incarnationOf(peer) <= fenceOf(state, nodeOf(peer));
}

export function ensembleNamed(state: ClusterState, name: EnsembleName): EnsembleInfo | undefined {
  const info = find(state.ensembles, name);
  return info !== undefined && isEnsemble(info) ? info : undefined;
}

function isEnsemble({ deleted, shards }: EnsembleInfo): boolean {
  return !deleted && shards === undefined;
}

/** Returns the record of a keyspace that exists. */
export function keyspaceNamed(state: ClusterState, name: string): EnsembleInfo | undefined {
  const info = find(state.ensembles, name);
  return info?.shards === undefined || info.deleted ? undefined : info;
}

/** Returns the record of the keyspace, also a deleted one, whose shard has or had this name. */
export function keyspaceWithShard(state: ClusterState, name: EnsembleName): EnsembleInfo | undefined {
  const shard = parseShard(name);
  const record = shard && find(state.ensembles, shard.keyspace);
  return record?.shards !== undefined && shardNames(record.name, record.shards).includes(name) ? record : undefined;
}

/** Whether the state remembers the deletion of this ensemble, or of the keyspace of which it was a shard. */
export function isDeletedName(state: ClusterState, name: EnsembleName): boolean {
  return (find(state.ensembles, name) ?? keyspaceWithShard(state, name))?.deleted === true;
}

export function ensemblesIn(state: ClusterState): readonly EnsembleInfo[] {
  return state.ensembles.filter(isEnsemble);
}

/** The current and the pending views of an ensemble. */
export function viewsAhead(state: ClusterState, info: EnsembleInfo): Views {
  return [...info.views, ...(pendingOf(state, info)?.views ?? [])];
}

/** All peers that are, or are about to become, members of the ensemble. */
export function placesOf(state: ClusterState, info: EnsembleInfo): readonly PeerId[] {
  return membersOf(viewsAhead(state, info));
}

/**
 * The ballot of the views from which `placesOf` is computed: of the pending views if there are any, and otherwise of
 * the current views.
 */
export function placedAt(state: ClusterState, info: EnsembleInfo): Ballot {
  return pendingOf(state, info)?.vsn ?? info.vsn;
}

function pendingOf(state: ClusterState, info: EnsembleInfo): PendingViews | undefined {
  const pending = find(state.pending, info.name);
  const isAhead = pending !== undefined && compareBallots(pending.vsn, info.vsn) > 0;
  return isAhead && pending.generation === info.generation ? pending : undefined;
}

export interface WantedPeer {
  readonly info: EnsembleInfo;
  readonly peer: PeerId;
  readonly vsn: Ballot;
}

/** The peers that should run on a node. Source: riak_ensemble_manager `state_changed`. */
export function wantedPeers(state: ClusterState, node: NodeName): readonly WantedPeer[] {
  const member = memberNamed(state, node);
  if (member === undefined) return [];
  const peer = peerOf(member);
  return ensemblesIn(state)
    .filter((info) => isPlaced(state, info, peer))
    .map((info) => ({ info, peer, vsn: placedAt(state, info) }));
}

/** Whether `placesOf` includes the peer, computed without building that list. */
function isPlaced(state: ClusterState, info: EnsembleInfo, peer: PeerId): boolean {
  const has = (view: View): boolean => view.includes(peer);
  return info.views.some(has) || pendingOf(state, info)?.views.some(has) === true;
}

// ------------------------------------------------------------------------------------------------------------- merging

/**
 * Merges two states, keeping the newer version of each part. Returns `a` itself if `b` has nothing newer, or belongs to
 * another cluster (PROTOCOL P19). Source: riak_ensemble_state `merge`.
 */
export function mergeStates(a: ClusterState, b: ClusterState): ClusterState {
  if (a.id !== b.id) return a;
  const enabled = a.enabled || b.enabled;
  const members = newer(a.members, b.members, compareMembers);
  const horizon = newer(a.horizon, b.horizon, compareHorizons);
  const own = horizon === a.horizon ? a.ensembles : notForgotten(a.ensembles, horizon);
  const offered = horizon === b.horizon ? b.ensembles : notForgotten(b.ensembles, horizon);
  // Stale shards are dropped before the merge, so that `a` is returned itself if `b` has only those.
  const ensembles = mergeLists(withoutEndedShards(own, offered), withoutEndedShards(offered, own), compareEnsembles);
  const pending = mergeLists(
    pendingIn(ensembles, a.pending, horizon),
    pendingIn(ensembles, b.pending, horizon),
    comparePending,
  );
  const removed = mergeLists(a.removed, b.removed, compareFences);
  const features = withFeatures(a.features, b.features);
  const placement = newer(a.placement, b.placement, comparePlacements);
  const isSame =
    enabled === a.enabled &&
    members === a.members &&
    ensembles === a.ensembles &&
    pending === a.pending &&
    removed === a.removed &&
    features === a.features &&
    horizon === a.horizon &&
    placement === a.placement;
  if (isSame) return a;
  const optional = { ...(horizon && { horizon }), ...(placement && { placement }) };
  return { id: a.id, enabled, members, ensembles, pending, removed, features, ...optional };
}

/** Sets a higher horizon, and drops the entries that it makes obsolete. */
export function withHorizon(state: ClusterState, horizon: Horizon): ClusterState {
  return mergeStates(state, { ...emptyState(state.id, state.enabled), horizon });
}

function notForgotten(ensembles: readonly EnsembleInfo[], horizon: Horizon | undefined): readonly EnsembleInfo[] {
  if (horizon === undefined || ensembles.length === 0) return ensembles;
  const survivors = new Set(horizon.survivors);
  return ensembles.filter(
    (info) => (info.deletions ?? 0) >= horizon.deletions || (!info.deleted && survivors.has(ensembleIdOf(info))),
  );
}

/**
 * Drops the shards of keyspaces that `others` knows to be deleted or replaced. A shard leaves no entry behind, because
 * the record of its keyspace keeps it out. Returns `ensembles` itself if it has no such shard.
 */
function withoutEndedShards(
  ensembles: readonly EnsembleInfo[],
  others: readonly EnsembleInfo[],
): readonly EnsembleInfo[] {
  const isCurrent = (info: EnsembleInfo): boolean =>
    info.keyspace === undefined || !hasEnded(info, info.keyspace, others);
  return ensembles.every(isCurrent) ? ensembles : ensembles.filter(isCurrent);
}

function hasEnded({ generation = 0 }: EntryVersion, keyspace: string, ensembles: readonly EnsembleInfo[]): boolean {
  const record = find(ensembles, keyspace);
  return record !== undefined && ((record.generation ?? 0) - generation || Number(record.deleted)) > 0;
}

/** Drops the pending views of forgotten ensembles and of ended shards. Returns `pending` itself if it has none. */
function pendingIn(
  ensembles: readonly EnsembleInfo[],
  pending: readonly PendingViews[],
  horizon: Horizon | undefined,
): readonly PendingViews[] {
  const isCurrent = (views: PendingViews): boolean => {
    const entry = find(ensembles, views.name);
    if (entry === undefined && horizon !== undefined) return false;
    const keyspace = entry === undefined ? parseShard(views.name)?.keyspace : entry.keyspace;
    return keyspace === undefined || !hasEnded(views, keyspace, ensembles);
  };
  return pending.every(isCurrent) ? pending : pending.filter(isCurrent);
}

/** Returns the sorted union of two feature lists, or `known` itself if `more` adds nothing. */
export function withFeatures(known: readonly string[], more: readonly string[]): readonly string[] {
  const isKnown = more.every((feature) => known.includes(feature));
  return isKnown ? known : [...new Set([...known, ...more])].sort();
}

type Compare<T> = (a: T, b: T) => number;

function newer<T>(a: T, b: T, compare: Compare<T>): T {
  return compare(b, a) > 0 ? b : a;
}

function compareTexts(a: unknown, b: unknown): number {
  if (a === b) return 0;
  const one = JSON.stringify(a);
  const other = JSON.stringify(b);
  return one === other ? 0 : one < other ? -1 : 1;
}

function compareMembers(a: Members, b: Members): number {
  // Compare the lengths before the JSON texts, so that at equal versions the empty member list of a delta never
  // replaces a real one.
  return (
    compareBallots(a.vsn, b.vsn) ||
    a.nodes.length - b.nodes.length ||
    a.access.length - b.access.length ||
    compareTexts(membersText(a), membersText(b))
  );
}

function membersText({ nodes, ring, access }: Members): unknown {
  return [
    nodes.map(memberText),
    ring === null ? null : [ring.version, ring.partitions, ring.spacing, ring.owners, ...(ring.former ?? [])],
    access.map(({ name, read, write }) => [name, read, write]),
  ];
}

function memberText({ name, incarnation, instance, leaving }: ClusterMember): unknown {
  return [name, incarnation, instance, leaving];
}

function compareHorizons(a: Horizon | undefined, b: Horizon | undefined): number {
  if (a === b) return 0;
  const text = (horizon: Horizon | undefined): unknown => [horizon?.epoch, horizon?.survivors];
  return (a?.deletions ?? 0) - (b?.deletions ?? 0) || compareTexts(text(a), text(b));
}

function comparePlacements(a: Placement | undefined, b: Placement | undefined): number {
  if (a === undefined || b === undefined) return Number(a !== undefined) - Number(b !== undefined);
  return a === b ? 0 : compareBallots(a.vsn, b.vsn) || compareTexts(placementText(a), placementText(b));
}

function placementText({ isPaused, wants, moves, zones }: Placement): unknown {
  return [
    isPaused,
    wants.map(({ name, replicas, isPlaced }) => [name, replicas, isPlaced]),
    moves.map(({ name, add, remove, reason }) => [name, add, remove, reason]),
    zones.map(({ name, zone }) => [name, zone]),
  ];
}

/** The version of an ensemble's entry, or of its pending views. */
interface EntryVersion extends Named {
  readonly vsn: Ballot;
  readonly deleted?: boolean;
  readonly generation?: number;
}

/** A later generation wins over an earlier one. Within a generation, a deletion wins over any ballot. */
function compareEntryVersions(a: EntryVersion, b: EntryVersion): number {
  return (
    (a.generation ?? 0) - (b.generation ?? 0) ||
    Number(a.deleted === true) - Number(b.deleted === true) ||
    compareBallots(a.vsn, b.vsn)
  );
}

function compareEnsembles(a: EnsembleInfo, b: EnsembleInfo): number {
  if (a === b) return 0;
  return (
    compareEntryVersions(a, b) ||
    (a.deletions ?? 0) - (b.deletions ?? 0) ||
    (isSameInfo(a, b) ? 0 : compareTexts(infoText(a), infoText(b)))
  );
}

/** A fast path for the common case of equal entries, which avoids serializing them. */
function isSameInfo(a: EnsembleInfo, b: EnsembleInfo): boolean {
  const isSameView = (one: View, other: View = []): boolean =>
    one.length === other.length && one.every((peer, at) => peer === other[at]);
  return (
    a.leader === b.leader &&
    a.options === b.options &&
    a.shards === b.shards &&
    a.keyspace === b.keyspace &&
    isSameView(a.created, b.created) &&
    a.views.length === b.views.length &&
    a.views.every((view, at) => isSameView(view, b.views[at]))
  );
}

function infoText({ leader, views, created, options, shards, keyspace }: EnsembleInfo): unknown {
  return [leader, views, created, options, shards, keyspace];
}

function comparePending(a: PendingViews, b: PendingViews): number {
  return compareEntryVersions(a, b) || compareTexts(a.views, b.views);
}

function compareFences(a: Fence, b: Fence): number {
  return a.incarnation - b.incarnation;
}

/** Returns `a` itself if `b` has nothing newer. */
function mergeLists<T extends Named>(a: readonly T[], b: readonly T[], compare: Compare<T>): readonly T[] {
  return newerIn(b, a, compare).reduce(upsertByName, a);
}

// --------------------------------------------------------------------------------------------------------- differences

/**
 * The versions of all parts of a state, from which another node can compute the delta. Each version has a single
 * writer, so equal versions have equal content.
 */
export interface ClusterDigest {
  readonly id: string;
  readonly members: Ballot;
  readonly ensembles: readonly Pick<EnsembleInfo, "name" | "vsn" | "deleted" | "generation">[];
  readonly pending: readonly Pick<PendingViews, "name" | "vsn" | "generation">[];
  readonly removed: readonly Fence[];
  /** The `deletions` of the horizon, if there is one. */
  readonly horizon?: number;
  /** The version of the placement, if there is one. */
  readonly placement?: Ballot;
}

/** Returns an object to spread into an entry, which has the property `generation` only if there is one. */
export function generationOf({ generation }: Pick<EnsembleInfo, "generation">): Pick<EnsembleInfo, "generation"> {
  return generation === undefined ? {} : { generation };
}

export function digestOf(state: ClusterState): ClusterDigest {
  const { id, members, ensembles, pending, removed, horizon, placement } = state;
  return {
    id,
    members: members.vsn,
    ensembles: ensembles.map((one) => ({ name: one.name, vsn: one.vsn, deleted: one.deleted, ...generationOf(one) })),
    pending: pending.map((one) => ({ name: one.name, vsn: one.vsn, ...generationOf(one) })),
    removed,
    ...(horizon && { horizon: horizon.deletions }),
    ...(placement && { placement: placement.vsn }),
  };
}

/**
 * Returns the parts of `state` that are newer than in `digest`. Null if there are none, or the digest is of another
 * cluster.
 */
export function deltaSince(state: ClusterState, digest: ClusterDigest): ClusterState | null {
  if (state.id !== digest.id) return null;
  const hasMembers = compareBallots(state.members.vsn, digest.members) > 0;
  const hasHorizon = (state.horizon?.deletions ?? 0) > (digest.horizon ?? 0);
  const ensembles = newerIn(state.ensembles, digest.ensembles, compareEntryVersions);
  const pending = newerIn(state.pending, digest.pending, compareEntryVersions);
  const removed = newerIn(state.removed, digest.removed, compareFences);
  const { placement, ...others } = state;
  const hasPlacement = placement !== undefined && compareBallots(placement.vsn, digest.placement ?? zeroBallot) > 0;
  const hasEntries = ensembles.length + pending.length + removed.length > 0;
  if (!hasMembers && !hasHorizon && !hasPlacement && !hasEntries) return null;
  const members = hasMembers ? state.members : noMembers;
  // Features are always included. They have no version of their own: a write that adds one raises the version of the
  // members.
  return { ...others, members, ensembles, pending, removed, ...(hasPlacement && { placement }) };
}

/** Whether the sender of `digest` has any part that is newer than in `state`. */
export function hasNews(digest: ClusterDigest, state: ClusterState): boolean {
  const { members, ensembles, pending, removed } = state;
  return (
    digest.id === state.id &&
    (compareBallots(digest.members, members.vsn) > 0 ||
      (digest.horizon ?? 0) > (state.horizon?.deletions ?? 0) ||
      compareBallots(digest.placement ?? zeroBallot, state.placement?.vsn ?? zeroBallot) > 0 ||
      newerIn(digest.ensembles, ensembles, compareEntryVersions).length > 0 ||
      newerIn(digest.pending, pending, compareEntryVersions).length > 0 ||
      newerIn(digest.removed, removed, compareFences).length > 0)
  );
}

function newerIn<A extends Named, B extends Named>(
  own: readonly A[],
  others: readonly B[],
  compare: (a: A, b: B) => number,
): readonly A[] {
  return own.filter((item) => {
    const other = find(others, item.name);
    return other === undefined || compare(item, other) > 0;
  });
}

/**
 * Splits a state into pieces that fit into frames, with at most `maxEntries` ensembles each. Each piece can be merged
 * independently.
 */
export function splitState(state: ClusterState, maxEntries: number): readonly ClusterState[] {
  const { id, enabled } = state;
  const first = {
    ...emptyState(id, enabled),
    members: state.members,
    removed: state.removed,
    features: state.features,
    ...(state.horizon && { horizon: state.horizon }),
    ...(state.placement && { placement: state.placement }),
  };
  const pieces: ClusterState[] = [];
  for (let at = 0; at < Math.max(state.ensembles.length, state.pending.length, 1); at += maxEntries) {
    const base = at === 0 ? first : emptyState(id, enabled);
    const ensembles = state.ensembles.slice(at, at + maxEntries);
    const pending = state.pending.slice(at, at + maxEntries);
    pieces.push({ ...base, ensembles, pending });
  }
  return pieces;
}

// ---------------------------------------------------------------------------------------------------------- validation

/**
 * Returns why `state` is invalid, or null. Every state from a disk or the bus must pass this check (PROTOCOL P12, P18).
 */
export function validateState(state: ClusterState): string | null {
  if (!isName(state.id)) return "the cluster id is no name";
  if (typeof state.enabled !== "boolean") return "it is not said whether the cluster is enabled";
  if (![state.members, ...state.ensembles, ...state.pending].every(({ vsn }) => isBallot(vsn)))
    return "a version is none";
  return (
    validateNames("a member", state.members.nodes) ??
    validateNames("an ensemble", state.ensembles) ??
    validateNames("a pending change", state.pending) ??
    validateNames("a removed node", state.removed) ??
    validateNames(
      "a feature",
      state.features.map((name) => ({ name })),
    ) ??
    first(state.members.nodes, validateMember) ??
    validateRing(state.members) ??
    validateNames("the user of an access rule", state.members.access) ??
    validateAccess(state.members.access) ??
    first(state.ensembles, validateEnsemble) ??
    first([...state.ensembles, ...state.pending], ({ name, generation = 1 }) =>
      isIncarnation(generation) ? null : `the generation of ${name} is no count`,
    ) ??
    validateHorizon(state.horizon) ??
    validatePlacementIn(state) ??
    first(state.pending, ({ name, views }) => (views.length === 0 ? null : validateViews(name, views))) ??
    first(state.removed, ({ name, incarnation }) =>
      isIncarnation(incarnation) ? null : `the fence of ${name} is no count`,
    )
  );
}

function first<T>(items: readonly T[], fault: (item: T) => string | null): string | null {
  for (const item of items) {
    const found = fault(item);
    if (found !== null) return found;
  }
  return null;
}

function validateNames(what: string, list: readonly Named[]): string | null {
  let before = "";
  for (const { name } of list) {
    if (!isName(name)) return `${what} has no name`;
    if (name <= before) return `${what} is out of order or named twice: ${name}`;
    before = name;
  }
  return null;
}

function isBallot({ epoch, seq }: Ballot): boolean {
  return Number.isSafeInteger(epoch) && epoch >= 0 && Number.isSafeInteger(seq) && seq >= 0;
}

function isIncarnation(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 1;
}

export function isInstance(value: unknown): value is string {
  return typeof value === "string" && instancePattern.test(value);
}

function validateMember({ name, incarnation, instance, leaving }: ClusterMember): string | null {
  if (!isIncarnation(incarnation)) return `the incarnation of ${name} is no count`;
  if (!isInstance(instance)) return `the instance of ${name} is none`;
  return typeof leaving === "boolean" ? null : `it is not said whether ${name} leaves`;
}

function validateRing({ nodes, ring }: Members): string | null {
  if (ring === null) return nodes.length === 0 ? null : "the members have no ring";
  const { version, partitions, spacing, owners, former } = ring;
  if (!isPartitionCount(partitions)) return "the ring has no sound number of partitions";
  if (owners.length !== partitions) return `the ring has ${partitions} partitions, but ${owners.length} owners`;
  if (former !== undefined && (former.length !== partitions || !former.every(isName)))
    return "the former owners do not fit the ring";
  if (!Number.isSafeInteger(version) || version < 0) return "the version of the ring is none";
  if (!Number.isSafeInteger(spacing) || spacing < 1 || spacing > maxPartitions)
    return "the spacing of the ring is none";
  const names = new Set(nodes.map(({ name }) => name));
  return owners.every((owner) => names.has(owner)) ? null : "a partition of the ring is owned by no member";
}

function validateHorizon(horizon: Horizon | undefined): string | null {
  if (horizon === undefined) return null;
  const { deletions, epoch, survivors } = horizon;
  const isValid = isIncarnation(deletions) && isBallot({ epoch, seq: 0 }) && survivors.every(isEnsembleId);
  return isValid ? null : "the horizon of forgotten ensembles is malformed";
}

function validatePlacementIn({ placement }: ClusterState): string | null {
  if (placement === undefined) return null;
  if (!isBallot(placement.vsn)) return "the version of the placement is none";
  return (
    validateNames("an ensemble that wants replicas", placement.wants) ??
    validateNames("a move", placement.moves) ??
    validateNames("a node with a zone", placement.zones) ??
    validatePlacement(placement)
  );
}

function validateEnsemble(info: EnsembleInfo): string | null {
  const { name, leader, views, created, options, deleted, deletions = 1 } = info;
  if (!isIncarnation(deletions)) return `the deletions before ${name} are no count`;
  if (leader !== "" && !isPeerId(leader)) return `the leader of ${name} is no peer`;
  if (typeof options !== "string" || options.length > maxOptionsLength) return `the options of ${name} are too long`;
  if (info.keyspace !== undefined && info.keyspace !== parseShard(name)?.keyspace)
    return `${name} is no shard of its keyspace`;
  if (info.shards !== undefined) return isShardCount(info.shards) ? null : `the shards of ${name} are no count`;
  return deleted ? null : (validateViews(name, views) ?? validateViews(name, [created]));
}

/**
 * Returns why the views are invalid, or null. An ensemble without members could never decide anything again (PROTOCOL
 * P12).
 */
export function validateViews(name: EnsembleName, views: Views): string | null {
  if (views.length === 0) return `${name} has no view`;
  for (const view of views) {
    if (view.length === 0) return `a view of ${name} is empty`;
    if (!view.every(isPeerId)) return `a view of ${name} names something that is no peer`;
    if (new Set(view.map(nodeOf)).size !== view.length) return `a view of ${name} names a node twice`;
  }
  return membersOf(views).length > maxMembers ? `${name} has more than ${maxMembers} members` : null;
}
