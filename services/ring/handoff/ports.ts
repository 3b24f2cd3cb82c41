/** What the background work of the ring has in common. */
import type { NodeName } from "#protocol/identifiers";
import type { Clock, TimerHandle } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import type { Replica } from "../replica/replica.ts";
import type { RingView } from "../ring-view.ts";
import type { NodeCalls } from "./node-calls.ts";
import type { Throttle } from "./throttle.ts";

export interface HandoffPorts {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly replica: Replica;
  readonly calls: NodeCalls;
  readonly sleeps: Sleeps;
  readonly throttle: Throttle;
  settings(): Settings;
  view(): RingView;
}

/** Timers for asynchronous loops. After `close`, no sleep ends, which stops the loops. */
export class Sleeps {
  readonly #clock: Clock;
  readonly #timers = new Set<TimerHandle>();
  #closed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#closed) return;
      const timer = this.#clock.setTimer(() => {
        this.#timers.delete(timer);
        resolve();
      }, ms);
      this.#timers.add(timer);
    });
  }

  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) this.#clock.clearTimer(timer);
  }
}
