/**
 * The judge of availability: an ensemble has a leader that serves soon after a quorum of its members is back whose disks have lost
 * nothing. Who led before does not matter, nor which change of members is under way.
 */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { Violation } from "./verdict.ts";

export interface ServiceWitness {
  /** Those that should be there. */
  ensembles(): readonly EnsembleName[];
  nowMs(): number;
  /** More than half of the members of each view are well, and have lost nothing. */
  hasQuorum(ensemble: EnsembleName): boolean;
  /** A member leads, and serves. */
  isServed(ensemble: EnsembleName): boolean;
  describe(ensemble: EnsembleName): string;
  found(violation: Violation): void;
}

export class ServiceJudge {
  readonly #witness: ServiceWitness;
  readonly #withinMs: number;
  /** Since when each ensemble has a quorum, and is not served. */
  readonly #waitingSince = new Map<EnsembleName, number>();
  /** The longest time without service that any ensemble with a quorum has seen. */
  longestMs = 0;

  /** @param withinMs no ensemble with a quorum is without service for longer than this. */
  constructor(witness: ServiceWitness, withinMs = 10_000) {
    this.#withinMs = withinMs;
    this.#witness = witness;
  }

  /** A node may be back before the next look. If the quorum needed it, the time begins anew. */
  crashed(): void {
    for (const ensemble of this.#waitingSince.keys())
      if (!this.#witness.hasQuorum(ensemble)) this.#waitingSince.delete(ensemble);
  }

  /** Has to be called often: what happens between two calls is not seen. */
  look(): void {
    const witness = this.#witness;
    const atMs = witness.nowMs();
    const waiting = witness.ensembles().filter((one) => !witness.isServed(one) && witness.hasQuorum(one));
    for (const ensemble of [...this.#waitingSince.keys()])
      if (!waiting.includes(ensemble)) this.#waitingSince.delete(ensemble);
    for (const ensemble of waiting) {
      const sinceMs = this.#waitingSince.get(ensemble) ?? atMs;
      this.#waitingSince.set(ensemble, sinceMs);
      this.longestMs = Math.max(this.longestMs, atMs - sinceMs);
      if (atMs - sinceMs <= this.#withinMs) continue;
      this.#waitingSince.set(ensemble, atMs);
      const what = `${ensemble} has had a quorum since ${sinceMs.toFixed(0)} ms, and no leader that serves: ${witness.describe(ensemble)}`;
      witness.found({ judge: "service", what, atMs });
    }
  }
}
