/**
 * The changes of leader that nodes remember for operators. They are kept in memory only, and the protocol never reads
 * them.
 */

/** How many changes a node keeps, over all its ensembles. */
export const maxLeaderChanges = 32;
export const maxCauseLength = 200;

/** A later release may add kinds. */
export type LossKind = "silence" | "connection" | "handover" | "members" | "quorum" | "election" | "fault" | "unseen";

/**
 * A change of an ensemble's leader. Times are wall-clock milliseconds since 1970, on the clock of the node `seenBy`.
 */
export type LeaderChange = {
  readonly ensemble: string;
  /** The node of the new leader. */
  readonly leader: string;
  readonly epoch: number;
  /** The node that led before. Empty if `seenBy` has known no earlier leader since its start. */
  readonly previous: string;
  /** Why the previous leadership ended. Empty if `previous` is empty. */
  readonly cause: string;
  /** When `seenBy` noticed the loss of the previous leader. Null if `previous` is empty. */
  readonly lostAtMs: number | null;
  /** When the new leader began to serve, or when `seenBy` began to follow it. */
  readonly electedAtMs: number;
  readonly seenBy: string;
  /**
   * The kind of `cause`: `silence` of the leader, a lost `connection` to NATS, a `handover`, a change of `members`, a
   * lost `quorum`, another member's `election`, a `fault` of a store, or `unseen` if `seenBy` never followed that leader.
   * Absent, like the next two fields, if `previous` is empty or `seenBy` runs 0.10.0.
   */
  readonly kind?: string;
  readonly previousEpoch?: number;
  /** When `seenBy` had the last heartbeat of the previous leader. Absent if it had none, or was that leader. */
  readonly heardAtMs?: number;
};

export interface Loss {
  readonly kind: LossKind;
  readonly cause: string;
}

const outvoted: Loss = { kind: "election", cause: "another member has begun an election" };
const lossByEvent = new Map<string, Loss>([
  ["handover", { kind: "handover", cause: "the leader has handed over" }],
  ["higherEpochSeen", outvoted],
  ["prepare", outvoted],
  ["newEpoch", outvoted],
  ["commit", { kind: "election", cause: "a leader has sent a newer state" }],
  ["backendReset", { kind: "fault", cause: "the store of this node was reset" }],
]);

/** Says why a peer has lost its leader, or its own leadership, at this event of its chart. A timer has no event. */
export function lossBy(event: { readonly type: string; readonly reason?: unknown } | null, hasLed: boolean): Loss {
  if (typeof event?.reason === "string")
    return { kind: event.type === "stepDown" ? "handover" : "fault", cause: event.reason };
  const timeout: Loss = hasLed
    ? { kind: "quorum", cause: "no quorum has confirmed the leader" }
    : { kind: "silence", cause: "the leader was silent" };
  return lossByEvent.get(event?.type ?? "") ?? timeout;
}

/** Merges the reports of several nodes into one change for each ensemble and epoch, newest first. */
export function mergeLeaderChanges(reports: readonly LeaderChange[]): LeaderChange[] {
  const byElection = new Map<string, LeaderChange[]>();
  for (const report of reports) {
    const key = `${report.ensemble} ${report.epoch}`;
    byElection.set(key, [...(byElection.get(key) ?? []), report]);
  }
  const merged = [...byElection.values()].map((same) => {
    const follower = bestFollowerOf(same);
    const { cause, kind } = witnessOf(same);
    return { ...follower, cause, ...(kind !== undefined && { kind }) };
  });
  return merged.sort((a, b) => b.electedAtMs - a.electedAtMs || b.epoch - a.epoch);
}

/** Of the reports on one election, returns the one that knows best why the previous leadership has ended. */
export function witnessOf(reports: readonly LeaderChange[]): LeaderChange {
  const follower = bestFollowerOf(reports);
  const own = reports.find(({ seenBy, previous }) => seenBy === follower.previous && previous === seenBy);
  if (own?.kind === "connection") return own;
  // Only the previous leader knows why it stepped down. But one that was paused notices its end after the election, and
  // one whose followers have lost NATS only misses its quorum: those are consequences.
  const isCause = own !== undefined && follower.kind !== "connection" && (own.lostAtMs ?? 0) <= follower.electedAtMs;
  return isCause ? own : follower;
}

/**
 * A peer that was away may have missed a whole leadership, or have lost the leader long before the others did. So the
 * report of the peer that heard the latest leader last counts. If the winner agrees, its times are the most exact.
 */
function bestFollowerOf(reports: readonly LeaderChange[]): LeaderChange {
  const ranks = (one: LeaderChange): number[] => [
    Number(one.previous === ""),
    -(one.previousEpoch ?? 0),
    Number(one.kind === "unseen"),
    // A vote for a candidate follows from that candidate's loss of the leader.
    Number(one.kind === "election"),
    // The nodes' clocks differ, so only durations are compared.
    one.heardAtMs === undefined ? Number.MAX_SAFE_INTEGER : one.electedAtMs - one.heardAtMs,
    Number(one.seenBy !== one.leader),
    one.electedAtMs,
  ];
  const [best] = reports.toSorted((a, b) => compareRanks(ranks(a), ranks(b))) as [LeaderChange];
  const agrees = ({ seenBy, leader, previous, kind }: LeaderChange): boolean =>
    seenBy === leader && previous === best.previous && kind === best.kind;
  return reports.find(agrees) ?? best;
}

function compareRanks(one: readonly number[], other: readonly number[]): number {
  return one.map((rank, at) => rank - (other[at] ?? 0)).find((difference) => difference !== 0) ?? 0;
}
