/**
 * A reading of the monotonic clock and the wall clock. The monotonic clock stands still while the host is suspended, so measuring elapsed time needs
 * the wall clock too.
 */
import type { Clock } from "#protocol/ports";

export interface Instant {
  readonly now: number;
  readonly wall: number;
}

export function readInstant(clock: Clock): Instant {
  return { now: clock.now(), wall: clock.wall() };
}

/** Returns the milliseconds since `since` by the monotonic clock or the wall clock, whichever has advanced more. */
export function elapsedMs(clock: Clock, since: Instant): number {
  return elapsedBetween(since, readInstant(clock));
}

export function elapsedBetween(since: Instant, now: Instant): number {
  return Math.max(now.now - since.now, now.wall - since.wall);
}
