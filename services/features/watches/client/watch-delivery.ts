/**
 * Queues the changes of a watch for its reader, which is the application code that iterates over it. The delivery knows
 * which versions the reader will have, and the position in the leader's history that they add up to.
 */
import { compareBallots, zeroBallot } from "#protocol/consensus/ballot";
import type { EnsembleName } from "#protocol/identifiers";
import {
  ballotOf,
  burstKey,
  type Change,
  compareVersions,
  frontierKey,
  type KeyChange,
  type Progress,
} from "#protocol/operations/watch";
import type { WatchEvent, WatchOptions } from "../../../types/public-types.ts";
import type { Range } from "../../lists/client/selector.ts";
import { type HistoryPlace, WatchCursors } from "./cursors.ts";
import type { Renewal } from "./open-watches.ts";
import { type ClientWatchPorts, type Subscriber, Subscription } from "./subscription.ts";
import { eventOf, type QueuedEvent, WatchQueue } from "./watch-queue.ts";
import { KnownVersions } from "./watch-versions.ts";

/** The maximum number of events that are queued for the reader. Further changes are dropped, and fetched again later. */
export const maxQueued = 10_000;

export interface WatchSettings {
  readonly ensemble: EnsembleName;
  readonly range: Range;
  readonly from: NonNullable<WatchOptions["from"]>;
  readonly values: boolean;
  readonly keepsEveryChange: boolean;
}

export class WatchDelivery implements Subscriber {
  readonly settings: WatchSettings;
  readonly subscription: Subscription;
  /** The versions that the reader will know once it has read the queue. */
  readonly known: KnownVersions;
  readonly #queue: WatchQueue;
  readonly #cursors: WatchCursors;
  /** Receives the events for the watch's chart. */
  readonly #report: (type: "gap" | "due" | "close") => void;
  /** The cursor of the reader. */
  cursor: string;
  /** Called once, when the reader may have something to take. */
  wake: (() => void) | null = null;
  isMirror = false;
  #isOver = false;
  #error: Error | null = null;
  /** Whether the event `synced` is queued or delivered. If so, the reader will know all entries once it has read the queue. */
  isSynced = false;
  /** True for `from: "now"` until `synced`: existing entries are recorded, but not delivered. */
  skipsInitialEntries: boolean;
  /** The history position up to which all changes were queued. Null if it is unknown, as during a comparison. */
  place: HistoryPlace | null;
  /**
   * A comparison may have delivered changes up to this history position. Cursors get no earlier position, because a
   * watch that resumed there would deliver older values after newer ones.
   */
  comparedUpTo = 0;
  /**
   * The ballots up to which the watch has all changes. After a change of leader, the watch asks the new leader for the
   * changes after them. Null if they are unknown.
   */
  progress: Progress | null = null;
  /** The ballot of the newest change that was applied. */
  newest = zeroBallot;
  /**
   * Whether the watch may have missed a write of an earlier epoch. A write with an unknown outcome can take effect
   * under a later leader. No history contains such a write, so only a comparison finds it.
   */
  mayLackOldWrites = false;
  /**
   * Until the change with this count, the events so far may include only some of a commit's writes. After a catch-up,
   * that lasts until the pushed changes have reached what the watch has read.
   */
  wholeAtCount = 0;

  /** @throws QuorateError INVALID_ARGUMENT if the cursor is damaged. */
  constructor(settings: WatchSettings, ports: ClientWatchPorts, report: (type: "gap" | "due" | "close") => void) {
    const { ensemble, range, from, values, keepsEveryChange } = settings;
    const isResumed = typeof from === "object";
    this.settings = settings;
    this.#report = report;
    this.#queue = new WatchQueue(keepsEveryChange);
    this.#cursors = new WatchCursors(ensemble, range);
    this.place = isResumed ? this.#cursors.placeOf(from.cursor) : null;
    this.known = new KnownVersions(isResumed);
    this.skipsInitialEntries = from === "now";
    this.cursor = this.#nextCursor();
    const shared = { values, latest: !keepsEveryChange };
    this.subscription = new Subscription(ports, { ensemble, range, maxHeld: maxQueued, shared }, this);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get queued(): number {
    return this.#queue.size;
  }

  get isReaderBehind(): boolean {
    return this.#queue.size > maxQueued / 10;
  }

  /** Whether the events so far add up to a state that the ensemble has had. */
  get isConsistent(): boolean {
    return this.subscription.isLive && this.subscription.passed.count >= this.wholeAtCount;
  }

  /** Returns the reader's next event. @throws the error that has ended the watch, once the queue is empty. */
  take<T>(): WatchEvent<T> | "closed" | undefined {
    const first = this.#queue.shift();
    if (first === undefined) {
      if (this.#error !== null) throw this.#error;
      return this.#isOver ? "closed" : undefined;
    }
    // The last queued event gets the watch's current position, which may be ahead of the event's own because keys
    // outside the selection have changed.
    const cursor = this.#queue.size === 0 ? this.#nextCursor() : this.#cursors.at(first.place);
    try {
      const event = eventOf<T>(this.settings.ensemble, first, cursor);
      this.cursor = cursor;
      return event;
    } catch (error) {
      // A value that cannot be decoded ends the watch.
      this.#queue.clear();
      this.fail(error as Error);
      throw error;
    }
  }

  receive(change: Change, isReplaced: boolean): void {
    const { key, count } = change;
    if (key === burstKey) this.wholeAtCount = Math.max(this.wholeAtCount, count + Number(change.version));
    // Wake the reader at the last of the changes that `burstKey` announced, so that a mirror finds the state consistent
    // even if this change adds no event.
    if (count === this.wholeAtCount) this.notify();
    // Skip this change if its key already has a queued event, and a newer change of the key follows in this turn.
    if (isReplaced && this.#queue.size < maxQueued / 2 && this.#queue.replaces(key)) return;
    this.apply(change);
  }

  gap(): void {
    this.subscription.markGap();
    this.#report("gap");
  }

  fail(error: Error): void {
    this.#error ??= error;
    this.end();
  }

  /** Queues no further events. The reader can still take the queued ones. */
  end(): void {
    this.#isOver = true;
    this.subscription.detach();
    this.#report("close");
    this.notify();
  }

  /**
   * Queues a change for the reader, unless the reader already knows it.
   * @param change has position 0 if it does not come from this leader's history.
   * @returns false if the queue is full or the watch has ended.
   */
  apply(change: KeyChange): boolean {
    const { key, version, value, isDeleted, position } = change;
    if (this.#isOver) return false;
    const ballot = ballotOf(version);
    if (key === burstKey) return true;
    if (key === frontierKey) {
      if (this.progress?.epoch === ballot.epoch) this.progress = { ...this.progress, frontier: ballot.seq };
      if (value !== null) this.#report("due");
      return true;
    }
    if (position > 0 && position <= (this.place?.position ?? 0)) return true;
    // The queue is full because the reader is too slow. Drop the change: a catch-up fetches it again when the queue has room.
    if (this.#queue.size >= maxQueued && !this.#queue.replaces(key)) {
      this.gap();
      return false;
    }
    const isOld = this.#isKnown(key, version, isDeleted);
    this.advanceTo(position);
    if (compareBallots(ballot, this.newest) > 0) this.newest = ballot;
    if (isOld) return true;
    this.known.set(key, isDeleted ? null : version);
    this.#enqueue(change);
    return true;
  }

  advanceTo(position: number): void {
    if (this.place !== null && position > this.place.position) this.place = { history: this.place.history, position };
  }

  /** Adopts the progress that the leader reports, if all changes up to this renewal were queued. */
  confirm({ history, position, progress }: Renewal): void {
    const { place } = this;
    if (place === null || place.history !== history || place.position < position || position < this.comparedUpTo)
      return;
    this.known.caughtUp();
    this.progress = progress;
  }

  /** Queues the changes that were held back, and the first `synced`. Later changes are queued as they arrive. */
  goLive(): void {
    this.subscription.pass();
    this.notify();
    if (!this.subscription.isLive || this.isSynced) return;
    this.isSynced = true;
    this.skipsInitialEntries = false;
    this.#enqueue("synced");
  }

  reset(): void {
    this.known.clear();
    this.#queue.clear();
    this.isSynced = false;
    this.#enqueue("reset");
  }

  /** Moves the cursor of a reader that has taken all events to the watch's current position. */
  advanceCursor(): void {
    if (this.#queue.size === 0 && !this.#isOver) this.cursor = this.#nextCursor();
  }

  notify(): void {
    this.wake?.();
    this.wake = null;
  }

  /**
   * Whether the reader already knows this change, as when a new leader has only rewritten the entry.
   * @param version empty for a key that a comparison has not found.
   */
  #isKnown(key: string, version: string, isDeleted: boolean): boolean {
    const known = this.known.byKey.get(key);
    if (known !== undefined) return version !== "" && compareVersions(version, known) <= 0;
    // A reader that has resumed at a cursor of this epoch has seen all entries of earlier epochs.
    return this.known.isComplete ? isDeleted : ballotOf(version).epoch < this.subscription.passed.epoch;
  }

  #enqueue(what: QueuedEvent["what"]): void {
    this.#queue.add(what, this.#exactPlace());
    this.notify();
  }

  #nextCursor(): string {
    return this.#cursors.at(this.#exactPlace());
  }

  #exactPlace(): HistoryPlace | null {
    return !this.mayLackOldWrites && (this.place?.position ?? 0) >= this.comparedUpTo ? this.place : null;
  }
}
