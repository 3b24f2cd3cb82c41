/**
 * A leader's lease as two numbers: the truth that reads rely on. The lease machine beside it is what is drawn.
 *
 * It runs from the moment the commit was *sent* (HAZARDS P4), for the least that the quorum granted, less what two clocks
 * may drift apart (PROTOCOL R11, R19); elapsed time is the larger of what the monotonic and the wall clock say, because the
 * monotonic one stands still while a machine is suspended (HAZARDS P23).
 */
import type { Clock } from "#machines/protocol/ports";
import { countedLeaseMs } from "#machines/protocol/settings";
import { elapsedMs, type Instant } from "../../runtime/instant.ts";

/** What one member has granted: `leaseMs` from the time at which it was asked. */
export interface Grant {
  readonly sent: Instant;
  readonly leaseMs: number;
}

/** @returns what the leader itself and the best `count` of the others all grant; null when there are fewer. */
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

  /** @param expired is called when a read finds the lease expired: beats may have granted another one, and then it calls `renew`. */
  constructor(clock: Clock, expired: () => void = () => undefined) {
    this.#clock = clock;
    this.#expired = expired;
  }

  /** @returns what is left of it in ms; 0 when the confirmation came too late to grant anything. */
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

  #isRunning(): boolean {
    return this.#durationMs > 0 && elapsedMs(this.#clock, this.#sent) < this.#durationMs;
  }
}
