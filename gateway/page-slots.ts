/**
 * Limits the pages of `list` and `changes` that are in memory at a time. Neither one user nor one store without a
 * leader can take all slots.
 */
import { invariant } from "#common/errors";
import type { Clock } from "#protocol/ports";
import { maxPages } from "./limits.ts";
import { busy } from "./replies.ts";

interface Pool {
  taken: number;
  readonly queue: Set<() => void>;
}

export class PageSlots {
  readonly #clock: Clock;
  /** The pools that are in use. */
  readonly #pools = new Map<string, Pool>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Waits for a slot, in the order of arrival.
   * @returns a function that frees the slot. Further calls of it do nothing.
   * @throws QuorateError UNAVAILABLE at the deadline.
   */
  async take(user: string, store: string, deadlineMs: number): Promise<() => void> {
    const held: string[] = [];
    const free = (): void => {
      for (const name of held.splice(0)) this.#leave(name);
    };
    const pools = [
      [`${user} ${store}`, maxPages.store],
      [user, maxPages.user],
      ["", maxPages.total],
    ] as const;
    for (const [name, size] of pools) {
      if (!(await this.#enter(name, size, deadlineMs))) {
        free();
        throw busy(`at most ${size} such pages in progress`);
      }
      held.push(name);
    }
    return free;
  }

  async #enter(name: string, size: number, deadlineMs: number): Promise<boolean> {
    const pool = this.#pools.get(name) ?? { taken: 0, queue: new Set() };
    this.#pools.set(name, pool);
    if (pool.taken < size) {
      invariant(pool.queue.size === 0, "no call waits while a slot is free");
      pool.taken += 1;
      return true;
    }
    return new Promise((resolve) => {
      const end = (hasSlot = true): void => {
        pool.queue.delete(end);
        this.#clock.clearTimer(timer);
        resolve(hasSlot);
      };
      const timer = this.#clock.setTimer(() => end(false), Math.max(0, deadlineMs - this.#clock.now()));
      pool.queue.add(end);
    });
  }

  #leave(name: string): void {
    const pool = this.#pools.get(name);
    invariant(pool !== undefined && pool.taken > 0, "a slot is freed once");
    const [next] = pool.queue;
    if (next !== undefined) next();
    else if ((pool.taken -= 1) === 0) this.#pools.delete(name);
  }
}
