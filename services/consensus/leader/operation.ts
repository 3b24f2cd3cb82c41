/** One client request on its way through the leader. */
import type { Prefixes } from "#machines/protocol/access";
import type { LockGranted } from "#machines/protocol/lock";
import type { ClientRequest } from "#machines/protocol/messages";
import type { StoredObject } from "#machines/protocol/object";
import type { Change } from "#machines/protocol/watch";
import { type Result, unavailable } from "./results.ts";

/** What a key holds while nothing is written to it; or why that is not known. */
export type Held = { readonly object: StoredObject | null } | { readonly failed: Result };

/** Notifies a client that it has the lock that it waited for. */
export type SendGrant = (grant: Omit<LockGranted, "ensemble">) => void;
/** Sends a client a change of a key that it watches. */
export type SendChange = (change: Omit<Change, "ensemble">) => void;

/** Who asks, and how later messages reach it. */
export type Requester = Pick<Operation, "sendGrant" | "sendChange" | "user" | "writable">;

export interface Operation {
  readonly request: ClientRequest;
  /** On the leader's clock. */
  readonly deadline: number;
  respond(respond: Result): void;
  /** Who asked. */
  readonly user?: string;
  /** What that user may write in this ensemble at the moment of each call. Only requests about locks and sessions have it. */
  readonly writable?: (() => Prefixes) | undefined;
  readonly sendGrant?: SendGrant | undefined;
  readonly sendChange?: SendChange | undefined;
  /** Instead of an operation: has the key for itself until `release`. */
  readonly hold?: (held: Held, release: () => void) => void;
  /** Why it may not be written any more, or null: asked in the turn in which it gets its ballot. */
  readonly refusedBy?: () => Result | null;
}

/** Calls `held` when it is the key's turn. The next operation on it waits for `release`. @returns false when too many wait for the key. */
export type Hold = (key: string, deadline: number, held: NonNullable<Operation["hold"]>) => boolean;

/** Settles these keys, and calls `use` while nothing is written to any of them. */
export function holdAll(
  hold: Hold,
  keys: readonly string[],
  deadline: number,
  use: (held: ReadonlyMap<string, StoredObject | null> | { readonly failed: Result }) => void,
): void {
  const objects = new Map<string, StoredObject | null>();
  const releases: (() => void)[] = [];
  let failure: { readonly failed: Result } | undefined;
  if (keys.length === 0) use(objects);
  for (const key of keys) {
    const take = (held: Held, release: () => void): void => {
      if ("failed" in held) failure = held;
      else objects.set(key, held.object);
      if (releases.push(release) < keys.length) return;
      use(failure ?? objects);
      for (const one of releases) one();
    };
    if (!hold(key, deadline, take))
      take({ failed: unavailable("too many requests wait for a key; ask again later") }, () => undefined);
  }
}
