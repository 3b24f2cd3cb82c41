/** The locks of a store as the page lists them. */
import type { LocksReport } from "#protocol/trace";

/** The command that returns a `LockPage` of an `ensemble`: the locks `after` a key whose names have the `term`. */
export const locksCommand = "locks.list";

/** The command that revokes the grant with a `token`, of the lock with a `name` in an `ensemble`. */
export const revokeCommand = "locks.revoke";

export type ListedClaim = {
  /** The client's user and machine, as in `billing@web-1`. It is empty if that is not known. */
  readonly who: string;
  /** The first characters of the session's id. */
  readonly session: string;
  /** `shared`, or the part of a semaphore, such as `2 of 5`. It is empty for an exclusive claim. */
  readonly share?: string;
  readonly grantedAtMs?: number | null;
  /** The fencing token of a holder. */
  readonly token?: string;
  readonly isRevoked?: boolean;
};

/** The counts are exact, and the lists have only the first claims. */
export type ListedLock = {
  /** `lock`, `shared lock`, `election` or `semaphore`. */
  readonly kind: string;
  readonly name: string;
  readonly holders: readonly ListedClaim[];
  readonly holding: number;
  readonly waiters: readonly ListedClaim[];
  readonly waiting: number;
};

export type LockPage = {
  readonly locks: readonly ListedLock[];
  /** The `after` of the next page, or an empty text if this is the last. */
  readonly next: string;
};

/** A trace stands in for the command in the past, and in a recording. It names only the first holders. */
export function tracedLock({ holders, queue, details, ...lock }: LocksReport["locks"][number]): ListedLock {
  return {
    ...lock,
    holders: holders.map((session, at) => ({ ...details?.[at], session, who: details?.[at]?.host ?? "" })),
    waiters: queue.map((session) => ({ session, who: "" })),
  };
}
