/**
 * The sessions at one leader. A session is a name that its client renews. Each user has its own names, so nobody can
 * renew or end the session of another. A new leader gives each session its full lifetime from the start of its epoch,
 * unless its predecessor has handed over the sessions' ages (session-ages.ts).
 *
 * A session never expires early. A pause of the leader's process adds at most `maxStepMs` to a session's age, because renewals may be waiting unread
 * in the socket.
 */
import { hash } from "node:crypto";
import { allKeys, type Prefixes } from "#protocol/cluster/access";
import type { Clock, TimerHandle } from "#protocol/ports";
import {
  maxSessionMs,
  type LockGranted,
  type SessionRenewal,
  type Renewed,
  type Token,
} from "#protocol/operations/lock";
import { countedLeaseMs, defaultSettings } from "#protocol/settings";
import { PerUserLimit } from "../../runtime/per-user-limit.ts";
import { type SessionAge, type SessionAges, unknownAges } from "./session-ages.ts";

/** Returns the _owner_ of a user's sessions and claims: a hash, so that its size in a lock's record is fixed. */
export function ownerOf(user: string): string {
  return hash("sha256", user, "base64url").slice(0, 8);
}

/** A claim that waits in the queue of a lock. */
export interface Waiter {
  /** The stored key of the lock. */
  readonly key: string;
  readonly session: string;
  readonly user: string;
  /** The owner of the session. */
  readonly by: string;
  readonly id: string;
  readonly ttlMs: number;
  /** The size of the semaphore, as far as this leader knows it. */
  permits: number;
  readonly weight: number;
  readonly value: string;
  readonly ticket: number;
}

/** What a leader knows of any session: one that it has renewed, inherited or closed. */
interface Lifetime {
  readonly name: string;
  readonly owner: string;
  ttlMs: number;
  /** The time of the last renewal, on the session clock (`#elapsedMs`). It is negative for an inherited session. */
  renewedMs: number;
}

/** A session that this leader has renewed. */
export interface LockSession extends Lifetime {
  /** The user who has opened the session. */
  readonly user: string;
  /** The name of the client's machine; empty if it sends none. */
  readonly host: string;
  /** The session's waiting claims, by their ids. */
  readonly places: Map<string, Waiter>;
  /** The ids of claims that the client has released. A delayed `acquire` must not bring them back. */
  readonly closed: Set<string>;
  /** The grants to waiting claims that the client has not confirmed yet. */
  readonly granted: Map<string, Token>;
  notify: (grant: Omit<LockGranted, "ensemble">) => void;
  /** Returns the key prefixes that the session's user may currently write. */
  writable: () => Prefixes;
}

/** The interval of the timer that expires sessions. Pauses of the process and a larger `clockDrift` can delay an expiry beyond this. */
export const stepMs = 100;
/** A longer gap between timer ticks means that the process was paused. At most this much of it is counted. */
const maxStepMs = 3 * stepMs;
/** The most sessions that one user may have at a leader. */
export const maxSessions = 100_000;
const maxClosed = 10_000;
/** A handover lists this many of the sessions that have ended last as expired, because their locks and entries may not be swept yet. */
const maxEndedAges = 100;
/** The assumed maximum delay of a message. A closed session is remembered for at least this long, so that a late renewal cannot reopen it. */
const lateMs = 10_000;
/** For this long after a change of leader, waiting clients may reclaim the queue positions that the previous leader gave them. */
const returnMs = 10_000;

export interface SessionTime {
  readonly clock: Clock;
  /** The start of this leader's epoch, on its monotonic clock. */
  readonly sinceMs: number;
  /** The setting `clockDrift`: the share by which two clocks' rates may differ. */
  readonly clockDrift: number;
  /** The ages of the sessions at the start of the epoch. */
  readonly ages?: SessionAges;
}

export class LockSessions {
  readonly #clock: Clock;
  readonly #stepped: () => void;
  readonly #lost: (session: LockSession) => void;
  /** The sessions of the next three fields by name. A name has at most one for each owner. */
  readonly #byName = new Map<string, readonly Lifetime[]>();
  /** The live sessions that this leader has renewed. */
  readonly #sessions = new Set<LockSession>();
  readonly #inherited = new Set<Lifetime>();
  /**
   * Sessions that their clients have closed, each with the time until which it is remembered. Without this record, a closed session would look like
   * one from an earlier epoch, which counts as alive for its full TTL.
   */
  readonly #ended = new Map<Lifetime, number>();
  /** The age of all other sessions at the start of the epoch. */
  readonly #silentMs: number;
  readonly #perUser = new PerUserLimit(maxSessions);
  /** The owners and ids of claims that were released before this leader saw a renewal of their session. */
  readonly #closed = new Set<string>();
  /**
   * The rate of the session clock (`#elapsedMs`) relative to the monotonic clock. Clients assume the default clock drift, so if a larger drift is
   * configured, the session clock runs slower to keep sessions from expiring early.
   */
  readonly #rate: number;
  #timer: TimerHandle;
  #lastMs: number;
  /** The session clock: the time since the start of the epoch, without long pauses of the process. */
  #elapsedMs: number;

  /** @param stepped called after each timer tick. @param lost called when a session has expired or was closed. */
  constructor(
    { clock, sinceMs, clockDrift, ages = unknownAges }: SessionTime,
    stepped: () => void,
    lost: (session: LockSession) => void,
  ) {
    this.#clock = clock;
    this.#stepped = stepped;
    this.#lost = lost;
    this.#rate = Math.min(1, countedLeaseMs(1, clockDrift) / countedLeaseMs(1, defaultSettings.clockDrift));
    this.#lastMs = clock.now();
    // This table is created at the epoch's first lock request. The time before that counts in full, because no session was renewed during it.
    this.#elapsedMs = (this.#lastMs - sinceMs) * this.#rate;
    this.#silentMs = ages.silentMs;
    for (const [name, owner, ttlMs, ageMs] of ages.listed)
      this.#inherited.add(this.#add({ name, owner, ttlMs, renewedMs: -ageMs }));
    this.#timer = clock.setTimer(() => this.#step(), stepMs);
  }

  close(): void {
    this.#clock.clearTimer(this.#timer);
    for (const session of this.#sessions) this.#remove(session);
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** @param owner is undefined for an entry, and for a holder that an older release has stored. Any owner matches then. */
  get(name: string, owner?: string): LockSession | undefined {
    return this.#find(name, owner).find((one) => this.#isRenewed(one));
  }

  /** Whether a session is still valid. @param ttlMs the lifetime to assume if this leader knows nothing of it. */
  isAlive(name: string, ttlMs: number, owner?: string): boolean {
    const known = this.#find(name, owner);
    if (known.length === 0) return this.#silentMs + this.#elapsedMs < ttlMs;
    return known.some((one) => !this.#isOver(one));
  }

  /** Returns the ages for the next leader. No session may be renewed afterwards. */
  ages(): SessionAges {
    const nowMs = this.#elapsedMs + this.#sinceStep();
    const ended = [...this.#ended.keys()].slice(-maxEndedAges).map((one) => ({ ...one, renewedMs: -one.ttlMs }));
    const listed = [...this.#sessions, ...this.#inherited, ...ended].map(
      ({ name, owner, ttlMs, renewedMs }): SessionAge => [name, owner, ttlMs, Math.floor(nowMs - renewedMs)],
    );
    return { silentMs: Math.floor(this.#silentMs + nowMs), listed };
  }

  /** Whether clients may still reclaim their queue positions with the tickets (position numbers) that an earlier leader gave them. */
  get mayReturn(): boolean {
    return this.#elapsedMs < returnMs;
  }

  /** Opens or renews a session; a `ttlMs` of 0 closes it. @returns null if its user has too many sessions. */
  renew(
    name: string,
    { ttlMs, knownGrants, host = "" }: SessionRenewal,
    notify: LockSession["notify"],
    user: string,
    writable = (): Prefixes => allKeys,
  ): Renewed | null {
    const owner = ownerOf(user);
    if (ttlMs === 0) this.#end(name, owner);
    // A delayed renewal does not reopen a closed session.
    if (this.#find(name, owner).some((one) => this.#ended.has(one))) return { granted: [] };
    let session = this.get(name, owner);
    if (session === undefined) {
      if (!this.#perUser.acquire(user)) return null;
      const claims = { places: new Map(), closed: new Set<string>(), granted: new Map() };
      session = { name, owner, user, host, ttlMs, renewedMs: 0, ...claims, notify, writable };
      this.#sessions.add(this.#add(session));
    }
    session.ttlMs = ttlMs;
    session.notify = notify;
    session.writable = writable;
    // The renewal time includes the time since the last tick. Otherwise the next tick would count that time towards the session's age.
    session.renewedMs = this.#elapsedMs + this.#sinceStep();
    for (const id of knownGrants) session.granted.delete(id);
    const granted = [...session.granted].map(([id, token]) => ({ id, token }));
    const oversized = [...session.places.values()].filter(({ weight, permits }) => weight > permits);
    return oversized.length === 0 ? { granted } : { granted, oversized: oversized.map(({ id }) => id) };
  }

  /** Records that the client has released this claim. */
  closeClaim(name: string, id: string, owner: string): void {
    const session = this.get(name, owner);
    session?.granted.delete(id);
    const closed = session?.closed ?? this.#closed;
    closed.add(session === undefined ? owner + id : id);
    if (closed.size > maxClosed) closed.delete(closed.values().next().value ?? "");
  }

  isClosed(session: LockSession, id: string): boolean {
    return session.closed.has(id) || this.#closed.has(session.owner + id);
  }

  #find(name: string, owner: string | undefined): readonly Lifetime[] {
    const known = this.#byName.get(name) ?? [];
    return owner === undefined ? known : known.filter((one) => one.owner === owner);
  }

  /** Indexes a session, in the place of what was known of it. */
  #add<T extends Lifetime>(session: T): T {
    for (const earlier of this.#find(session.name, session.owner)) this.#remove(earlier);
    this.#byName.set(session.name, [...this.#find(session.name, undefined), session]);
    return session;
  }

  #remove(session: Lifetime): void {
    const others = this.#find(session.name, undefined).filter((one) => one !== session);
    if (others.length === 0) this.#byName.delete(session.name);
    else this.#byName.set(session.name, others);
    if (this.#isRenewed(session)) this.#sessions.delete(session);
    this.#inherited.delete(session);
    this.#ended.delete(session);
  }

  #isRenewed(session: Lifetime): session is LockSession {
    return "places" in session;
  }

  #isOver({ renewedMs, ttlMs }: Lifetime): boolean {
    return this.#elapsedMs - renewedMs >= ttlMs;
  }

  #end(name: string, owner: string): void {
    const session = this.get(name, owner);
    const ttlMs = this.#find(name, owner)[0]?.ttlMs ?? maxSessionMs;
    const [oldest] = this.#ended.keys();
    if (this.#ended.size >= maxSessions && oldest !== undefined) this.#remove(oldest);
    this.#ended.set(this.#add({ name, owner, ttlMs, renewedMs: -Infinity }), Math.max(ttlMs, this.#elapsedMs + lateMs));
    if (session !== undefined) this.#forget(session);
  }

  #forget(session: LockSession): void {
    this.#remove(session);
    this.#perUser.release(session.user);
    this.#lost(session);
  }

  #sinceStep(): number {
    return Math.min(this.#clock.now() - this.#lastMs, maxStepMs) * this.#rate;
  }

  #step(): void {
    this.#elapsedMs += this.#sinceStep();
    this.#lastMs = this.#clock.now();
    this.#timer = this.#clock.setTimer(() => this.#step(), stepMs);
    for (const session of this.#sessions) if (this.#isOver(session)) this.#forget(session);
    // An expired session is remembered until an unknown one with its lifetime counts as expired too.
    for (const session of this.#inherited)
      if (this.#isOver(session) && this.#silentMs + this.#elapsedMs >= session.ttlMs) this.#remove(session);
    for (const [session, untilMs] of this.#ended) if (this.#elapsedMs >= untilMs) this.#remove(session);
    this.#stepped();
  }
}
