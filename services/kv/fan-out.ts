/**
 * Sends changes to watchers. If they are many, it sends a part in each turn, so that the leader goes on with its other work. If it falls far behind,
 * writers wait for their answers.
 */
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { type Change, frontierKey, type KeyChange } from "#machines/protocol/watch";

export interface Receiver {
  readonly id: string;
  readonly tell: (change: Omit<Change, "ensemble">) => void;
  /** Of the last change that was added. */
  readonly count: number;
  readonly lingerMs: number;
}

interface Unsent {
  readonly changes: KeyChange[];
  bytes: number;
  lingerTimer: TimerHandle | null;
}

/** A message and a frame are as much work as so many bytes of a value. */
const messageBytes = 250;
const frameBytes = 4096;
const turnBytes = 128 * 1024;
const mostLingeringBytes = 16 * 1024;
/** Of all receivers. Above this, writers wait. */
const behindBytes = 8 * 2 ** 20;
/** Of one receiver. Above this, its changes are dropped. It notices that by their counts. */
const mostUnsentBytes = 16 * 2 ** 20;

export class FanOut {
  readonly #clock: Clock;
  readonly #epoch: number;
  readonly #unsent = new Map<Receiver, Unsent>();
  /** Receivers that are due, and answers that wait behind them. */
  readonly #queue = new Set<Receiver | (() => void)>();
  #bytes = 0;
  #isScheduled = false;

  constructor(clock: Clock, epoch: number) {
    this.#clock = clock;
    this.#epoch = epoch;
  }

  get isBehind(): boolean {
    return this.#bytes > behindBytes;
  }

  add(receiver: Receiver, change: KeyChange): void {
    if ((this.#unsent.get(receiver)?.bytes ?? 0) > mostUnsentBytes) this.#take(receiver);
    const unsent = this.#unsent.get(receiver) ?? this.#begin(receiver);
    const bytes = messageBytes + change.key.length + (change.value?.length ?? 0);
    unsent.changes.push(change);
    unsent.bytes += bytes;
    this.#bytes += bytes;
    // With a late frontier, the watcher would ask the next leader for more than it has kept.
    if (unsent.bytes > mostLingeringBytes || change.key === frontierKey) this.#enqueue(receiver);
  }

  /** Calls `then` after the changes that are due now. */
  whenSent(then: () => void): void {
    this.#enqueue(then);
  }

  /** Sends its changes now. */
  send(receiver: Receiver): void {
    const { id, tell } = receiver;
    const epoch = this.#epoch;
    const changes = this.#take(receiver);
    let count = receiver.count - changes.length;
    for (const { key, version, isDeleted, value, position } of changes) {
      count += 1;
      tell({ type: "change", id, epoch, count, key, version, isDeleted, value, position });
    }
  }

  /** Sends everything now. */
  flush(): void {
    for (const receiver of this.#unsent.keys()) this.send(receiver);
    this.#work(Infinity);
  }

  #begin(receiver: Receiver): Unsent {
    const unsent: Unsent = { changes: [], bytes: 0, lingerTimer: null };
    this.#unsent.set(receiver, unsent);
    if (receiver.lingerMs <= 0) this.#enqueue(receiver);
    else unsent.lingerTimer = this.#clock.setTimer(() => this.#enqueue(receiver), receiver.lingerMs);
    return unsent;
  }

  #take(receiver: Receiver): KeyChange[] {
    const unsent = this.#unsent.get(receiver);
    if (unsent === undefined) return [];
    if (unsent.lingerTimer !== null) this.#clock.clearTimer(unsent.lingerTimer);
    this.#unsent.delete(receiver);
    this.#bytes -= unsent.bytes;
    return unsent.changes;
  }

  #enqueue(next: Receiver | (() => void)): void {
    this.#queue.add(next);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#work(turnBytes);
    });
  }

  #work(bytes: number): void {
    let left = bytes;
    for (const next of this.#queue) {
      if (left <= 0) return this.#schedule();
      this.#queue.delete(next);
      if (typeof next === "function") next();
      else {
        left -= frameBytes + (this.#unsent.get(next)?.bytes ?? 0);
        this.send(next);
      }
    }
  }
}
