/**
 * A FIFO queue for each key. Operations on one key begin in order, and different keys run concurrently (PROTOCOL R2).
 * An operation begins when the one before it has ended, or joins its chain (chain.ts). A queue exists only while its
 * key has an operation or a chain.
 */
import { InFlight } from "../../runtime/in-flight.ts";
import type { Chain } from "./chain.ts";

export class KeyQueue<T> {
  readonly key: string;
  /** The operations behind the running one. The array is allocated only when one has to wait. */
  waiting: T[] | null = null;
  /** The index of the next operation in `waiting`. */
  head = 0;
  /** True while the current operation runs asynchronously: the `begin` callback has returned, and `done` has not been called yet. */
  running = false;
  /** True if `done` was called for the current operation before the `begin` callback returned. */
  ended = false;
  /** The operation that has begun last, apart from those that have joined its chain. */
  current: T | undefined = undefined;
  /** The key's writes that wait for a quorum. */
  chain: Chain<KeyQueue<T>> | null = null;
  /** True if `done` has to be called twice: for the current operation, and for its chain. */
  isRetained = false;

  constructor(key: string) {
    this.key = key;
  }
}

export class KeyQueues<T> {
  readonly #queues = new InFlight<string, KeyQueue<T>>();
  readonly #begin: (operation: T, queue: KeyQueue<T>) => void;
  readonly #onWait: (queue: KeyQueue<T>) => void;

  /**
   * @param begin starts an operation. It must call `done` with the same queue exactly once, synchronously or later.
   * @param onWait called when an operation has to wait for another one.
   */
  constructor(
    begin: (operation: T, queue: KeyQueue<T>) => void,
    onWait: (queue: KeyQueue<T>) => void = () => undefined,
  ) {
    this.#begin = begin;
    this.#onWait = onWait;
  }

  /** Starts the operation, or appends it to its key's queue. @returns false if `maxWaiting` operations are already waiting there. */
  add(key: string, operation: T, maxWaiting: number): boolean {
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      const fresh = new KeyQueue<T>(key);
      this.#queues.set(key, fresh);
      this.#run(fresh, operation);
      return true;
    }
    const joined = Math.max(0, (queue.chain?.waiting ?? 0) - 1);
    if (joined + (queue.waiting?.length ?? 0) - queue.head >= Math.max(1, maxWaiting)) return false;
    (queue.waiting ??= []).push(operation);
    this.#onWait(queue);
    return true;
  }

  /** Marks the queue's running operation as ended, and starts the next one. */
  done(queue: KeyQueue<T>): void {
    if (queue.isRetained) {
      queue.isRetained = false;
      return;
    }
    if (!queue.running) {
      queue.ended = true;
      return;
    }
    queue.running = false;
    const next = this.#next(queue);
    if (next === undefined) this.#end(queue);
    else this.#run(queue, next);
  }

  get(key: string): KeyQueue<T> | undefined {
    return this.#queues.get(key);
  }

  /** Removes and returns the first waiting operation, if it matches. `done` must not be called for it. */
  takeNext(queue: KeyQueue<T>, matches: (operation: T) => boolean): T | undefined {
    const next = queue.waiting?.[queue.head];
    return next !== undefined && matches(next) ? this.#next(queue) : undefined;
  }

  /** Whether this key has a running or waiting operation. */
  isBusy(key: string): boolean {
    return this.#queues.has(key);
  }

  /** Whether an operation waits behind this key's running one. */
  hasWaiting(key: string): boolean {
    return (this.#queues.get(key)?.waiting ?? null) !== null;
  }

  get isIdle(): boolean {
    return this.#queues.size === 0;
  }

  /** Removes and returns the waiting operations that match, by default all. Running operations continue. */
  takeWaiting(matches: (operation: T) => boolean = () => true): T[] {
    const taken: T[] = [];
    for (const queue of this.#queues.values()) {
      if (queue.waiting === null) continue;
      const kept: T[] = [];
      for (const operation of queue.waiting.slice(queue.head)) (matches(operation) ? taken : kept).push(operation);
      queue.waiting = kept.length === 0 ? null : kept;
      queue.head = 0;
    }
    return taken;
  }

  /** Removes all queues, and returns the waiting operations. Running operations end when their rounds are stopped. */
  clear(): T[] {
    const waiting = this.takeWaiting();
    this.#queues.clear();
    return waiting;
  }

  /** Runs operations until one does not end synchronously. It loops, because recursion over a long queue would overflow the stack. */
  #run(queue: KeyQueue<T>, first: T): void {
    for (let operation: T | undefined = first; operation !== undefined; operation = this.#next(queue)) {
      queue.ended = false;
      queue.current = operation;
      this.#begin(operation, queue);
      if (!queue.ended) {
        queue.running = true;
        return;
      }
    }
    this.#end(queue);
  }

  #next(queue: KeyQueue<T>): T | undefined {
    const { waiting } = queue;
    if (waiting === null) return undefined;
    const next = waiting[queue.head];
    queue.head += 1;
    if (queue.head >= waiting.length) {
      queue.waiting = null;
      queue.head = 0;
    } else if (queue.head > 64 && queue.head * 2 > waiting.length) {
      queue.waiting = waiting.slice(queue.head);
      queue.head = 0;
    }
    return next;
  }

  #end(queue: KeyQueue<T>): void {
    if (this.#queues.get(queue.key) === queue) this.#queues.delete(queue.key);
  }
}
