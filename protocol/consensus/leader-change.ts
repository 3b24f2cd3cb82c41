/**
 * The changes of leader that nodes remember for operators. They are kept in memory only, and the protocol never reads
 * them.
 */

/** How many changes a node keeps, over all its ensembles. */
export const maxLeaderChanges = 32;
export const maxCauseLength = 200;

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
};

/**
 * Merges the reports of several nodes into one change for each ensemble and epoch, newest first. The winner's report
 * has the most exact times, but only the previous leader knows why it stepped down.
 */
export function mergeLeaderChanges(reports: readonly LeaderChange[]): LeaderChange[] {
  const byElection = new Map<string, LeaderChange[]>();
  for (const report of reports) {
    const key = `${report.ensemble} ${report.epoch}`;
    byElection.set(key, [...(byElection.get(key) ?? []), report]);
  }
  const rank = ({ previous, seenBy, leader }: LeaderChange): number =>
    previous === "" ? 2 : seenBy === leader ? 0 : 1;
  const merged = [...byElection.values()].map((same) => {
    const best = same.toSorted((a, b) => rank(a) - rank(b) || a.electedAtMs - b.electedAtMs)[0] as LeaderChange;
    // Prefer the cause that the previous leader reports, unless that leader noticed its end only after the election. A
    // leader that was cut off or paused does so, and the cause that it reports is then only a consequence of the
    // election.
    const own = same.find(
      ({ seenBy, previous, lostAtMs }) =>
        seenBy === best.previous && previous === seenBy && (lostAtMs ?? 0) <= best.electedAtMs,
    );
    return { ...best, cause: own?.cause ?? best.cause };
  });
  return merged.sort((a, b) => b.electedAtMs - a.electedAtMs || b.epoch - a.epoch);
}
