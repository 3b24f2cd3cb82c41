/**
 * A peer's durable knowledge of its ensemble has two parts that must never be mixed (PROTOCOL P1, P2). The promise
 * names the candidate that the peer will follow next. The fact is what the peer last accepted from a leader.
 */
import { type Ballot, compareBallots, zeroBallot } from "./ballot.ts";
import type { PeerId } from "../identifiers.ts";

/** Members of an ensemble, in the order they were given. Never empty in a committed fact. */
export type View = readonly PeerId[];
/** Newest view first; more than one while membership changes (joint views). */
export type Views = readonly View[];

/** An exclusive promise: a peer never promises the same epoch to two candidates (PROTOCOL R15). */
export interface Promised {
  readonly epoch: number;
  /** Empty before the first promise. */
  readonly candidate: PeerId | "";
}

export interface Pending {
  readonly vsn: Ballot;
  readonly views: Views;
}

/** Records when a member was added, as the ballot of the proposal. */
export interface Joined {
  readonly peer: PeerId;
  readonly vsn: Ballot;
}

/** The last accepted fact. Facts are compared only by their ballot (epoch, seq). Source: riak_ensemble `#fact{}`. */
export interface Fact {
  readonly epoch: number;
  readonly seq: number;
  /** The leader that committed this fact. Empty in an ensemble's initial fact. */
  readonly leader: PeerId | "";
  readonly views: Views;
  readonly viewVsn: Ballot;
  readonly pendVsn: Ballot;
  /** The current and pending members that were added after the ensemble was created. See `joinedAt`. */
  readonly joined: readonly Joined[];
  readonly pending: Pending;
}

/** The state of a peer that is stored in the metadata file. */
export interface PeerRecord {
  readonly promised: Promised;
  readonly fact: Fact;
  /** Whether this peer holds everything that it has acknowledged since it joined: docs/internals/decisions/0015. */
  readonly trusted: boolean;
  /**
   * How long after a restart this peer makes no promise, in milliseconds: the longest lease that it may have granted,
   * plus clock drift. The value is stored instead of computed from the settings, because those can change between two
   * starts (PROTOCOL R11, P5).
   */
  readonly restartWaitMs: number;
  /** See copied-epoch.ts. It is missing or 0 until the cluster uses the feature `copied-epochs`. */
  readonly copiedEpoch?: number;
}

export const noPromise: Promised = { epoch: 0, candidate: "" };

/** The initial fact of a new ensemble with these members. */
export function initialFact(members: View): Fact {
  return {
    epoch: 0,
    seq: 0,
    leader: "",
    views: [members],
    viewVsn: zeroBallot,
    pendVsn: zeroBallot,
    joined: [],
    pending: { vsn: zeroBallot, views: [] },
  };
}

/** Negative if `a` is older. Facts are ordered by their ballot, regardless of later promises (PROTOCOL P2). */
export function compareFacts(a: Fact, b: Fact): number {
  return compareBallots(a, b);
}

export function newestFact(first: Fact, others: Iterable<Fact>): Fact {
  let newest = first;
  for (const fact of others) if (compareFacts(fact, newest) > 0) newest = fact;
  return newest;
}

/** Every member of any view, each once, in order of first mention. */
export function membersOf(views: Views): PeerId[] {
  return views.length === 1 ? [...(views[0] ?? [])] : [...new Set(views.flat())];
}

export function isMember(peer: PeerId, views: Views): boolean {
  return views.some((view) => view.includes(peer));
}

/**
 * The ballot of the proposal that made `peer` a member, or the zero ballot for an initial member. If the leader's fact
 * and the peer's own fact give different ballots, the peer was removed and added again, and may hold data that was
 * deleted in between.
 */
export function joinedAt({ joined }: Pick<Fact, "joined">, peer: PeerId): Ballot {
  return joined.find((one) => one.peer === peer)?.vsn ?? zeroBallot;
}
