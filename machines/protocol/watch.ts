/** What a client and a leader say to each other about watched keys. */
import { type Ballot, compareBallots } from "./ballot.ts";
import { isName, type EnsembleName } from "./identifiers.ts";
import { isBound } from "./list.ts";
import { fromJsonBytes } from "./lock.ts";

/** The keys that begin with the request's key. Sent again now and then, for as long as somebody watches. */
export interface WatchRequest {
  readonly id: string;
  /** Empty: no such bound. */
  readonly start: string;
  readonly end: string;
  readonly values: boolean;
  /** The newest change of a key is enough. Otherwise the leader sends each one. */
  readonly latest?: boolean;
  /** Nobody watches any more. */
  readonly isOver: boolean;
  /** The leader may collect changes for so long, and send them together. At most `maxLingerMs`. */
  readonly lingerMs?: number;
  /** Asks for the changes after this position, too. */
  readonly since?: number;
  /** Asks for the changes that were missed at the end of the epoch before, too. */
  readonly inherit?: Progress;
}

export const maxLingerMs = 50;

/** How far a watch has come in the ballots of one epoch. */
export interface Progress {
  readonly epoch: number;
  /** It has all changes up to this seq. */
  readonly frontier: number;
  /** It has no change after this seq. */
  readonly newest: number;
}

/** The answer to a `WatchRequest`. A leader of an older version has no history, and sends only the count. */
export interface WatchAnswer {
  /** Of the last change that this watch was told of. */
  readonly count: number;
  /** Names this leader's history: letters, digits and `-`. */
  readonly history?: string;
  /** Of the last change of any key. With `missed`: up to where these go. */
  readonly position?: number;
  /** Of a watch that has all changes up to `position`. */
  readonly progress?: Progress;
  /** The first changes that `since` or `inherit` asks for; none if there are no more. Absent if the leader does not have them. */
  readonly missed?: readonly MissedChange[];
}

/** With its value in Base64. */
export type MissedChange = Omit<KeyChange, "value"> & { readonly value: string | null };

/** What all watchers of a key are told alike. */
export type KeyChange = Pick<Change, "key" | "version" | "isDeleted" | "value" | "position">;

/** No entry has this key. Its version is the ballot of the frontier. It has a value if the leader steps down. */
export const frontierKey = "\u0000frontier";

/** From a leader to a client: a quorum has this. */
export interface Change {
  readonly type: "change";
  readonly ensemble: EnsembleName;
  /** Of the watch. */
  readonly id: string;
  readonly epoch: number;
  /** Grows by one with each change that this watch is told of in that epoch. It does not begin at 1. */
  readonly count: number;
  readonly key: string;
  readonly version: string;
  readonly isDeleted: boolean;
  /** Null as well when only keys are watched. Of a deleted key: not null when it has expired. */
  readonly value: Uint8Array | null;
  /** Grows by one with each change of any key in that epoch. 0 from a leader of an older version. */
  readonly position: number;
}

export function readWatchRequest(bytes: Uint8Array | null): WatchRequest | null {
  const found = (fromJsonBytes(bytes) ?? {}) as Partial<Record<string, unknown>>;
  const { id, start, end, values, isOver, latest = false, since = 0, lingerMs = 0 } = found;
  const { inherit = { epoch: 0, frontier: 0, newest: 0 } } = found as { readonly inherit?: Partial<Progress> | null };
  if (![since, lingerMs, inherit?.epoch, inherit?.frontier, inherit?.newest].every(Number.isSafeInteger)) return null;
  const areFlags = [values, isOver, latest].every((flag) => typeof flag === "boolean");
  return isName(id) && [start, end].every(isBound) && areFlags ? (found as unknown as WatchRequest) : null;
}

/** Versions of one key: a later write has a higher one. */
export function compareVersions(a: string, b: string): number {
  return compareBallots(ballotOf(a), ballotOf(b));
}

const [dot, digitZero, letterA] = [0x2e, 0x30, 0x61];

/** The ballot of the write that has made this version. */
export function ballotOf(version: string): Ballot {
  // Not `parseInt`: it takes ten times as long, and each watch needs six for each change.
  let epoch = 0;
  let seq = 0;
  for (let at = 0; at < version.length; at += 1) {
    const unit = version.charCodeAt(at);
    if (unit === dot) {
      epoch = seq;
      seq = 0;
    } else seq = 36 * seq + (unit < letterA ? unit - digitZero : unit - letterA + 10);
  }
  return { epoch, seq };
}
