/**
 * Decides whether a session may be renewed after its user has lost a right.
 *
 * A leader never takes a single lock away, because its holder may not have heard of that. The answer to a renewal names the rights, and the
 * client releases what they do not cover. If it does not, the leader refuses renewals, and the session expires on the client's side first.
 */
import { allKeys, coversKey, type Prefixes } from "#machines/protocol/access";
import { nameOfLock, revokedGraceMs, type SessionRenewal } from "#machines/protocol/lock";
import type { Clock } from "#machines/protocol/ports";
import { userKeyOf } from "#machines/protocol/stored-key";

export interface SessionRightsPorts {
  readonly clock: Clock;
  /** The keys of the locks that the session holds or waits for. */
  claimedBy(session: string): readonly string[];
  /** The keys of the entries that end with the session. */
  entriesOf(session: string): Iterable<string>;
}

/** How long a client that checks its rights may take to release a lock: its grace period, and time for the release. */
const patienceMs = 2 * revokedGraceMs;

/** The locks that a session claims without the right, each with the time at which a renewal first showed that. */
interface Overdue {
  readonly sinceMs: ReadonlyMap<string, number>;
  readonly checkedMs: number;
}

export class SessionRights {
  readonly #ports: SessionRightsPorts;
  /** By session, the least recently checked first. */
  readonly #overdue = new Map<string, Overdue>();

  constructor(ports: SessionRightsPorts) {
    this.#ports = ports;
  }

  /** The key or lock name whose missing right forbids this renewal: empty if the user may write nothing, null if the renewal is allowed. */
  lacking(session: string, { ttlMs, checksRights = false }: SessionRenewal, writable: Prefixes): string | null {
    const before = this.#overdue.get(session)?.sinceMs;
    this.#overdue.delete(session);
    if (writable === allKeys || ttlMs === 0) return null;
    if (writable.length === 0) return "";
    // The session's signal is the only way to tell the owner of an entry that it is gone.
    for (const key of this.#ports.entriesOf(session)) if (!coversKey(writable, userKeyOf(key))) return userKeyOf(key);
    const keys = this.#ports.claimedBy(session).filter((key) => !coversKey(writable, nameOfLock(key)));
    if (keys.length === 0) return null;
    const nowMs = this.#ports.clock.now();
    const sinceMs = new Map(keys.map((key) => [key, before?.get(key) ?? nowMs]));
    this.#forgetSilent(nowMs);
    this.#overdue.set(session, { sinceMs, checkedMs: nowMs });
    const late = [...sinceMs].find(([, ms]) => !checksRights || nowMs - ms >= patienceMs);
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
