/**
 * Who watches which keys. A leader tells watchers of a change once a quorum has it, in the order of the writes of each key.
 *
 * A change can be lost on its way. Watchers count what they hear, and compare with the count in the answer to each renewal. If they differ, they
 * ask the history. If that does not have the changes, they compare all keys.
 */
import { type Change, endOfEpoch, type KeyChange, readWatchRequest, type WatchAnswer } from "#machines/protocol/watch";
import { firstUserKey, isData, toJsonBytes } from "#machines/protocol/lock";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { type Answer, unavailable } from "./answers.ts";
import { History } from "./history.ts";
import type { Operation } from "./operation.ts";
import { Shares } from "./shares.ts";
import { compareKeys } from "./sorted-keys.ts";

/** In the place of a value: it was deleted since its time was over. */
const expired = Uint8Array.of(1);

export interface WatchPorts {
  readonly clock: Clock;
  readonly epoch: number;
  /** The value as clients see it. */
  shown(object: StoredObject): Uint8Array | null;
  /** Answers with the authority of a read. */
  answer(operation: Operation, answer: Answer): void;
  /** Finds out what became of a write in doubt. */
  settle(key: string): void;
}

interface Watcher {
  readonly user: string;
  prefix: string;
  start: string;
  end: string;
  values: boolean;
  tell: (change: Omit<Change, "ensemble">) => void;
  /** Changes that it was told of. */
  count: number;
  untilMs: number;
}

/** Watchers that were not renewed for so long are gone. */
const keptMs = 10_000;
/** Of one user. */
const mostWatchers = 10_000;
/** The history goes on for so long after the last watcher was heard: it may come back with a cursor. */
const historyMs = 600_000;
/** A new leader keeps so many changes, for so long, for the watchers of the leader before. */
const firstChanges = 1000;
const firstMs = 5000;

export class Watches {
  readonly #ports: WatchPorts;
  readonly #watchers = new Map<string, Watcher>();
  readonly #shares = new Shares(mostWatchers);
  #timer: TimerHandle | null = null;
  /** No watcher was told a higher one. */
  #highestCount = 0;
  /** Null while nobody needs it. */
  #history: History | null = new History(0);
  #historyUntilMs: number;
  /** With the time, since another cluster can have the same epoch. */
  readonly #historyName: string;
  #position = 0;

  constructor(ports: WatchPorts) {
    this.#ports = ports;
    this.#historyUntilMs = ports.clock.now() + firstMs;
    this.#historyName = `${ports.epoch.toString(36)}-${Math.floor(ports.clock.wall()).toString(36)}`;
  }

  /** @param isComplete no write is in doubt, so watchers can go on with the next leader's history. */
  close(isComplete: boolean): void {
    const last = { key: endOfEpoch, version: "", isDeleted: true, value: null, position: this.#position + 1 };
    if (isComplete) for (const [id, watcher] of this.#watchers) this.#tell(id, watcher, last);
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#watchers.clear();
    this.#history = null;
  }

  watch(operation: Operation): void {
    const { request, user = "" } = operation;
    const { key, value } = request;
    const wanted = readWatchRequest(value);
    if (wanted === null || operation.tellChange === undefined)
      return operation.answer({
        code: "INVALID_ARGUMENT",
        value: null,
        version: "",
        message: "the watch is malformed",
      });
    const { id, start, end, values, isOver, since } = wanted;
    if (isOver) this.#drop(id);
    let watcher = this.#watchers.get(id);
    if (watcher === undefined && !isOver) {
      if (!this.#shares.take(user)) return operation.answer(unavailable("there are too many watchers"));
      // Who was forgotten meanwhile sees by the higher count that it has missed something.
      this.#highestCount += 1;
      const { tellChange: tell } = operation;
      watcher = { user, prefix: key, start, end, values, tell, count: this.#highestCount, untilMs: 0 };
      this.#watchers.set(id, watcher);
    }
    // The selection too: this request is the one whose rights were checked.
    if (watcher !== undefined)
      Object.assign(watcher, {
        ...{ prefix: key, start, end, values, tell: operation.tellChange },
        untilMs: this.#ports.clock.now() + keptMs,
      });
    const missed = isOver ? null : this.#missed(since, { prefix: key, start, end, values });
    const told: WatchAnswer = {
      count: watcher?.count ?? 0,
      history: this.#historyName,
      position: this.#position,
      ...missed,
    };
    return this.#ports.answer(operation, { code: "ok", value: toJsonBytes(told), version: "", message: "" });
  }

  /** Somebody watches, so the history goes on. */
  #missed(since: number | undefined, selection: Selection): ReturnType<History["after"]> {
    this.#history ??= new History(this.#position);
    this.#historyUntilMs = this.#ports.clock.now() + historyMs;
    this.#forgetLater();
    return since === undefined ? null : this.#history.after(since, (change) => shownTo(selection, change));
  }

  /** A quorum has this object. */
  settled(object: StoredObject, isExpired: boolean): void {
    const { key, version } = object;
    if (!isData(key)) return;
    this.#position += 1;
    if (this.#highestCount === 0 && this.#position > firstChanges) this.#history = null;
    if (this.#history === null) return;
    const isDeleted = object.value === null;
    const value = isDeleted ? (isExpired ? expired : null) : this.#ports.shown(object);
    const change = { key, version, isDeleted, value, position: this.#position };
    this.#history.add(change);
    this.#forgetLater();
    for (const [id, watcher] of this.#watchers) this.#tell(id, watcher, shownTo(watcher, change));
  }

  #tell(id: string, watcher: Watcher, change: KeyChange | null): void {
    if (change === null) return;
    watcher.count += 1;
    this.#highestCount = Math.max(this.#highestCount, watcher.count);
    watcher.tell({ type: "change", id, epoch: this.#ports.epoch, count: watcher.count, ...change });
  }

  doubted(key: string): void {
    if (this.#watchers.size > 0 && isData(key)) this.#ports.clock.defer(() => this.#ports.settle(key));
  }

  #drop(id: string): void {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) this.#shares.give(watcher.user);
    this.#watchers.delete(id);
  }

  #forget(): void {
    const now = this.#ports.clock.now();
    for (const [id, { untilMs }] of this.#watchers) if (untilMs < now) this.#drop(id);
    this.#timer = null;
    if (this.#historyUntilMs < now) this.#history = null;
    else this.#forgetLater();
  }

  #forgetLater(): void {
    this.#timer ??= this.#ports.clock.setTimer(() => this.#forget(), keptMs);
  }
}

type Selection = Pick<Watcher, "prefix" | "start" | "end" | "values">;

function shownTo(selection: Selection, change: KeyChange): KeyChange | null {
  if (!isWatched(selection, change.key)) return null;
  return selection.values || change.isDeleted ? change : { ...change, value: null };
}

function isWatched({ prefix, start, end }: Selection, key: string): boolean {
  return (
    key.startsWith(prefix) && compareKeys(key, start || firstUserKey) >= 0 && (end === "" || compareKeys(key, end) < 0)
  );
}
