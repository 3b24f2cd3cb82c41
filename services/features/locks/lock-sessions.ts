/**
 * The sessions that a leader knows. A session is only a name that its client renews: nothing of it is stored. A new leader does not know when a
 * session was renewed last, so each one has its full time from the moment at which that leader began to serve.
 *
 * A session never ends early. While the process stands still its clock hardly counts, since renewals may be waiting to be read.
 */
import { allKeys, type Prefixes } from "#machines/protocol/access";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { Token } from "#machines/protocol/fencing-token";
import { maxSessionMs, type LockGranted, type SessionRenewal, type Renewed } from "#machines/protocol/lock";
import { countedLeaseMs, defaultSettings } from "#machines/protocol/settings";
import { PerUserLimit } from "../../runtime/per-user-limit.ts";

/** A claim in the queue of a lock. */
export interface Waiter {
  /** Of the lock. */
  readonly key: string;
  readonly session: string;
  readonly user: string;
  readonly id: string;
  readonly ttlMs: number;
  /** Of the semaphore, as far as this leader knows. */
  permits: number;
  readonly weight: number;
  readonly value: string;
  readonly ticket: number;
}

export interface LockSession {
  /** Whose it is. */
  readonly user: string;
  ttlMs: number;
  /** On the clock of the sessions. */
  renewedMs: number;
  /** Its places in queues, by claim. */
  readonly places: Map<string, Waiter>;
  /** Claims that its client has given up: a request that comes late must not bring them back. */
  readonly closed: Set<string>;
  /** Grants from the queue that its client has not confirmed yet. */
  readonly granted: Map<string, Token>;
  notify: (grant: Omit<LockGranted, "ensemble">) => void;
  /** What its user may write at the moment of the call. */
  writable: () => Prefixes;
}

/** How often time is looked at: sessions end so much later at most. */
export const stepMs = 100;
/** A longer pause between two looks is one of the process: it counts as so much. */
const longestStepMs = 3 * stepMs;
/** Of one user. */
const maxSessions = 100_000;
const maxClosed = 10_000;
/** How long a message of a session that was ended may still be on its way. */
const lateMs = 10_000;
/** How long after a change of leader clients may come back to their places in queues. */
const returnMs = 10_000;

export interface SessionTime {
  readonly clock: Clock;
  /** When this leader began, by its clock. */
  readonly sinceMs: number;
  /** The setting of that name. */
  readonly clockDrift: number;
}

export class LockSessions {
  readonly #clock: Clock;
  readonly #stepped: () => void;
  readonly #lost: (session: LockSession) => void;
  /** All of them have time left. */
  readonly #sessions = new Map<string, LockSession>();
  /** Those that their clients have ended, and until when that matters: as unknown ones they would have time left. */
  readonly #ended = new Map<string, number>();
  readonly #shares = new PerUserLimit(maxSessions);
  /** Claims that were given up before this leader heard of their sessions. */
  readonly #closed = new Set<string>();
  /** Clients allow for the default drift. Where clocks may drift more, the time of sessions passes more slowly. */
  readonly #rate: number;
  #timer: TimerHandle;
  #lastMs: number;
  /** Since this leader began to serve. */
  #elapsedMs: number;

  /** @param stepped time has passed. @param lost a session has ended, one way or the other. */
  constructor({ clock, sinceMs, clockDrift }: SessionTime, stepped: () => void, lost: (session: LockSession) => void) {
    this.#clock = clock;
    this.#stepped = stepped;
    this.#lost = lost;
    this.#rate = Math.min(1, countedLeaseMs(1, clockDrift) / countedLeaseMs(1, defaultSettings.clockDrift));
    this.#lastMs = clock.now();
    // No renewal was confirmed in this time, so it has passed for every client too.
    this.#elapsedMs = (this.#lastMs - sinceMs) * this.#rate;
    this.#timer = clock.setTimer(() => this.#step(), stepMs);
  }

  close(): void {
    this.#clock.clearTimer(this.#timer);
    this.#sessions.clear();
  }

  get size(): number {
    return this.#sessions.size;
  }

  get(name: string): LockSession | undefined {
    return this.#sessions.get(name);
  }

  /** @param ttlMs of a session that this leader has not heard of yet. */
  isAlive(name: string, ttlMs: number): boolean {
    return this.#sessions.has(name) || (!this.#ended.has(name) && this.#elapsedMs < ttlMs);
  }

  /** Whether clients may still come back to places that an earlier leader gave them. */
  get mayReturn(): boolean {
    return this.#elapsedMs < returnMs;
  }

  /** @returns null when this user has too many. */
  renew(
    name: string,
    { ttlMs, knownGrants }: SessionRenewal,
    notify: LockSession["notify"],
    user: string,
    writable = (): Prefixes => allKeys,
  ): Renewed | null {
    if (ttlMs === 0) this.#end(name);
    // A renewal that comes late does not bring it back.
    if (this.#ended.has(name)) return { granted: [] };
    let session = this.#sessions.get(name);
    if (session === undefined) {
      if (!this.#shares.acquire(user)) return null;
      const claims = { places: new Map(), closed: new Set<string>(), granted: new Map() };
      session = { user, ttlMs, renewedMs: 0, ...claims, notify, writable };
      this.#sessions.set(name, session);
    }
    session.ttlMs = ttlMs;
    session.notify = notify;
    session.writable = writable;
    // What has passed since the last step counts, too: the next step adds it to the age of every session.
    session.renewedMs = this.#elapsedMs + this.#sinceStep();
    for (const id of knownGrants) session.granted.delete(id);
    const granted = [...session.granted].map(([id, token]) => ({ id, token }));
    const oversized = [...session.places.values()].filter(({ weight, permits }) => weight > permits);
    return oversized.length === 0 ? { granted } : { granted, oversized: oversized.map(({ id }) => id) };
  }

  /** Its client has given this claim up. */
  closeClaim(name: string, id: string): void {
    const session = this.#sessions.get(name);
    session?.granted.delete(id);
    const closed = session?.closed ?? this.#closed;
    closed.add(id);
    if (closed.size > maxClosed) closed.delete(closed.values().next().value ?? "");
  }

  isClosed(session: LockSession, id: string): boolean {
    return session.closed.has(id) || this.#closed.has(id);
  }

  #end(name: string): void {
    const session = this.#sessions.get(name);
    const [oldest] = this.#ended.keys();
    if (this.#ended.size >= maxSessions && oldest !== undefined) this.#ended.delete(oldest);
    this.#ended.set(name, Math.max(session?.ttlMs ?? maxSessionMs, this.#elapsedMs + lateMs));
    if (session !== undefined) this.#forget(name, session);
  }

  #forget(name: string, session: LockSession): void {
    this.#sessions.delete(name);
    this.#shares.release(session.user);
    this.#lost(session);
  }

  #sinceStep(): number {
    return Math.min(this.#clock.now() - this.#lastMs, longestStepMs) * this.#rate;
  }

  #step(): void {
    this.#elapsedMs += this.#sinceStep();
    this.#lastMs = this.#clock.now();
    this.#timer = this.#clock.setTimer(() => this.#step(), stepMs);
    for (const [name, session] of this.#sessions)
      if (this.#elapsedMs - session.renewedMs >= session.ttlMs) this.#forget(name, session);
    for (const [name, untilMs] of this.#ended) if (this.#elapsedMs >= untilMs) this.#ended.delete(name);
    this.#stepped();
  }
}
