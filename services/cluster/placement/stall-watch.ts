/** Finds the copies that make no progress (M11 of docs/operations/PLACEMENT.md), and remembers them for a while. */
import type { Stall } from "#protocol/cluster/placement";
import type { EnsembleName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import type { RunningCopy } from "./survey.ts";

interface Progress {
  readonly sinceMs: number;
  isStalled: boolean;
}

/** These two times are multiples of `changeTimeoutMs`. */
const stallTimeouts = 6;
const memoryTimeouts = 60;

export class StallWatch {
  readonly #clock: Clock;
  readonly #settings: () => Settings;
  readonly #onStall: (stall: Stall) => void;
  /** The key names a copy and how far it has come, so any progress starts a new entry. */
  #progress = new Map<string, Progress>();
  #stalls: (Stall & { atMs: number })[] = [];

  constructor(clock: Clock, settings: () => Settings, onStall: (stall: Stall) => void) {
    this.#clock = clock;
    this.#settings = settings;
    this.#onStall = onStall;
  }

  get recent(): Stall[] {
    const oldestMs = this.#clock.now() - memoryTimeouts * this.#settings().changeTimeoutMs;
    this.#stalls = this.#stalls.filter(({ atMs }) => atMs >= oldestMs);
    return this.#stalls.map(({ ensemble, node }) => ({ ensemble, node }));
  }

  /** Takes all running copies of a survey, and returns the stalled ones. */
  check(copies: readonly RunningCopy[]): RunningCopy[] {
    const before = this.#progress;
    const nowMs = this.#clock.now();
    this.#progress = new Map();
    return copies.filter(({ ensemble, node, copiedBytes, isJoint }) => {
      const key = [ensemble, node, copiedBytes, isJoint].join(" ");
      const progress = before.get(key) ?? { sinceMs: nowMs, isStalled: false };
      this.#progress.set(key, progress);
      const earlier = this.#stalls.filter((stall) => stall.ensemble === ensemble);
      for (const stall of earlier) stall.atMs = nowMs;
      // Each attempt gets more time than the one before, so that a copy which is merely slow ends at last.
      const limitMs = (1 + earlier.length) * stallTimeouts * this.#settings().changeTimeoutMs;
      if (progress.isStalled || nowMs - progress.sinceMs < limitMs) return progress.isStalled;
      progress.isStalled = true;
      this.#stalls.push({ ensemble, node, atMs: nowMs });
      this.#onStall({ ensemble, node });
      return true;
    });
  }

  /** Called when a move of the ensemble is done. */
  forget(name: EnsembleName): void {
    this.#stalls = this.#stalls.filter(({ ensemble }) => ensemble !== name);
  }
}
