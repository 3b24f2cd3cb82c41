/**
 * Decides whether a session may be renewed after its user has lost a right.
 *
 * A leader never revokes a single lock, because its holder might not learn of that in time. Instead the response to a renewal lists the user's
 * rights, and the client releases the locks that they do not cover. If it does not, the leader refuses renewals, and the session expires on the
 * client before it does on the leader.
 */
import { allKeys, coversKey, type Prefixes } from "#protocol/cluster/access";
import { nameOfLock, revokedGraceMs, type SessionRenewal } from "#protocol/operations/lock";
import type { Clock } from "#protocol/ports";
import { userKeyOf } from "#protocol/operations/stored-key";

export interface SessionRightsPorts {
  readonly clock: Clock;
  /** Returns the keys of the locks that the session holds or waits for. */
  claimedBy(session: string): readonly string[];
  /** Returns the keys of the entries that expire with the session. */
  entriesOf(session: string): Iterable<string>;
}

/** The time that a client has to release a lock after losing the right to it: its grace period, plus time for the release. */
const releaseTimeoutMs = 2 * revokedGraceMs;

/** The locks that a session claims without the right, each with the time at which a renewal first showed that. */
interface Overdue {
  readonly sinceMs: ReadonlyMap<string, number>;
  readonly checkedMs: number;
}

export class SessionRights {
  readonly #ports: SessionRightsPorts;
  /** The overdue locks of each session, with the least recently checked session first. */
  readonly #overdue = new Map<string, Overdue>();

  constructor(ports: SessionRightsPorts) {
    this.#ports = ports;
  }

  /**
   * Checks a renewal against the user's rights. Returns null if it is allowed, "" if the user may write nothing at all, and otherwise the name of a
   * key or lock that the session has but the user may not write.
   */
  lacking(session: string, { ttlMs }: SessionRenewal, writable: Prefixes): string | null {
    const before = this.#overdue.get(session)?.sinceMs;
    this.#overdue.delete(session);
    if (writable === allKeys || ttlMs === 0) return null;
    if (writable.length === 0) return "";
    // Losing the right to an entry that expires with the session ends the whole session, because the session's abort signal is the only way to tell
    // the client that the entry is gone.
    for (const key of this.#ports.entriesOf(session)) if (!coversKey(writable, userKeyOf(key))) return userKeyOf(key);
    const keys = this.#ports.claimedBy(session).filter((key) => !coversKey(writable, nameOfLock(key)));
    if (keys.length === 0) return null;
    const nowMs = this.#ports.clock.now();
    const sinceMs = new Map(keys.map((key) => [key, before?.get(key) ?? nowMs]));
    this.#forgetSilent(nowMs);
    this.#overdue.set(session, { sinceMs, checkedMs: nowMs });
    const late = [...sinceMs].find(([, ms]) => nowMs - ms >= releaseTimeoutMs);
    return late === undefined ? null : nameOfLock(late[0]);
  }

  /** Forgets sessions that were not renewed for an hour. */
  #forgetSilent(nowMs: number): void {
    for (const [session, { checkedMs }] of this.#overdue) {
      if (nowMs - checkedMs < 3_600_000) return;
      this.#overdue.delete(session);
    }
  }
}
