/**
 * Lets only a few peers of a node stand for election at a time. Hundreds of elections at once make each other miss their timeouts, and begin again
 * for ever. A peer that waits here sends nothing, and still votes for others. See docs/decisions/0018.
 */
import type { Clock, Random, TimerHandle } from "#machines/protocol/ports";

/** Elections, or handovers, that one node runs at a time. */
export const maxElections = 8;
/** Peers without a leader probe so seldom that one probe comes in this time. */
const probeEveryMs = 4;
/** A new leader may have much to read. Others do not wait for that. */
const longestTurnMs = 2000;

/** If elections take longer, the nodes have too much to do, and fewer run at a time. */
const slowMs = 300;
const fewestElections = 4;

export interface Candidate {
  /** A client waits for this ensemble. */
  isUrgent(): boolean;
}

export class ElectionQueue {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #probing = new Set<Candidate>();
  readonly #waiting = new Map<Candidate, () => void>();
  /** With the timer that ends each one's turn. */
  readonly #running = new Map<Candidate, { readonly sinceMs: number; readonly timer: TimerHandle }>();
  #limit = maxElections;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Calls `begin` when it is the candidate's turn, unless it leaves the state `election` before. */
  add(candidate: Candidate, begin: () => void): void {
    this.#waiting.set(candidate, begin);
    this.#next();
  }

  /** A peer's state has changed. Its election ends when it serves, or gives up. */
  moved(candidate: Candidate, state: string, isServing: boolean): void {
    if (state !== "election") this.#waiting.delete(candidate);
    if (state === "probe" || state === "exchange") this.#probing.add(candidate);
    else this.#probing.delete(candidate);
    const isRunning = state === "prepare" || state === "prelead" || (state === "leading" && !isServing);
    if (!isRunning) return this.#end(candidate);
    if (this.#running.has(candidate)) return;
    const timer = this.#clock.setTimer(() => this.#end(candidate), longestTurnMs);
    this.#running.set(candidate, { sinceMs: this.#clock.now(), timer });
  }

  #end(candidate: Candidate): void {
    const turn = this.#running.get(candidate);
    if (turn === undefined) return;
    this.#clock.clearTimer(turn.timer);
    const change = this.#clock.now() - turn.sinceMs > slowMs ? -1 : 0.25;
    this.#limit = Math.min(maxElections, Math.max(fewestElections, this.#limit + change));
    this.#running.delete(candidate);
    // Not within the step of another peer.
    if (this.#waiting.size > 0) this.#clock.defer(() => this.#next());
  }

  /** The pause before the next probe: `usualMs`, or longer while many peers probe. */
  probeDelayMs(usualMs: number): number {
    const neededMs = this.#probing.size * probeEveryMs;
    return neededMs <= usualMs ? usualMs : usualMs + this.#random.below(neededMs);
  }

  /** Many elections wait. Leaders then skip every second commit, which their followers allow. */
  get isCrowded(): boolean {
    return this.#waiting.size > maxElections;
  }

  #next(): void {
    while (this.#running.size < this.#limit && this.#waiting.size > 0) {
      const all = [...this.#waiting.keys()];
      const urgent = all.filter((one) => one.isUrgent());
      const first = urgent.length > 0 ? urgent : all;
      // At random, or else all nodes would choose the same ensembles.
      const chosen = first[first.length === 1 ? 0 : this.#random.below(first.length)] as Candidate;
      const begin = this.#waiting.get(chosen);
      this.#waiting.delete(chosen);
      begin?.();
    }
  }
}
