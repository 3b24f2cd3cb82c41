/**
 * Sends changes to watchers. Watchers of the same keys share one list of unsent changes, so a write costs the same for one and for a thousand.
 *
 * | Unsent changes | What happens |
 * |---|---|
 * | few | The watchers take turns at a limited pace. Meanwhile a change can replace an older one of its key. |
 * | more than a frame's worth | They are sent at full speed, a part in each turn. |
 * | megabytes | Writers wait for their answers. |
 */
import { compareKeys } from "#machines/protocol/key-order";
import { firstPlainKey } from "#machines/protocol/stored-key";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { type Change, frontierKey, type KeyChange } from "#machines/protocol/watch";
import { Pacer } from "../../runtime/pacer.ts";

/** Which changes a watcher gets. Empty texts are no bounds. */
export interface WatchFilter {
  readonly prefix: string;
  readonly start: string;
  readonly end: string;
  readonly values: boolean;
  /** The newest change of a key is enough. */
  readonly latest: boolean;
}

export interface Receiver {
  readonly id: string;
  send: (change: Omit<Change, "ensemble">) => void;
  /** Of the last change that it was sent. */
  count: number;
  lingerMs: number;
}

/** The receivers of one filter, and the changes that some of them lack. */
interface Feed {
  readonly name: string;
  readonly filter: WatchFilter;
  /** Those that lack nothing. */
  readonly idle: Set<Receiver>;
  /** The others, with the number of their first unsent change. The one that lacks most comes first. */
  readonly due: Map<Receiver, number>;
  /** In their order. By key if a later change can replace it, otherwise by number. */
  unsent: Map<string | number, Unsent>;
  bytes: number;
}

interface Unsent {
  readonly number: number;
  readonly change: KeyChange;
  readonly bytes: number;
  receivers: number;
}

/** Frames in a millisecond. After a quiet time, a change reaches 2,000 watchers in about 130 ms. */
const pace = { perMs: 1, maxBurst: 32, maxTokens: 2000 };
/** A message and a frame are as much work as so many bytes of a value. */
const messageBytes = 250;
const frameBytes = 4096;
const turnBytes = 128 * 1024;
/** Of one feed. Above this, it does not wait for the pace. */
const fullBytes = 16 * 1024;
/** Of one feed. Above this, its changes are dropped. Its receivers notice that by their counts. */
const maxUnsentBytes = 16 * 2 ** 20;
/** Of all receivers. Above this, writers wait. */
const behindBytes = 8 * 2 ** 20;

export class FanOut {
  readonly #clock: Clock;
  readonly #epoch: number;
  readonly #pacer: Pacer<Receiver>;
  readonly #feeds = new Map<string, Feed>();
  readonly #feedOf = new Map<Receiver, Feed>();
  readonly #full = new Set<Feed>();
  readonly #lingering = new Map<Receiver, TimerHandle>();
  /** They go to the pacer at the end of this turn. */
  readonly #woken: Receiver[] = [];
  readonly #answers: (() => void)[] = [];
  #number = 0;
  #bytes = 0;
  #isScheduled = false;
  /** No receiver has a higher count. */
  #highestCount = 0;

  constructor(clock: Clock, epoch: number) {
    this.#clock = clock;
    this.#epoch = epoch;
    this.#pacer = new Pacer(clock, pace, (receiver) => this.send(receiver));
  }

  get isBehind(): boolean {
    return this.#bytes > behindBytes && this.#full.size > 0;
  }

  /** For a new receiver. If it was forgotten meanwhile, it sees by the higher count that it has missed something. */
  nextCount(): number {
    this.#highestCount += 1;
    return this.#highestCount;
  }

  /** From now on it gets these changes, and no others. */
  subscribe(receiver: Receiver, filter: WatchFilter): void {
    const name = JSON.stringify(filter);
    if (this.#feedOf.get(receiver)?.name === name) return;
    this.unsubscribe(receiver);
    const feed = this.#feeds.get(name) ?? {
      name,
      filter,
      idle: new Set(),
      due: new Map(),
      unsent: new Map(),
      bytes: 0,
    };
    feed.idle.add(receiver);
    this.#feeds.set(name, feed);
    this.#feedOf.set(receiver, feed);
  }

  /** It gets its unsent changes first. */
  unsubscribe(receiver: Receiver): void {
    const feed = this.#feedOf.get(receiver);
    if (feed === undefined) return;
    this.send(receiver);
    this.#feedOf.delete(receiver);
    feed.idle.delete(receiver);
    if (feed.idle.size + feed.due.size === 0) this.#feeds.delete(feed.name);
  }

  add(change: KeyChange): void {
    this.#number += 1;
    for (const feed of this.#feeds.values()) {
      const shown = change.key === frontierKey ? change : shownTo(feed.filter, change);
      if (shown !== null) this.#append(feed, shown);
    }
  }

  /** Calls `then` when the leader is not behind any more. */
  whenSent(then: () => void): void {
    this.#answers.push(then);
    this.#schedule();
  }

  /** Sends its changes now. @param isDropped counts them instead. */
  send(receiver: Receiver, isDropped = false): void {
    const feed = this.#feedOf.get(receiver);
    const first = feed?.due.get(receiver);
    if (feed === undefined || first === undefined) return;
    feed.due.delete(receiver);
    feed.idle.add(receiver);
    this.#pacer.delete(receiver);
    if (this.#lingering.has(receiver)) this.#clock.clearTimer(this.#lingering.get(receiver));
    this.#lingering.delete(receiver);
    const [id, epoch] = [receiver.id, this.#epoch];
    for (const [name, unsent] of feed.unsent) {
      if (unsent.number < first) continue;
      const { key, version, isDeleted, value, position } = unsent.change;
      const count = (receiver.count += 1);
      if (!isDropped) receiver.send({ type: "change", id, epoch, count, key, version, isDeleted, value, position });
      this.#bytes -= unsent.bytes;
      unsent.receivers -= 1;
      if (unsent.receivers === 0) this.#remove(feed, name);
    }
    this.#highestCount = Math.max(this.#highestCount, receiver.count);
    // A Map that lives long and changes often keeps the garbage collector busy.
    if (feed.unsent.size === 0) feed.unsent = new Map();
    if (feed.bytes <= fullBytes) this.#full.delete(feed);
  }

  /** Sends everything now, and leaves no timer. */
  flush(): void {
    for (const receiver of this.#feedOf.keys()) this.send(receiver);
    this.#work();
  }

  #append(feed: Feed, change: KeyChange): void {
    if (feed.bytes > maxUnsentBytes) for (const receiver of feed.due.keys()) this.send(receiver, true);
    const number = this.#number;
    const isFrontier = change.key === frontierKey;
    const name = feed.filter.latest && !isFrontier ? change.key : number;
    for (const receiver of feed.idle) {
      feed.due.set(receiver, number);
      this.#woken.push(receiver);
    }
    if (feed.idle.size > 0) feed.idle.clear();
    // Two frontiers fill a feed. With a late one, the watcher would ask the next leader for more than it has kept.
    const bytes = messageBytes + (isFrontier ? fullBytes / 2 : change.key.length + (change.value?.length ?? 0));
    this.#remove(feed, name);
    feed.unsent.set(name, { number, change, bytes, receivers: feed.due.size });
    feed.bytes += bytes;
    this.#bytes += bytes * feed.due.size;
    if (feed.bytes > fullBytes) this.#full.add(feed);
    else this.#full.delete(feed);
    this.#schedule();
  }

  #remove(feed: Feed, name: string | number): void {
    const unsent = feed.unsent.get(name);
    if (unsent === undefined) return;
    feed.unsent.delete(name);
    feed.bytes -= unsent.bytes;
    this.#bytes -= unsent.bytes * unsent.receivers;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#work();
    });
  }

  #work(): void {
    let left = turnBytes;
    // A feed that is still full goes to the end, so the feeds take turns.
    for (const feed of this.#full) {
      if (left <= 0) break;
      left -= frameBytes + feed.bytes;
      this.send(feed.due.keys().next().value as Receiver);
      if (this.#full.delete(feed)) this.#full.add(feed);
    }
    for (const receiver of this.#woken.splice(0)) this.#wake(receiver);
    if (!this.isBehind) for (const answer of this.#answers.splice(0)) answer();
    if (this.#full.size > 0) this.#schedule();
  }

  #wake(receiver: Receiver): void {
    if (this.#feedOf.get(receiver)?.due.has(receiver) !== true || this.#lingering.has(receiver)) return;
    const enqueue = (): void => this.#pacer.add(receiver);
    if (receiver.lingerMs <= 0) enqueue();
    else this.#lingering.set(receiver, this.#clock.setTimer(enqueue, receiver.lingerMs));
  }
}

/** What a watcher sees of a change; null if it does not watch the key. */
export function shownTo({ prefix, start, end, values }: WatchFilter, change: KeyChange): KeyChange | null {
  const { key } = change;
  if (!key.startsWith(prefix) || compareKeys(key, start || firstPlainKey) < 0) return null;
  if (end !== "" && compareKeys(key, end) >= 0) return null;
  return values || change.isDeleted ? change : { ...change, value: null };
}
