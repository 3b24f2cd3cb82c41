/**
 * A leader's lease: a start time and a duration. Reads check this class; machines/lease mirrors its state for the inspector.
 *
 * The lease starts when the commit message was sent (PROTOCOL P4). It lasts for the shortest time that a member of the quorum has granted, minus the
 * allowed clock drift (PROTOCOL R11, R19). Elapsed time is the larger of the monotonic and the wall clock's, because the monotonic clock stops while
 * a machine is suspended (PROTOCOL P23).
 */
import type { Clock } from "#protocol/ports";
import { countedLeaseMs } from "#protocol/settings";
import { elapsedMs, type Instant } from "../../runtime/instant.ts";

/** One member's grant of a lease: `leaseMs`, counted from the time at which the leader sent its request. */
export interface Grant {
  readonly sent: Instant;
  readonly leaseMs: number;
}

/**
 * Returns a lease that lies within the leader's own grant and within each of the `count` other grants that end last; null if there are fewer other
 * grants.
 */
export function commonGrant(own: Grant, others: readonly Grant[], count: number): Grant | null {
  if (others.length < count) return null;
  const endOf = ({ sent, leaseMs }: Grant): number => sent.now + leaseMs;
  const all = [own, ...others.toSorted((a, b) => endOf(b) - endOf(a)).slice(0, count)];
  return {
    sent: { now: Math.min(...all.map(({ sent }) => sent.now)), wall: Math.min(...all.map(({ sent }) => sent.wall)) },
    leaseMs: Math.min(...all.map(({ leaseMs }) => leaseMs)),
  };
}

export class Lease {
  readonly #clock: Clock;
  readonly #expired: () => void;
  #sent: Instant = { now: 0, wall: 0 };
  #durationMs = 0;

  /** @param expired called when a read finds the lease expired. It may call `renew` with a lease that node heartbeats have granted since. */
  constructor(clock: Clock, expired: () => void = () => undefined) {
    this.#clock = clock;
    this.#expired = expired;
  }

  /** Starts a new lease. @returns its remaining milliseconds, or 0 if the grant has already expired. */
  renew(sent: Instant, grantedMs: number, clockDrift: number): number {
    const durationMs = countedLeaseMs(grantedMs, clockDrift);
    const left = durationMs - elapsedMs(this.#clock, sent);
    if (left <= 0) return 0;
    this.#sent = sent;
    this.#durationMs = durationMs;
    return left;
  }

  release(): void {
    this.#durationMs = 0;
  }

  isValid(): boolean {
    if (this.#isRunning()) return true;
    this.#expired();
    return this.#isRunning();
  }

  /** Returns the milliseconds that are left, after the renewal that a read would make. */
  leftMs(): number {
    return this.isValid() ? Math.max(0, this.#durationMs - elapsedMs(this.#clock, this.#sent)) : 0;
  }

  #isRunning(): boolean {
    return this.#durationMs > 0 && elapsedMs(this.#clock, this.#sent) < this.#durationMs;
  }
}
