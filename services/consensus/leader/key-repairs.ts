/**
 * Runs a leader's background reads a few at a time. After a stall, each of thousands of keys can have a write to send
 * again. All at once they would fill the link, and the epoch checks of the clients' reads would wait behind them.
 */
import type { Clock } from "#protocol/ports";

const maxRunning = 32;

export class KeyRepairs {
  readonly #clock: Pick<Clock, "defer">;
  readonly #read: (key: string, done: () => void) => void;
  readonly #running = new Set<string>();
  readonly #waiting = new Set<string>();

  constructor(clock: Pick<Clock, "defer">, read: (key: string, done: () => void) => void) {
    this.#clock = clock;
    this.#read = read;
  }

  add(key: string): void {
    if (this.#running.has(key)) return;
    this.#waiting.add(key);
    this.#next();
  }

  stop(): void {
    this.#waiting.clear();
  }

  #next(): void {
    for (const key of this.#waiting) {
      if (this.#running.size >= maxRunning) return;
      this.#waiting.delete(key);
      this.#running.add(key);
      this.#read(key, () => {
        this.#running.delete(key);
        if (this.#waiting.size > 0) this.#clock.defer(() => this.#next());
      });
    }
  }
}
