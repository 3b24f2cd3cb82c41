/**
 * Finds the wake keys of one lane in one shard when they fall due. It watches a window of keys: a part of the backlog,
 * or else those that are due soon. So sleeping actors cost it nothing (A10).
 */
import { pause } from "#common/waits";
import type { TimerHandle } from "#protocol/ports";
import { workerTimeoutMs } from "../storage/call.ts";
import { claimedBy, claimOf, inboxSeq, type LaneName, latestTime, readWake } from "../storage/keys.ts";
import type { Records, Shard } from "../storage/records.ts";

/** A window lasts at most this long, and has the timers that fall due meanwhile. */
const horizonMs = 30_000;
/** A window with this many keys takes no further ones that are more than `soonMs` ahead. */
export const minWindow = 500;
const soonMs = 1000;
/** The ordinary wake key of an event has this long to do the work of its inbox key. */
const inboxDelayMs = 500;
const passPauseMs = 100;
export const errorPauseMs = 500;

export interface FeedOptions {
  readonly records: Records;
  readonly shard: Shard;
  readonly name: LaneName;
  /** The largest number of keys that a window begins with. */
  readonly size: number;
  readonly onReady: (feed: Feed, key: string) => void;
  readonly onError: (error: unknown) => void;
}

interface Window {
  readonly start: string;
  readonly end: string;
  /** The time at which it ends. A part of a backlog also ends when all of its keys were taken. */
  readonly until: number;
  readonly isBacklog: boolean;
  readonly hasMore: boolean;
}

export class Feed {
  readonly shard: Shard;
  readonly #options: FeedOptions;
  readonly #records: Records;
  /** The wake keys and claims of the window, each with the time from which it is due. */
  readonly #known = new Map<string, number>();
  readonly #timers = new Map<string, TimerHandle>();
  readonly #ready = new Set<string>();
  #isSynced = false;
  #isBacklog = false;
  #hasFailed = false;
  #close: (() => void) | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
    this.#records = options.records;
    this.shard = options.shard;
  }

  async follow(signal: AbortSignal): Promise<void> {
    const { keys, clock } = this.#records;
    while (!signal.aborted) {
      try {
        // A pass has a fixed end, so that it comes back to the keys that it has had to leave out.
        const beganAt = Math.floor(clock.wall());
        let window: Window | undefined;
        this.#hasFailed = false;
        do {
          window = await this.#nextWindow(window?.end ?? keys.startOf(this.#options.name), beganAt, signal);
          await this.#watch(window, signal);
        } while (window.hasMore && !this.#hasFailed);
        if (window.isBacklog || this.#hasFailed) await pause(clock, passPauseMs, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#options.onError(error);
        await pause(clock, errorPauseMs, signal);
      }
    }
  }

  /** Offers no key until the shard answers again, so that its jobs do not fill the slots of the other shards. */
  restart(): void {
    this.#hasFailed = true;
    this.#forgetAll();
    this.#close?.();
  }

  isReady(key: string): boolean {
    return this.#ready.has(key);
  }

  /** Returns whether the key is still ready, and withdraws it. */
  take(key: string): boolean {
    const wasReady = this.#ready.delete(key);
    this.#closeIfDrained();
    return wasReady;
  }

  /** Makes a key ready, sets its timer, or withdraws both, according to what is known of it. */
  consider(key: string, pauseMs = 0): void {
    if (!this.#isSynced) return;
    const { clock } = this.#records;
    const timer = this.#timers.get(key);
    const due = this.#known.get(key);
    if (timer !== undefined) clock.clearTimer(timer);
    this.#timers.delete(key);
    if (due === undefined || this.#known.has(claimOf(key)) || claimedBy(key) !== undefined)
      return void this.#ready.delete(key);
    const waitMs = Math.min(horizonMs, Math.max(pauseMs, due - clock.wall()));
    if (waitMs > 0)
      this.#timers.set(
        key,
        clock.setTimer(() => this.consider(key), waitMs),
      );
    else if (!this.#ready.has(key)) {
      this.#ready.add(key);
      this.#options.onReady(this, key);
    }
  }

  async #nextWindow(start: string, beganAt: number, signal: AbortSignal): Promise<Window> {
    const { keys, clock } = this.#records;
    const { name, size } = this.#options;
    const now = Math.floor(clock.wall());
    const until = now + horizonMs;
    // An effect that a fast clock has stored is far ahead, but due at once.
    const end = keys.dueAt(name, name === "steps" ? until : latestTime);
    const isBacklog = start !== keys.startOf(name);
    let count = 0;
    for await (const { key, value } of this.shard.list({ start, end }, { signal, timeoutMs: workerTimeoutMs })) {
      count += 1;
      if (count < minWindow || claimedBy(key) !== undefined) continue;
      const { due } = readWake(key);
      if (count > size && (due <= beganAt || (value === true && due > now + soonMs)))
        return { start, end: key, until, isBacklog: true, hasMore: true };
      if (count > size || (value !== true && due > now + soonMs))
        return {
          start,
          end: key,
          until: due > now ? Math.min(due, until) : until,
          isBacklog: isBacklog || due <= now,
          hasMore: false,
        };
    }
    return { start, end, until, isBacklog, hasMore: false };
  }

  async #watch({ start, end, until, isBacklog }: Window, signal: AbortSignal): Promise<void> {
    const { clock } = this.#records;
    const watch = this.shard.watch({ start, end }, { signal });
    this.#close = () => void watch.close();
    this.#isBacklog = isBacklog;
    let timer: TimerHandle | undefined;
    try {
      for await (const event of watch) {
        if (signal.aborted || this.#known.size > 3 * this.#options.size) return;
        if (event.type === "reset") this.#forgetAll();
        else if (event.type === "synced") {
          // Until now, the claim of a key could be the next event.
          this.#isSynced = true;
          for (const key of this.#known.keys()) this.consider(key);
          timer ??= clock.setTimer(this.#close, Math.min(horizonMs, Math.max(1, until - clock.wall())));
        } else {
          const key = event.type === "put" ? event.entry.key : event.key;
          if (event.type === "put") this.#known.set(key, this.#dueOf(key, event.entry.value));
          else this.#known.delete(key);
          this.consider(claimedBy(key) ?? key);
        }
        this.#closeIfDrained();
      }
    } finally {
      if (timer !== undefined) clock.clearTimer(timer);
      this.#forgetAll();
    }
  }

  #dueOf(key: string, value: unknown): number {
    if (value !== null) return 0;
    const { due, seq } = readWake(key);
    const isInbox = this.#options.name === "steps" && seq === inboxSeq;
    return isInbox && !this.#isBacklog ? this.#records.clock.wall() + inboxDelayMs : due;
  }

  #closeIfDrained(): void {
    if (this.#isBacklog && this.#isSynced && this.#ready.size === 0) this.#close?.();
  }

  #forgetAll(): void {
    for (const timer of this.#timers.values()) this.#records.clock.clearTimer(timer);
    this.#timers.clear();
    this.#known.clear();
    this.#ready.clear();
    this.#isSynced = false;
  }
}
