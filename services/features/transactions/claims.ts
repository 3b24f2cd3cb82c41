/**
 * Gives contended keys to the oldest transaction, so that none starves (X7).
 *
 * A transaction that has had a conflict claims its keys, and younger transactions may not write them until it has committed. Claims are in the leader's
 * memory only. They decide who goes first, and no rule of safety depends on them.
 */
import type { Contender } from "#machines/protocol/commit";
import type { Clock } from "#machines/protocol/ports";

interface KeyClaim {
  readonly id: string;
  /** The transaction's position in the order of first conflicts. A lower rank is older, and has priority. */
  readonly rank: number;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly keys: readonly string[];
}

/** The longest pause before a transaction's next attempt. A claim lasts only until that attempt is due to end, so a dead client's claim ends soon. */
const maxPauseMs = 250;
/** A claim outlasts the expected end of the next attempt by this time. */
const marginMs = 100;
const maxAttemptMs = 5000;
/** A transaction loses its rank after this time, so that no client can block a key for ever. */
const maxAgeMs = 60_000;
/** Above this number of claimed keys, further transactions retry without priority. */
const maxClaimedKeys = 100_000;
const sweepEveryMs = 1000;

export class Claims {
  readonly #clock: Clock;
  readonly #byId = new Map<string, KeyClaim>();
  readonly #byKey = new Map<string, Set<KeyClaim>>();
  #claimedKeys = 0;
  #lastRank = 0;
  #sweptAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the number of older transactions that wait for the most contended of these keys. */
  countAhead(id: string, keys: readonly string[]): number {
    if (this.#byId.size === 0) return 0;
    const nowMs = this.#clock.now();
    const rank = this.#byId.get(id)?.rank ?? Infinity;
    let max = 0;
    for (const key of keys) {
      let count = 0;
      for (const other of this.#byKey.get(key) ?? []) if (other.rank < rank && other.untilMs > nowMs) count += 1;
      max = Math.max(max, count);
    }
    return max;
  }

  /** Claims the keys for a transaction's next attempt. @returns how long it should pause before that attempt. */
  claim({ id, attemptMs: reportedMs }: Contender, keys: readonly string[]): number {
    const nowMs = this.#clock.now();
    this.#sweep(nowMs);
    const attemptMs = Math.min(maxAttemptMs, Math.max(1, reportedMs));
    const pauseMs = Math.min(maxPauseMs, this.countAhead(id, keys) * attemptMs);
    const earlier = this.#byId.get(id);
    this.drop(id);
    if (this.#claimedKeys + keys.length > maxClaimedKeys) return maxPauseMs;
    const { rank, sinceMs } =
      earlier !== undefined && nowMs - earlier.sinceMs < maxAgeMs
        ? earlier
        : { rank: (this.#lastRank += 1), sinceMs: nowMs };
    const claim = { id, rank, sinceMs, keys, untilMs: nowMs + pauseMs + 2 * attemptMs + marginMs };
    this.#byId.set(id, claim);
    this.#claimedKeys += keys.length;
    for (const key of keys) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<KeyClaim>()).add(claim));
    return pauseMs;
  }

  drop(id: string): void {
    const claim = this.#byId.get(id);
    if (claim === undefined) return;
    this.#byId.delete(id);
    this.#claimedKeys -= claim.keys.length;
    for (const key of claim.keys) {
      const claims = this.#byKey.get(key);
      if (claims?.delete(claim) === true && claims.size === 0) this.#byKey.delete(key);
    }
  }

  /** Removes the claims that expired more than `maxAttemptMs` ago. Until then, a transaction whose next attempt is late keeps its rank. */
  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptAtMs < sweepEveryMs) return;
    this.#sweptAtMs = nowMs;
    for (const { id, untilMs } of this.#byId.values()) if (untilMs + maxAttemptMs < nowMs) this.drop(id);
  }
}
