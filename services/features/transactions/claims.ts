/**
 * Lets contended transactions take turns in the order of their first conflicts, so that none starves (X7, decision 0028).
 *
 * A transaction that has had a conflict claims its keys, and younger transactions may not write them while that claim is in force. A claim is in
 * force only for the transaction's next step, and only if an attempt still fits before the transaction's deadline. So no message is needed to end it.
 * Claims are in the leader's memory only. They decide who goes first, and no rule of safety depends on them.
 */
import { invariant } from "#common/errors";
import type { CommitConflict, Contender } from "#protocol/operations/commit";
import type { Clock } from "#protocol/ports";

/** The keys of an attempt. `all` includes the written ones. */
export interface ClaimedKeys {
  readonly all: readonly string[];
  readonly written: ReadonlySet<string>;
}

interface KeyClaim {
  readonly id: string;
  /** The transaction's position in the order of first conflicts. A lower rank is older, and has priority. */
  readonly rank: number;
  readonly sinceMs: number;
  readonly keys: ClaimedKeys;
  /** The duration of the transaction's longest attempt. */
  readonly attemptMs: number;
  /** How many turns the transaction has had with this rank. */
  turns: number;
  hasTurn: boolean;
  /** The claim is in force until this time. Afterwards it holds up nobody, but a transaction that is merely late still finds its rank. */
  untilMs: number;
  forgetAtMs: number;
  /** The number of claims ahead at the last request, and when that number changed. */
  ahead: number;
  movedAtMs: number;
}

/** What a transaction does next. */
export type Advice = Omit<CommitConflict, "failed">;

const runNow: Advice = { pauseMs: 0 };
/** The longest pause before a transaction's next request. */
const maxPauseMs = 250;
/** How late a transaction's next request may be before its claim ceases to be in force. */
const graceMs = 250;
/** A turn allows for an attempt that is this much longer than the longest one so far. */
const turnFactor = 1.25;
const maxTurnMs = 60_000;
/** After this many turns without a commit, a transaction goes to the end of the queue. So no client can block a key for ever. */
const maxTurns = 3;
/** How long a rank is remembered after the transaction's next request was due. */
const rankMemoryMs = 10_000;
/** With this many claims ahead, the pause is the longest one, so counting can stop. */
const maxCounted = 2 * maxPauseMs;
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

  /** Returns whether an older transaction has a claim in force on a key that this one writes. */
  mustYield(id: string, written: ReadonlySet<string>): boolean {
    if (this.#byId.size === 0) return false;
    return this.#countAhead(this.#byId.get(id)?.rank ?? Infinity, { all: [...written], written }, 1) > 0;
  }

  /** Claims the keys of an attempt that was refused. @param deadlineMs the end of the transaction's timeout. */
  claim({ id, attemptMs, step }: Contender, keys: ClaimedKeys, deadlineMs: number): Advice {
    const nowMs = this.#clock.now();
    this.#sweep(nowMs);
    const earlier = this.#byId.get(id);
    this.drop(id);
    if (this.#claimedKeys + keys.all.length > maxClaimedKeys) return { pauseMs: maxPauseMs };
    const { rank, sinceMs, turns } =
      earlier !== undefined && earlier.turns < maxTurns
        ? earlier
        : { rank: (this.#lastRank += 1), sinceMs: nowMs, turns: 0 };
    const claim: KeyClaim = {
      id,
      keys,
      rank,
      sinceMs,
      turns,
      attemptMs: Math.max(1, attemptMs, earlier?.attemptMs ?? 0),
      hasTurn: false,
      untilMs: nowMs,
      forgetAtMs: nowMs,
      ahead: 0,
      movedAtMs: nowMs,
    };
    this.#byId.set(id, claim);
    this.#claimedKeys += keys.all.length;
    for (const key of keys.all) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<KeyClaim>()).add(claim));
    return this.#advise(claim, deadlineMs, step !== undefined);
  }

  /** Answers a waiting transaction that asks for its turn. One without a claim, as after an election, runs at once and then claims anew. */
  ask(id: string, deadlineMs: number): Advice {
    const claim = this.#byId.get(id);
    return claim === undefined || claim.hasTurn ? runNow : this.#advise(claim, deadlineMs, true);
  }

  drop(id: string): void {
    const claim = this.#byId.get(id);
    if (claim === undefined) return;
    this.#byId.delete(id);
    this.#claimedKeys -= claim.keys.all.length;
    for (const key of claim.keys.all) {
      const claims = this.#byKey.get(key);
      if (claims?.delete(claim) === true && claims.size === 0) this.#byKey.delete(key);
    }
    invariant(this.#byId.size > 0 || this.#claimedKeys + this.#byKey.size === 0, "no key is claimed without a claim");
  }

  /**
   * Gives the transaction its turn or a pause, and keeps its claim in force until its next request is due.
   * @param canWait whether the client can ask for its turn. If not, its next request is the commit of another attempt.
   */
  #advise(claim: KeyClaim, deadlineMs: number, canWait: boolean): Advice {
    const nowMs = this.#clock.now();
    const ahead = this.#countAhead(claim.rank, claim.keys, maxCounted);
    const placeMs = (nowMs - claim.movedAtMs) / Math.max(1, claim.ahead - ahead);
    if (ahead !== claim.ahead) {
      claim.ahead = ahead;
      claim.movedAtMs = nowMs;
    }
    // The pause is a third of the expected wait, by the time that the queue has lately taken for one place. The next transaction in the queue asks
    // more often, because the keys are idle until it learns of its turn.
    const pauseMs =
      ahead === 0 ? 0 : Math.min(maxPauseMs, Math.floor(ahead / 2 + placeMs * ((ahead - 1) / 3 + 1 / 20)));
    const isQueued = canWait && ahead > 0;
    const turnMs = Math.min(maxTurnMs, turnFactor * claim.attemptMs + graceMs);
    const dueMs = nowMs + pauseMs + (isQueued ? graceMs : turnMs);
    // A turn that the deadline cuts short is lost to all. In a queue that is too long, the oldest transaction always has barely enough time. So one
    // that has waited needs time for a whole turn, and only one that has just come may do with the time for an attempt.
    const lastStartMs = deadlineMs - Math.min(turnMs, claim.attemptMs + nowMs - claim.sinceMs);
    claim.untilMs = nowMs > lastStartMs ? nowMs : Math.min(dueMs, isQueued ? lastStartMs : deadlineMs);
    invariant(claim.untilMs <= Math.max(nowMs, dueMs), "X7: a claim is in force only until its next request is due");
    claim.forgetAtMs = Math.min(deadlineMs, dueMs + rankMemoryMs);
    claim.hasTurn = ahead === 0;
    if (claim.hasTurn) claim.turns += 1;
    return isQueued ? { pauseMs, isQueued } : { pauseMs };
  }

  /** Counts the older claims in force on the most contended key, up to `limit`. Two transactions that only read a key do not contend for it. */
  #countAhead(rank: number, { all, written }: ClaimedKeys, limit: number): number {
    const nowMs = this.#clock.now();
    let max = 0;
    for (const key of all) {
      let count = 0;
      for (const other of this.#byKey.get(key) ?? []) {
        if (other.rank >= rank || other.untilMs <= nowMs) continue;
        if ((written.has(key) || other.keys.written.has(key)) && (count += 1) === limit) return limit;
      }
      max = Math.max(max, count);
    }
    return max;
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptAtMs < sweepEveryMs) return;
    this.#sweptAtMs = nowMs;
    for (const { id, forgetAtMs } of this.#byId.values()) if (forgetAtMs < nowMs) this.drop(id);
  }
}
