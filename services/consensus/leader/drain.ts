/**
 * Waits, with a timeout, until a leader that is stepping down has finished its running operations. Without the wait, a
 * handover would leave their outcomes unknown.
 */
import type { Clock, TimerHandle } from "#protocol/ports";

export interface DrainPorts {
  readonly clock: Clock;
  /** Whether the leader has no running operation. */
  isIdle(): boolean;
  timeoutMs(): number;
}

export class Drain {
  readonly #ports: DrainPorts;
  #drained: (() => void) | null = null;
  #timer: TimerHandle | null = null;
  /** True from the call of `begin` on. A drain cannot be undone. */
  hasBegun = false;

  constructor(ports: DrainPorts) {
    this.#ports = ports;
  }

  /** Starts the drain; a second call does nothing. @param drained called once, in a later turn, unless `stop` is called first. */
  begin(drained: () => void): void {
    if (this.hasBegun) return;
    this.hasBegun = true;
    this.#drained = drained;
    this.#timer = this.#ports.clock.setTimer(() => this.#end(), this.#ports.timeoutMs());
    this.checkIdle();
  }

  /** Completes the drain if the leader is idle. The leader calls this after each operation. */
  checkIdle(): void {
    if (this.#drained !== null && this.#ports.isIdle()) this.#end();
  }

  stop(): void {
    this.#drained = null;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #end(): void {
    const drained = this.#drained;
    this.stop();
    // The callback stops the leader, so it must not run within the chart's step or within the last operation.
    if (drained !== null) this.#ports.clock.defer(drained);
  }
}
