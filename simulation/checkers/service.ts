/**
 * Checks availability: an ensemble must have a serving leader soon after a quorum of members with intact disks is up.
 * This holds regardless of the previous leader and of any membership change in progress.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { Violation } from "./verdict.ts";

export interface ServiceWitness {
  /** The ensembles that should exist. */
  ensembles(): readonly EnsembleName[];
  nowMs(): number;
  /** Whether more than half of the members of each view are healthy and have lost no data. */
  hasQuorum(ensemble: EnsembleName): boolean;
  /** Whether a member leads the ensemble and serves requests. */
  isServed(ensemble: EnsembleName): boolean;
  describe(ensemble: EnsembleName): string;
  found(violation: Violation): void;
}

export class ServiceChecker {
  readonly #witness: ServiceWitness;
  readonly #withinMs: number;
  /** For each ensemble that has a quorum but is not served, the time at which that began. */
  readonly #waitingSince = new Map<EnsembleName, number>();
  /** The longest time for which any ensemble had a quorum but was not served. */
  longestMs = 0;

  /** @param withinMs the maximum time for which an ensemble with a quorum may be unserved. */
  constructor(witness: ServiceWitness, withinMs = 10_000) {
    this.#withinMs = withinMs;
    this.#witness = witness;
  }

  /**
   * Called when a node crashes, because it may be back before the next poll. Resets the timer of each ensemble that has
   * lost its quorum or its elected leader. No protocol can serve while each leader is killed before its sync ends.
   */
  crashed(led: readonly EnsembleName[]): void {
    for (const ensemble of this.#waitingSince.keys())
      if (led.includes(ensemble) || !this.#witness.hasQuorum(ensemble)) this.#waitingSince.delete(ensemble);
  }

  /** Samples all ensembles. Call this often, because changes between two calls go unnoticed. */
  poll(): void {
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
