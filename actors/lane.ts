/**
 * Finds the wake keys of one lane when they fall due, and serves a bounded number of them at a time. It lists a
 * backlog page by page, and otherwise watches the keys that are due soon. So sleeping actors cost it nothing (A10).
 */
import type { TimerHandle } from "#machines/protocol/ports";
import { within, workerTimeoutMs } from "./call.ts";
import { NewerActorError } from "./errors.ts";
import { claimedBy, claimOf, type LaneName, readWake, type Wake } from "./keys.ts";
import type { Records } from "./records.ts";

const pageSize = 500;
/** A watch covers the keys that fall due within this time. */
const horizonMs = 30_000;
/** A watch with more keys gives way to lists, because it keeps each key in memory. */
const maxWatched = 5000;
const overflowPauseMs = 100;
const errorPauseMs = 500;
/** A worker draws its next key from this many of the oldest, so that workers seldom try the same one. */
const choice = 64;

export interface LaneOptions {
  readonly records: Records;
  readonly name: LaneName;
  readonly concurrency: number;
  /** Resolves with true if the key has more work that is due. */
  readonly serve: (wake: Wake) => Promise<boolean>;
  /** Gets the errors of `serve` with their key, and those of lists and watches without one. */
  readonly onError: (error: unknown, wake?: Wake) => void;
}

export class Lane {
  readonly #options: LaneOptions;
  readonly #records: Records;
  /** The wake keys and claims that the current page or watch has shown. */
  readonly #known = new Set<string>();
  readonly #timers = new Map<string, TimerHandle>();
  readonly #ready = new Set<string>();
  readonly #running = new Map<string, Promise<void>>();
  #following: AbortController | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#records = options.records;
  }

  start(): void {
    if (this.#following !== undefined) return;
    this.#following = new AbortController();
    void this.#follow(this.#following.signal);
  }

  /** Takes no further key. Resolves when the keys that are being served are done. */
  async stop(): Promise<void> {
    this.#following?.abort();
    this.#following = undefined;
    this.#forgetAll();
    await Promise.all(this.#running.values());
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        const end = await this.#listBacklog(signal);
        if (await this.#watch(end, signal)) await within(this.#records.clock, overflowPauseMs, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#options.onError(error);
        await within(this.#records.clock, errorPauseMs, signal);
      }
    }
  }

  /** Serves full pages of due keys. Returns the time until which the remaining keys are few enough for a watch. */
  async #listBacklog(signal: AbortSignal): Promise<number> {
    const { store, keys, clock } = this.#records;
    const { name } = this.#options;
    // The pass has a fixed end, so that it comes back to the keys that it has had to leave out.
    const beganAt = clock.wall();
    const horizon = beganAt + horizonMs;
    for (let start = keys.dueAt(name, 0); ;) {
      const range = { start, end: keys.dueAt(name, horizon) };
      const page = await store
        .list(range, { limit: pageSize, values: false, signal, timeoutMs: workerTimeoutMs })
        .toArray();
      signal.throwIfAborted();
      const last = page[pageSize - 1]?.key;
      const isBacklog = last !== undefined && readWake(last).due <= beganAt;
      this.#forgetAll();
      for (const { key } of page) this.#known.add(key);
      for (const { key } of page) this.#consider(key);
      this.#pump();
      if (!isBacklog) return last === undefined ? horizon : readWake(last).due;
      if (this.#draw() !== undefined) await new Promise<void>((resolve) => (this.#onEmpty = resolve));
      start = `${last}\0`;
    }
  }

  /** Follows the keys that are due before `end`, until that time. Returns whether they have become too many. */
  async #watch(end: number, signal: AbortSignal): Promise<boolean> {
    const { store, keys, clock } = this.#records;
    const { name } = this.#options;
    if (end <= clock.wall()) return false;
    const watch = store.watch({ start: keys.dueAt(name, 0), end: keys.dueAt(name, end) }, { values: false, signal });
    const timer = clock.setTimer(() => void watch.close(), end - clock.wall());
    try {
      this.#forgetAll();
      let isSynced = false;
      for await (const event of watch) {
        if (signal.aborted) break;
        if (event.type === "put") this.#add(event.entry.key);
        else if (event.type === "delete") this.#remove(event.key);
        else if (event.type === "reset") this.#forgetAll();
        if (event.type === "synced" || event.type === "reset") isSynced = event.type === "synced";
        if (this.#known.size > maxWatched) return true;
        // Before that, the claim of a key may be the next event.
        if (isSynced) this.#pump();
      }
      return false;
    } finally {
      clock.clearTimer(timer);
    }
  }

  #add(key: string): void {
    this.#known.add(key);
    this.#consider(claimedBy(key) ?? key);
  }

  #remove(key: string): void {
    this.#known.delete(key);
    this.#consider(claimedBy(key) ?? key);
  }

  /** Makes a key ready, sets its timer, or withdraws both, according to what is known of it. */
  #consider(key: string, pauseMs = 0): void {
    const { clock } = this.#records;
    const timer = this.#timers.get(key);
    if (timer !== undefined) clock.clearTimer(timer);
    this.#timers.delete(key);
    if (!this.#known.has(key) || this.#known.has(claimOf(key)) || claimedBy(key) !== undefined)
      return void this.#ready.delete(key);
    const waitMs = Math.max(pauseMs, readWake(key).due - clock.wall());
    if (!(waitMs > 0)) return void this.#ready.add(key);
    const wakeUp = (): void => {
      this.#consider(key);
      this.#pump();
    };
    this.#timers.set(key, clock.setTimer(wakeUp, waitMs));
  }

  #forgetAll(): void {
    for (const timer of this.#timers.values()) this.#records.clock.clearTimer(timer);
    this.#timers.clear();
    this.#known.clear();
    this.#ready.clear();
    this.#pump();
  }

  #pump(): void {
    while (this.#running.size < this.#options.concurrency) {
      const key = this.#draw();
      if (key === undefined) break;
      this.#ready.delete(key);
      this.#running.set(key, this.#serve(key));
    }
    // A key that is ready while it is served may belong to a long effect, which a list must not wait for.
    if (this.#onEmpty === undefined || this.#draw() !== undefined) return;
    this.#onEmpty();
    this.#onEmpty = undefined;
  }

  #draw(): string | undefined {
    const candidates: string[] = [];
    for (const key of this.#ready) if (!this.#running.has(key) && candidates.push(key) === choice) break;
    return candidates[candidates.length > 1 ? this.#records.random.below(candidates.length) : 0];
  }

  async #serve(key: string): Promise<void> {
    const wake = readWake(key);
    try {
      if (await this.#options.serve(wake)) this.#consider(key);
    } catch (error) {
      if (!(error instanceof NewerActorError)) {
        this.#options.onError(error, wake);
        this.#consider(key, errorPauseMs);
      }
    }
    this.#running.delete(key);
    this.#pump();
  }
}
