/**
 * A FIFO queue for each key. Operations on one key run one at a time, and different keys run concurrently (PROTOCOL R2). A queue exists only while
 * its key has an operation.
 */
import { InFlight } from "../../runtime/in-flight.ts";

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

  constructor(key: string) {
    this.key = key;
  }
}

export class KeyQueues<T> {
  readonly #queues = new InFlight<string, KeyQueue<T>>();
  readonly #begin: (operation: T, queue: KeyQueue<T>) => void;
  readonly #onWait: () => void;

  /**
   * @param begin starts an operation. It must call `done` with the same queue exactly once, synchronously or later.
   * @param onWait called when an operation has to wait for another one.
   */
  constructor(begin: (operation: T, queue: KeyQueue<T>) => void, onWait: () => void = () => undefined) {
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
    if (queue.waiting === null) queue.waiting = [operation];
    else if (queue.waiting.length - queue.head >= maxWaiting) return false;
    else queue.waiting.push(operation);
    this.#onWait();
    return true;
  }

  /** Marks the queue's running operation as ended, and starts the next one. */
  done(queue: KeyQueue<T>): void {
    if (!queue.running) {
      queue.ended = true;
      return;
    }
    queue.running = false;
    const next = this.#next(queue);
    if (next === undefined) this.#end(queue);
    else this.#run(queue, next);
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
