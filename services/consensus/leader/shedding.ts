/**
 * A leader's defence against overload (decision 0044). It refuses the waiting requests that can no longer finish in
 * time. Only a request without a ballot is refused (PROTOCOL R8).
 */
import type { Clock, TimerHandle } from "#protocol/ports";
import { InFlight } from "../../runtime/in-flight.ts";
import { ServiceTime } from "../../runtime/service-time.ts";
import type { KeyQueues } from "./key-queues.ts";
import type { Operation } from "./operation.ts";
import { overloaded } from "./results.ts";

/** A late request may be anywhere in its queue, because timeouts differ. So all queues are searched this often. */
const sweepMs = 50;

export class Shedding {
  /** The duration of a write's round. */
  readonly roundTime = new ServiceTime();
  readonly #clock: Clock;
  readonly #queues: KeyQueues<Operation>;
  /** The operations that wait outside of their keys' queues, each with the function that cancels its wait. */
  readonly #waits = new InFlight<Operation, () => void>();
  readonly #isDamaged: (key: string) => boolean;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock, queues: KeyQueues<Operation>, isDamaged: (key: string) => boolean) {
    this.#isDamaged = isDamaged;
    this.#clock = clock;
    this.#queues = queues;
  }

  /**
   * Whether it is too late to begin the operation. The leader's own operations may use all of their time. So may those
   * that wait for the repair of their key, because their callers have to learn of the damage.
   */
  isLate({ request, deadline }: Operation, nowMs = this.#clock.now()): boolean {
    if (nowMs >= deadline) return true;
    const isTooLate = this.roundTime.isTooLate(deadline - nowMs, request.timeoutMs);
    return request.id !== 0 && isTooLate && !this.#isDamaged(request.key);
  }

  /** Calls `cancel` if the operation becomes late before `endWait`. */
  beginWait(operation: Operation, cancel: () => void): void {
    this.#waits.set(operation, cancel);
    this.sweepSoon();
  }

  endWait(operation: Operation): void {
    this.#waits.delete(operation);
  }

  /** The leader calls this whenever an operation has to wait. No timer runs while nothing waits. */
  sweepSoon(): void {
    this.#timer ??= this.#clock.setTimer(() => this.#sweep(), sweepMs);
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
  }

  #sweep(): void {
    this.#timer = null;
    const nowMs = this.#clock.now();
    const mustShed = (operation: Operation): boolean => {
      if (operation.request.id === 0) return false;
      if (this.isLate(operation, nowMs)) return true;
      this.sweepSoon();
      return false;
    };
    for (const operation of this.#queues.takeWaiting(mustShed)) operation.respond(overloaded);
    for (const [operation, cancel] of this.#waits) if (mustShed(operation)) cancel();
  }
}
