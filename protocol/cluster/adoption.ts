/**
 * Turns the ensembles of a node's option `ensembles` into pinned ensembles of its cluster (PROTOCOL R33). Releases up to 0.9.0 ran them
 * outside any cluster, so their members may already hold data, which the cluster then adopts.
 *
 * No peer of such an ensemble runs until the cluster state has its entry, and the entry needs an answer from every
 * member. So all copies are at rest while they are compared, and no lease or election of an earlier release is left.
 */
import { membersOf, noPromise, initialFact, type PeerRecord, type View } from "../consensus/fact.ts";
import { type Adoption, adoptionIn } from "../consensus/recovery.ts";
import { type EnsembleName, type NodeName, nodeOf } from "../identifiers.ts";
import type { EnsembleInfo } from "./cluster-state.ts";

export type DeclaredEnsembles = Readonly<Record<EnsembleName, { readonly members: readonly NodeName[] }>>;

/** An entry of the table in which 0.9.0 has tracked the data directories of fixed members. */
export interface NamedDirectory {
  readonly node: NodeName;
  readonly instance: string;
  /** This is 1 for the first directory under the name, and rises with each one that has taken the name over. */
  readonly generation: number;
}

/** A node's record of an ensemble that its cluster does not have. */
export interface StoredCopy {
  readonly name: EnsembleName;
  /** The highest epoch that the member has promised. */
  readonly epoch: number;
  readonly hadLeader: boolean;
  readonly members: readonly NodeName[];
  /** Whether the directory has returned after another one, and has not caught up since. */
  readonly isOutdated: boolean;
}

export interface Holdings {
  readonly copies: readonly StoredCopy[];
  readonly directories: readonly NamedDirectory[];
}

export interface Holder {
  readonly name: NodeName;
  readonly instance: string;
  /** Absent if the node runs a release up to 0.9.0, which a full stop has missed. */
  readonly holdings?: Holdings | undefined;
}

/** The nodes that found the cluster, unless the options name others. */
export function foundersOf(declared: DeclaredEnsembles): NodeName[] {
  return [...new Set(Object.values(declared).flatMap(({ members }) => members))].sort();
}

export function isSameSet(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.includes(name));
}

/**
 * Whether an ensemble of the options may run under this entry. Earlier releases let a program create an entry with the
 * name of a fixed ensemble. Such an entry has never had a leader, and says nothing about the stored data.
 */
export function isSettled(info: EnsembleInfo | undefined): boolean {
  if (info === undefined || info.deleted || info.shards !== undefined) return false;
  return info.vsn.epoch > 0 || adoptionIn(info.options) !== undefined;
}

function copyOf(name: EnsembleName, { holdings }: Holder): StoredCopy | undefined {
  return holdings?.copies.find((copy) => copy.name === name);
}

/** Returns why the ensemble cannot be adopted, or null. */
export function obstacleOf(
  name: EnsembleName,
  members: readonly NodeName[],
  answers: readonly Holder[],
): string | null {
  const earlier = answers.find(({ holdings }) => holdings === undefined);
  if (earlier !== undefined)
    return `${earlier.name} runs an earlier release. ${name} starts when all nodes run this one`;
  const silent = members.filter((member) => !answers.some((answer) => answer.name === member));
  if (silent.length > 0) return `${silent.join(", ")} did not answer. The first start of ${name} needs all its members`;
  for (const answer of answers) {
    const copy = copyOf(name, answer);
    if (copy === undefined) continue;
    if (!isSameSet(copy.members, members))
      return `${answer.name} has stored ${name} with the members ${copy.members.join(",")}: name these in the options, and change them afterwards with quorate cluster members`;
    if (copy.isOutdated || isReplaced(answer, answers))
      return `${answer.name} has run on another data directory since this one: put that back, or start ${answer.name} with an empty one`;
  }
  return null;
}

function isReplaced({ name, instance }: Holder, answers: readonly Holder[]): boolean {
  const claims = answers.flatMap(({ holdings }) => holdings?.directories.filter(({ node }) => node === name) ?? []);
  const last = Math.max(...claims.map(({ generation }) => generation));
  return last > 1 && claims.some((claim) => claim.generation === last && claim.instance !== instance);
}

/**
 * Returns why these directories must not found a cluster, or null. The cluster would admit them for good, although
 * their emptiness may only mean that volumes are not mounted.
 */
export function lacksMajority(
  name: EnsembleName,
  members: readonly NodeName[],
  answers: readonly Holder[],
): string | null {
  const empty = members.filter((member) => !answers.some((one) => one.name === member && copyOf(name, one)));
  if (!adoptionOf(name, answers).hadLeader || 2 * empty.length < members.length) return null;
  return (
    `${name} has no data on ${empty.join(", ")}, and so on no majority of its members: put the data directories back. ` +
    "If they are lost, save another member's directory with quorate dump, and restore that into empty directories"
  );
}

export function adoptionOf(name: EnsembleName, answers: readonly Holder[]): Adoption {
  const copies = answers.flatMap((answer) => copyOf(name, answer) ?? []);
  return {
    epoch: Math.max(0, ...copies.map(({ epoch }) => epoch + 1)),
    hadLeader: copies.some(({ hadLeader }) => hadLeader),
  };
}

export function describeCopy(name: EnsembleName, { promised, fact }: PeerRecord, isOutdated: boolean): StoredCopy {
  const epoch = Math.max(promised.epoch, fact.epoch);
  return { name, epoch, hadLeader: fact.epoch > 0, members: membersOf(fact.views).map(nodeOf), isOutdated };
}

/**
 * Returns the record with which a first member of an adopted ensemble starts. A fixed member's id was its node's name,
 * but in a cluster the id also has the node's incarnation.
 * @param stored the record of the fixed member, if this directory has one.
 */
export function adoptedRecord({ epoch, hadLeader }: Adoption, view: View, stored: PeerRecord | undefined): PeerRecord {
  const promised = { ...noPromise, epoch };
  if (stored === undefined) return { promised, fact: initialFact(view), trusted: !hadLeader, restartWaitMs: 0 };
  return { ...stored, promised, fact: { ...stored.fact, views: [view] } };
}
