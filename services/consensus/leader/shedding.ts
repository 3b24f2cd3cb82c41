/**
 * A leader's defence against overload (decision 0042). It refuses the waiting requests that can no longer finish in
 * time, and limits the bytes of the open ones. Only a request without a ballot is refused (PROTOCOL R8).
 */
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { operations } from "#machines/protocol/operations/operations";
import type { ByteBudget } from "../../runtime/byte-budget.ts";
import { InFlight } from "../../runtime/in-flight.ts";
import { ServiceTime } from "../../runtime/service-time.ts";
import type { KeyQueues } from "./key-queues.ts";
import type { Operation } from "./operation.ts";
import { overloaded, type Result, unavailable } from "./results.ts";

/** The limit for all users together. It is twice the quota of one user's large values (services/runtime/quota.ts). */
export const maxRequestBytes = 128 * 2 ** 20;
/** Each request counts this much in addition to its key and its value. */
const requestOverheadBytes = 1024;
/** A late request may be anywhere in its queue, because timeouts differ. So all queues are searched this often. */
const sweepMs = 50;
/** Over a full link, the request and the response queue too, so a write needs the time of this many rounds. */
const congestedRounds = 2.3;

export const tooManyBytes = unavailable(
  `the leader has ${maxRequestBytes / 2 ** 20} MiB of open requests, so the call was not applied; ask again later`,
);

export class Shedding {
  /** The duration of a write's round. */
  readonly roundTime = new ServiceTime();
  readonly #clock: Clock;
  readonly #budget: ByteBudget;
  readonly #queues: KeyQueues<Operation>;
  /** The operations that wait outside of their keys' queues, each with the function that cancels its wait. */
  readonly #waits = new InFlight<Operation, () => void>();
  readonly #isDamaged: (key: string) => boolean;
  #openBytes = 0;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock, budget: ByteBudget, queues: KeyQueues<Operation>, isDamaged: (key: string) => boolean) {
    this.#isDamaged = isDamaged;
    this.#clock = clock;
    this.#budget = budget;
    this.#queues = queues;
  }

  get isFull(): boolean {
    return this.#openBytes >= maxRequestBytes;
  }

  /** Returns an operation that counts against `maxRequestBytes` until it has its response. */
  counted(operation: Operation): Operation {
    const { key, value } = operation.request;
    const bytes = requestOverheadBytes + key.length + (value?.length ?? 0);
    this.#openBytes += bytes;
    const respond = (result: Result): void => {
      this.#openBytes -= bytes;
      operation.respond(result);
    };
    return { ...operation, respond };
  }

  /**
   * Whether it is too late to begin the operation. The leader's own operations may use all of their time. So may those
   * that wait for the repair of their key, because their callers have to learn of the damage.
   */
  isLate({ request, deadline }: Operation, nowMs = this.#clock.now()): boolean {
    if (nowMs >= deadline) return true;
    const leftMs = deadline - nowMs;
    const isBehindLink =
      leftMs < congestedRounds * this.roundTime.expectedMs &&
      this.#budget.isCongested &&
      operations[request.op].waitsForBudget;
    const isTooLate = isBehindLink || this.roundTime.isTooLate(leftMs, request.timeoutMs);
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
