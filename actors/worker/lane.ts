/** Serves a bounded number of due wake keys at a time. Each shard has its own feed, so a lost one stops no other. */
import { pause } from "#common/waits";
import { Call, workerTimeoutMs } from "../storage/call.ts";
import { hasCode, NewerActorError } from "../errors.ts";
import { errorPauseMs, Feed, minWindow } from "./feed.ts";
import { type LaneName, readWake, type Wake } from "../storage/keys.ts";
import type { Records } from "../storage/records.ts";

/** The windows of all feeds begin with at most this many keys together. */
const maxWindow = 25_000;
/**
 * A worker draws its next key at random from this many of the oldest, for each of its slots. The keys that other workers
 * are serving are a small share of them, so workers seldom race, and need not know of each other.
 */
const choicePerSlot = 128;

/** The key is offered again after `pauseMs`, if it still exists, and holds no slot meanwhile. */
export interface Postponed {
  readonly pauseMs: number;
}

/** It is true if the key has more work that is due. */
export type Served = boolean | Postponed;

type Serve = (wake: Wake, shard: string) => Promise<Served>;

export interface LaneOptions {
  readonly records: Records;
  readonly name: LaneName;
  /** Is called when keys may be ready, and when one was served. */
  readonly onReady: (lane: Lane) => void;
  /** Gets the errors of `serve` with their key, and those of lists and watches without one. */
  readonly onError: (error: unknown, wake?: Wake) => void;
}

export class Lane {
  readonly #options: LaneOptions;
  readonly #records: Records;
  /** The keys from `#head` on were ready, oldest first. Their feeds know which still are. */
  #queue: (readonly [Feed, string])[] = [];
  #head = 0;
  readonly #running = new Map<string, Promise<void>>();
  /** The keys that became ready again while they were served. */
  readonly #again = new Map<string, Feed>();
  #following: AbortController | undefined;
  #isPumpDue = false;

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#records = options.records;
  }

  /** Returns a lane that serves its keys as they fall due, up to `concurrency` at a time. */
  static serving(options: Omit<LaneOptions, "onReady">, concurrency: number, serve: Serve): Lane {
    const onReady = (lane: Lane): void => {
      while (lane.#running.size < concurrency) if (!lane.serveNext(choicePerSlot * concurrency, serve)) return;
    };
    return new Lane({ ...options, onReady });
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
    this.#queue = [];
    this.#head = 0;
    await Promise.all(this.#running.values());
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { records, name, onError } = this.#options;
    while (!signal.aborted) {
      try {
        const shards = await records.shards(new Call(records.clock, { signal, timeoutMs: workerTimeoutMs }));
        const size = Math.max(minWindow, Math.ceil(maxWindow / shards.length));
        await Promise.all(
          shards.map((shard) =>
            new Feed({ records, shard, name, size, onReady: this.#enqueue, onError }).follow(signal),
          ),
        );
      } catch (error) {
        if (signal.aborted) return;
        onError(error);
        await pause(records.clock, errorPauseMs, signal);
      }
    }
  }

  readonly #enqueue = (feed: Feed, key: string): void => {
    // While all slots are busy, the keys that others have served would pile up.
    if (this.#queue.push([feed, key]) % maxWindow === 0) {
      const ready = this.#queue.slice(this.#head).filter(([owner, one]) => owner.isReady(one));
      this.#queue = [...new Map(ready.map((entry) => [entry[1], entry])).values()];
      this.#head = 0;
    }
    if (this.#isPumpDue) return;
    this.#isPumpDue = true;
    // The draw waits for the other keys of this turn, or all workers would begin with the same ones.
    this.#records.clock.defer(() => {
      this.#isPumpDue = false;
      this.#options.onReady(this);
    });
  };

  /** Returns the number of keys that wait to be served, up to `max`. */
  countReady(max: number): number {
    let count = 0;
    for (let index = this.#head; index < this.#queue.length && count < max; index += 1) {
      const [feed, key] = this.#queue[index] as readonly [Feed, string];
      if (feed.isReady(key)) count += 1;
      else if (index === this.#head) this.#head += 1;
    }
    return count;
  }

  /** Serves a key that it draws from the oldest `choice` ones. Returns false if none is ready. */
  serveNext(choice: number, serve: Serve): boolean {
    const queue = this.#queue;
    while (this.#following !== undefined && this.#head < queue.length) {
      const index = this.#head + this.#records.random.below(Math.min(queue.length - this.#head, choice));
      const [feed, key] = queue[index] as readonly [Feed, string];
      queue[index] = queue[this.#head] as readonly [Feed, string];
      this.#head += 1;
      if (!feed.take(key)) continue;
      if (this.#running.has(key)) this.#again.set(key, feed);
      else {
        this.#running.set(key, this.#serve(feed, key, serve));
        return true;
      }
    }
    if (this.#head === queue.length) this.#head = queue.length = 0;
    return false;
  }

  async #serve(feed: Feed, key: string, serve: Serve): Promise<void> {
    const { onError } = this.#options;
    const wake = readWake(key);
    try {
      const served = await serve(wake, feed.shard.name);
      if (served === true) feed.consider(key);
      else if (served !== false) feed.consider(key, served.pauseMs);
    } catch (error) {
      onError(error, wake);
      if (!(error instanceof NewerActorError)) {
        if (this.#records.isKeyspace && hasCode(error, "UNAVAILABLE")) feed.restart();
        else feed.consider(key, errorPauseMs);
      }
    }
    this.#running.delete(key);
    this.#again.get(key)?.consider(key);
    this.#again.delete(key);
    this.#options.onReady(this);
  }
}
