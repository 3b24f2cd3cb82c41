/** Warns of ensembles that change their leader often. Each change interrupts the ensemble's calls. */
import type { Findings } from "#protocol/cluster/health";
import type { EnsembleName } from "#protocol/identifiers";

/** A rolling restart of five nodes stays below this number of elections. */
export const frequentElections = 7;
const windowMinutes = 5;
const maxRemembered = 100;

export class RecentElections {
  /** The times of each ensemble's elections. The ensemble with the latest one comes last. */
  readonly #times = new Map<EnsembleName, readonly number[]>();

  add(ensemble: EnsembleName, nowMs: number): void {
    const times = [...(this.#times.get(ensemble) ?? []), nowMs].slice(-maxRemembered);
    this.#times.delete(ensemble);
    this.#times.set(ensemble, times);
    for (const [name, earlier] of this.#times) {
      if (countRecent(earlier, nowMs) > 0) break;
      this.#times.delete(name);
    }
  }

  /** Returns at most one warning, because one bad link can affect thousands of ensembles. */
  findings(nowMs: number): Partial<Findings> {
    const [worst, ...others] = [...this.#times]
      .map(([ensemble, times]) => ({ ensemble, count: countRecent(times, nowMs) }))
      .filter(({ count }) => count >= frequentElections)
      .toSorted((a, b) => b.count - a.count);
    if (worst === undefined) return {};
    const { ensemble, count } = worst;
    const elections = `${count === maxRemembered ? "at least " : ""}${count} elections in the last ${windowMinutes} minutes`;
    const more = others.length > 0 ? ` (other ensembles with frequent elections: ${others.length})` : "";
    const remedy =
      "Unless these were planned handovers, look for slow disks, lost connections and paused processes; the nodes' logs give each reason";
    return {
      warnings: [
        { kind: "frequent-elections", ensemble, message: `${ensemble} has had ${elections}${more}. ${remedy}` },
      ],
    };
  }
}

function countRecent(times: readonly number[], nowMs: number): number {
  return times.filter((atMs) => nowMs - atMs < windowMinutes * 60_000).length;
}
