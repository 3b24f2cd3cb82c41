/**
 * What every manager knows of the whole cluster: which nodes are members, which ensembles there are and where their peers
 * live. Source: riak_ensemble_state; HAZARDS P12, P13, P18, P19.
 *
 * Each part carries a version, and a merge keeps the newer of each: members as a whole, by the ballot of the root ensemble's
 * write; an ensemble's views by the commit ballot of its leader's fact; removals only ever grow. So managers may hear of
 * changes in any order, repeatedly and in pieces: a difference is a cluster state too, with fewer entries. Where the original
 * keeps its own at equal versions, the texts decide here: merging is commutative, associative and idempotent.
 *
 * Nothing here decides a quorum. Views in a fact come from commits and promises alone (PROTOCOL R4); these say where peers are
 * to run and where to look for a leader.
 *
 * Lists are in order of their names, and each name occurs once.
 *
 * One long file: what is merged, compared and checked has to name the same parts of the state.
 */
import { type AccessRule, faultOfAccess } from "./access.ts";
import { type Ballot, compareBallots, zeroBallot } from "./ballot.ts";
import { claim } from "./ring-claim.ts";
import { membersOf, type View, type Views } from "./fact.ts";
import {
  incarnationOf,
  isName,
  isPeerId,
  nodeOf,
  type EnsembleName,
  type NodeName,
  type PeerId,
} from "./identifiers.ts";
import { maxMembers } from "./quorum.ts";
import { ownVersions } from "./features.ts";
import { defaultPartitions, emptyRing, isPartitionCount, maxPartitions, type Ring } from "./ring.ts";

/** The ensemble that keeps the cluster state. Source: riak_ensemble "Root ensemble". */
export const rootEnsemble = "root";
/** The modifier that changes it. No modifier of a user can have this name. */
export const rootModifierName = "root";

/** A node of the cluster. */
export interface ClusterMember {
  readonly name: NodeName;
  /** Counts the data directories that joined under this name, from 1: an old one never counts again (HAZARDS P13). */
  readonly incarnation: number;
  /** Drawn when the directory was made. */
  readonly instance: string;
  /** It is to be removed: nothing new is placed on it. */
  readonly leaving: boolean;
}

export interface EnsembleInfo {
  readonly name: EnsembleName;
  /** The commit ballot of the fact that the rest was read from; zero at its creation. */
  readonly vsn: Ballot;
  readonly leader: PeerId | "";
  readonly views: Views;
  /** The view it was made with: what a peer that has never stored a fact may begin from, when it is one of them. */
  readonly created: View;
  /** JSON. Only `firstEpoch` is read (recovery.ts). Older versions may have stored other properties. */
  readonly options: string;
  /** For ever: its name is not used again, since peers of it may still hold data. */
  readonly deleted: boolean;
}

/** Views that an ensemble is about to take: its new peers are started by it. */
export interface PendingViews {
  readonly name: EnsembleName;
  readonly vsn: Ballot;
  readonly views: Views;
}

/** Incarnations of a node up to this one were removed. */
export interface Fence {
  readonly name: NodeName;
  readonly incarnation: number;
}

/** The ring of the cluster's nodes. What it is cut into and how it is dealt is decided when the cluster is enabled. */
export interface ClusterRing extends Ring {
  /** How many consecutive partitions lie on distinct nodes where that is possible. */
  readonly spacing: number;
}

export interface Members {
  readonly vsn: Ballot;
  readonly nodes: readonly ClusterMember[];
  /** Claimed by the write that changed the nodes, and so of the same version. Null where nothing is said of members. */
  readonly ring: ClusterRing | null;
  /** By user. Changed by writes of the root ensemble, as the nodes are, so that one version is enough for both. */
  readonly access: readonly AccessRule[];
}

export interface ClusterState {
  /** Drawn when the cluster was enabled: tells clusters of the same name apart. */
  readonly id: string;
  readonly enabled: boolean;
  readonly members: Members;
  readonly ensembles: readonly EnsembleInfo[];
  readonly pending: readonly PendingViews[];
  readonly removed: readonly Fence[];
  /** What nodes may use beyond the oldest version, in order (features.ts). It only grows: data on disks may need it. */
  readonly features: readonly string[];
}

/** Older versions require a `backend` in each stored or sent ensemble. This is the only value that they accept. */
export const legacyBackend = "kv";

/** Longest options of an ensemble, in characters of JSON. */
export const maxOptionsLength = 4096;
const instancePattern = /^[0-9a-z]{8,32}$/;

/** What a new cluster is made with. */
export interface ClusterShape {
  /** In how many partitions its ring is cut, and how they are dealt to nodes. */
  readonly partitions: number;
  readonly spacing: number;
  /** How many peers the root ensemble has at most. */
  readonly rootPeers: number;
}

const defaultShape: ClusterShape = { partitions: defaultPartitions, spacing: 3, rootPeers: 5 };

/**
 * The cluster as its first members make it: a root ensemble, and a ring of them all. Source: riak_ensemble_manager `activate`.
 * @param first by name, in order: the node and its data directory.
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

/** A state that knows nothing but which cluster it is of: the beginning of a difference. */
export function emptyState(id: string, enabled: boolean): ClusterState {
  return { id, enabled, members: noMembers, ensembles: [], pending: [], removed: [], features: [] };
}

// ------------------------------------------------------------------------------------------------------------- reading

interface Named {
  readonly name: string;
}

/** Where that name is, or would be, in a list that is ordered by name. */
function placeOf(list: readonly Named[], name: string): number {
  let low = 0;
  for (let high = list.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((list[middle] as Named).name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @param list ordered by name, like all lists of the state. */
export function find<T extends Named>(list: readonly T[], name: string): T | undefined {
  const found = list[placeOf(list, name)];
  return found?.name === name ? found : undefined;
}

/** `list` with `item` in place of the one of its name, or in between. */
export function upsertByName<T extends Named>(list: readonly T[], item: T): readonly T[] {
  const at = placeOf(list, item.name);
  return list.toSpliced(at, list[at]?.name === item.name ? 1 : 0, item);
}

/** The peer of that node's incarnation: the first one goes by the node's name alone. */
export function peerOf({ name, incarnation }: Pick<ClusterMember, "name" | "incarnation">): PeerId {
  return incarnation === 1 ? name : `${name}#${incarnation.toString(36)}`;
}

/** A member that was not removed since. */
export function memberNamed(state: ClusterState, node: NodeName): ClusterMember | undefined {
  const member = find(state.members.nodes, node);
  return member === undefined || member.incarnation <= fenceOf(state, node) ? undefined : member;
}

export function membersIn(state: ClusterState): readonly ClusterMember[] {
  return state.members.nodes.filter(({ name, incarnation }) => incarnation > fenceOf(state, name));
}

/** The highest incarnation of that name that was removed, 0 when none was. */
export function fenceOf(state: ClusterState, node: NodeName): number {
  return find(state.removed, node)?.incarnation ?? 0;
}

/** Whether a peer belongs to a node that was removed: it may be dropped by whoever knows, whatever it says (HAZARDS P13). */
export function isFenced(state: ClusterState, peer: PeerId): boolean {
  return incarnationOf(peer) <= fenceOf(state, nodeOf(peer));
}

export function ensembleNamed(state: ClusterState, name: EnsembleName): EnsembleInfo | undefined {
  const info = find(state.ensembles, name);
  return info === undefined || info.deleted ? undefined : info;
}

export function ensemblesIn(state: ClusterState): readonly EnsembleInfo[] {
  return state.ensembles.filter(({ deleted }) => !deleted);
}

/** The views of the ensemble, and those to come. */
export function viewsAhead(state: ClusterState, info: EnsembleInfo): Views {
  return [...info.views, ...(pendingOf(state, info)?.views ?? [])];
}

/** Everybody who is or is about to be a member of the ensemble. */
export function placesOf(state: ClusterState, info: EnsembleInfo): readonly PeerId[] {
  return membersOf(viewsAhead(state, info));
}

/** The version of `placesOf`. */
export function placedAt(state: ClusterState, info: EnsembleInfo): Ballot {
  return pendingOf(state, info)?.vsn ?? info.vsn;
}

function pendingOf(state: ClusterState, info: EnsembleInfo): PendingViews | undefined {
  const pending = find(state.pending, info.name);
  return pending !== undefined && compareBallots(pending.vsn, info.vsn) > 0 ? pending : undefined;
}

export interface WantedPeer {
  readonly info: EnsembleInfo;
  readonly peer: PeerId;
  readonly vsn: Ballot;
}

/** The peers that one node is to run. Source: riak_ensemble_manager `state_changed`. */
export function wantedPeers(state: ClusterState, node: NodeName): readonly WantedPeer[] {
  const member = memberNamed(state, node);
  if (member === undefined) return [];
  const peer = peerOf(member);
  return ensemblesIn(state)
    .filter((info) => isPlaced(state, info, peer))
    .map((info) => ({ info, peer, vsn: placedAt(state, info) }));
}

/** Whether the peer is among `placesOf`. */
function isPlaced(state: ClusterState, info: EnsembleInfo, peer: PeerId): boolean {
  const has = (view: View): boolean => view.includes(peer);
  return info.views.some(has) || pendingOf(state, info)?.views.some(has) === true;
}

// ------------------------------------------------------------------------------------------------------------- merging

/**
 * The newer of each part. Of another cluster nothing is taken (HAZARDS P19): `a` itself. When `b` brings nothing new, `a`
 * itself too. Source: riak_ensemble_state `merge`.
 */
export function mergeStates(a: ClusterState, b: ClusterState): ClusterState {
  if (a.id !== b.id) return a;
  const enabled = a.enabled || b.enabled;
  const members = newer(a.members, b.members, compareMembers);
  const ensembles = mergeLists(a.ensembles, b.ensembles, compareEnsembles);
  const pending = mergeLists(a.pending, b.pending, comparePending);
  const removed = mergeLists(a.removed, b.removed, compareFences);
  const features = withFeatures(a.features, b.features);
  const isSame =
    enabled === a.enabled &&
    members === a.members &&
    ensembles === a.ensembles &&
    pending === a.pending &&
    removed === a.removed &&
    features === a.features;
  return isSame ? a : { id: a.id, enabled, members, ensembles, pending, removed, features };
}

/** `known` itself when `more` names nothing new. */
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
  const [one, other] = [JSON.stringify(a), JSON.stringify(b)];
  return one === other ? 0 : one < other ? -1 : 1;
}

function compareMembers(a: Members, b: Members): number {
  // Nothing at version zero is the least of all: what a difference without members has.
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
    ring === null ? null : [ring.version, ring.partitions, ring.spacing, ring.owners],
    access.map(({ name, read, write }) => [name, read, write]),
  ];
}

function memberText({ name, incarnation, instance, leaving }: ClusterMember): unknown {
  return [name, incarnation, instance, leaving];
}

/** A deletion is the last word. */
function compareEnsembles(a: EnsembleInfo, b: EnsembleInfo): number {
  if (a === b) return 0;
  return (
    Number(a.deleted) - Number(b.deleted) ||
    compareBallots(a.vsn, b.vsn) ||
    (isSameInfo(a, b) ? 0 : compareTexts(infoText(a), infoText(b)))
  );
}

/** The usual case, found without making text. */
function isSameInfo(a: EnsembleInfo, b: EnsembleInfo): boolean {
  const isSameView = (one: View, other: View = []): boolean =>
    one.length === other.length && one.every((peer, at) => peer === other[at]);
  return (
    a.leader === b.leader &&
    a.options === b.options &&
    isSameView(a.created, b.created) &&
    a.views.length === b.views.length &&
    a.views.every((view, at) => isSameView(view, b.views[at]))
  );
}

function infoText({ leader, views, created, options }: EnsembleInfo): unknown {
  return [leader, views, created, options];
}

function comparePending(a: PendingViews, b: PendingViews): number {
  return compareBallots(a.vsn, b.vsn) || compareTexts(a.views, b.views);
}

function compareFences(a: Fence, b: Fence): number {
  return a.incarnation - b.incarnation;
}

/** `a` itself when `b` has nothing newer. */
function mergeLists<T extends Named>(a: readonly T[], b: readonly T[], compare: Compare<T>): readonly T[] {
  return newerIn(b, a, compare).reduce(upsertByName, a);
}

// --------------------------------------------------------------------------------------------------------- differences

/** Versions alone: enough for somebody else to tell what is missing here. One leader writes a version, so equal ones say the same. */
export interface ClusterDigest {
  readonly id: string;
  readonly members: Ballot;
  readonly ensembles: readonly { readonly name: EnsembleName; readonly vsn: Ballot; readonly deleted: boolean }[];
  readonly pending: readonly { readonly name: EnsembleName; readonly vsn: Ballot }[];
  readonly removed: readonly Fence[];
}

export function digestOf({ id, members, ensembles, pending, removed }: ClusterState): ClusterDigest {
  return {
    id,
    members: members.vsn,
    ensembles: ensembles.map(({ name, vsn, deleted }) => ({ name, vsn, deleted })),
    pending: pending.map(({ name, vsn }) => ({ name, vsn })),
    removed,
  };
}

/** What `state` knows that whoever sent `digest` does not. Null when there is nothing, or it is another cluster's. */
export function deltaSince(state: ClusterState, digest: ClusterDigest): ClusterState | null {
  if (state.id !== digest.id) return null;
  const hasMembers = compareBallots(state.members.vsn, digest.members) > 0;
  const ensembles = newerIn(state.ensembles, digest.ensembles, (a, b) =>
    a.deleted === b.deleted ? compareBallots(a.vsn, b.vsn) : Number(a.deleted) - Number(b.deleted),
  );
  const pending = newerIn(state.pending, digest.pending, (a, b) => compareBallots(a.vsn, b.vsn));
  const removed = newerIn(state.removed, digest.removed, compareFences);
  if (!hasMembers && ensembles.length + pending.length + removed.length === 0) return null;
  const members = hasMembers ? state.members : noMembers;
  // The write that added features has a version of the members.
  return { ...state, members, ensembles, pending, removed };
}

/** Whether whoever sent `digest` knows something that `state` does not say. */
export function hasNews(digest: ClusterDigest, state: ClusterState): boolean {
  const { members, ensembles, pending, removed } = state;
  return (
    digest.id === state.id &&
    (compareBallots(digest.members, members.vsn) > 0 ||
      newerIn(digest.ensembles, ensembles, (a, b) =>
        a.deleted === b.deleted ? compareBallots(a.vsn, b.vsn) : Number(a.deleted) - Number(b.deleted),
      ).length > 0 ||
      newerIn(digest.pending, pending, (a, b) => compareBallots(a.vsn, b.vsn)).length > 0 ||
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

/** A state in pieces of at most `most` entries each, for frames: each merges by itself. */
export function splitState(state: ClusterState, most: number): readonly ClusterState[] {
  const { id, enabled } = state;
  const first = {
    ...emptyState(id, enabled),
    members: state.members,
    removed: state.removed,
    features: state.features,
  };
  const pieces: ClusterState[] = [];
  for (let at = 0; at < Math.max(state.ensembles.length, state.pending.length, 1); at += most) {
    const base = at === 0 ? first : emptyState(id, enabled);
    const [ensembles, pending] = [state.ensembles.slice(at, at + most), state.pending.slice(at, at + most)];
    pieces.push({ ...base, ensembles, pending });
  }
  return pieces;
}

// ---------------------------------------------------------------------------------------------------------- validation

/** Why `state` cannot be used, or null. Whatever comes from a disk or a bus is looked at by it (HAZARDS P12, P18). */
export function faultOfState(state: ClusterState): string | null {
  if (!isName(state.id)) return "the cluster id is no name";
  if (typeof state.enabled !== "boolean") return "it is not said whether the cluster is enabled";
  if (![state.members, ...state.ensembles, ...state.pending].every(({ vsn }) => isBallot(vsn)))
    return "a version is none";
  return (
    faultOfNames("a member", state.members.nodes) ??
    faultOfNames("an ensemble", state.ensembles) ??
    faultOfNames("a pending change", state.pending) ??
    faultOfNames("a removed node", state.removed) ??
    faultOfNames(
      "a feature",
      state.features.map((name) => ({ name })),
    ) ??
    first(state.members.nodes, faultOfMember) ??
    faultOfRing(state.members) ??
    faultOfNames("the user of an access rule", state.members.access) ??
    faultOfAccess(state.members.access) ??
    first(state.ensembles, faultOfEnsemble) ??
    first(state.pending, ({ name, views }) => (views.length === 0 ? null : faultOfViews(name, views))) ??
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

function faultOfNames(what: string, list: readonly Named[]): string | null {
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

function faultOfMember({ name, incarnation, instance, leaving }: ClusterMember): string | null {
  if (!isIncarnation(incarnation)) return `the incarnation of ${name} is no count`;
  if (!isInstance(instance)) return `the instance of ${name} is none`;
  return typeof leaving === "boolean" ? null : `it is not said whether ${name} leaves`;
}

function faultOfRing({ nodes, ring }: Members): string | null {
  if (ring === null) return nodes.length === 0 ? null : "the members have no ring";
  const { version, partitions, spacing, owners } = ring;
  if (!isPartitionCount(partitions)) return "the ring has no sound number of partitions";
  if (owners.length !== partitions) return `the ring has ${partitions} partitions, but ${owners.length} owners`;
  if (!Number.isSafeInteger(version) || version < 0) return "the version of the ring is none";
  if (!Number.isSafeInteger(spacing) || spacing < 1 || spacing > maxPartitions)
    return "the spacing of the ring is none";
  const names = new Set(nodes.map(({ name }) => name));
  return owners.every((owner) => names.has(owner)) ? null : "a partition of the ring is owned by no member";
}

function faultOfEnsemble(info: EnsembleInfo): string | null {
  const { name, leader, views, created, options, deleted } = info;
  if (leader !== "" && !isPeerId(leader)) return `the leader of ${name} is no peer`;
  if (typeof options !== "string" || options.length > maxOptionsLength) return `the options of ${name} are too long`;
  return deleted ? null : (faultOfViews(name, views) ?? faultOfViews(name, [created]));
}

/** An ensemble without a member could never decide anything again (HAZARDS P12). */
export function faultOfViews(name: EnsembleName, views: Views): string | null {
  if (views.length === 0) return `${name} has no view`;
  for (const view of views) {
    if (view.length === 0) return `a view of ${name} is empty`;
    if (!view.every(isPeerId)) return `a view of ${name} names something that is no peer`;
    if (new Set(view.map(nodeOf)).size !== view.length) return `a view of ${name} names a node twice`;
  }
  return membersOf(views).length > maxMembers ? `${name} has more than ${maxMembers} members` : null;
}
