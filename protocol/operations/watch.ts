/** The messages that clients and leaders exchange for watches. */
import { type Ballot, compareBallots } from "../consensus/ballot.ts";
import { isName, type EnsembleName } from "../identifiers.ts";
import { isBound } from "./list.ts";
import { fromJsonBytes } from "./lock.ts";

/**
 * Starts or renews a watch. The `key` of the enclosing client request is the prefix of the watched keys. The client
 * resends the request periodically to keep the watch alive.
 */
export interface WatchRequest {
  readonly id: string;
  /** The range of watched keys. An empty string means no bound. */
  readonly start: string;
  readonly end: string;
  readonly values: boolean;
  /** The leader may skip all but the newest change of a key. Otherwise it sends every change. */
  readonly latest?: boolean;
  /** Only mirrors read this watch, so it may find the changes around a change of leader in any order. */
  readonly isMirrored?: boolean;
  /** The client understands `burstKey`. */
  readonly bursts?: boolean;
  /** Ends the watch. */
  readonly isOver: boolean;
  /** The leader may buffer changes for this long, and send them together. Capped at `maxLingerMs`. */
  readonly lingerMs?: number;
  /** Also requests the changes after this position in the leader's history, which is its log of recent changes. */
  readonly since?: number;
  /** Also requests the changes that the watch missed at the end of the previous epoch. */
  readonly inherit?: Progress;
}

export const maxLingerMs = 50;

/** The progress of a watch through the ballots of one epoch. */
export interface Progress {
  readonly epoch: number;
  /** The watch has received all changes up to this seq. */
  readonly frontier: number;
  /** The watch has received no change after this seq. */
  readonly newest: number;
}

/** The response to a `WatchRequest`. */
export interface WatchResponse {
  /** The `count` of the last change that was sent to this watch. */
  readonly count: number;
  /** The id of this leader's history. It consists of letters, digits and `-`. */
  readonly history: string;
  /** The position of the last change of any key. If `missed` is set, the position up to which that list is complete. */
  readonly position: number;
  /** The progress of a watch that has received all changes up to `position`. */
  readonly progress: Progress;
  /**
   * The oldest changes that `since` or `inherit` requested, as many as fit into one response. Empty if there are no
   * more, and absent if the leader cannot supply them.
   */
  readonly missed?: readonly MissedChange[];
}

/** A missed change, with its value in Base64. */
export type MissedChange = Omit<KeyChange, "value"> & { readonly value: string | null };

/** The fields of a change that are the same for all watchers of the key. */
export type KeyChange = Pick<Change, "key" | "version" | "isDeleted" | "value" | "position">;

/**
 * The key of a pseudo-change that reports the frontier. No entry has this key. The change's version is the frontier's
 * ballot, and it has a value if the leader is stepping down.
 */
export const frontierKey = "\u0000frontier";

/**
 * The key of a pseudo-change that announces a run of changes which includes a commit of several keys. Its version is
 * the number of changes in that run, in decimal. Until all of them have arrived, the watcher may have only some of the
 * commit's writes.
 */
export const burstKey = "\u0000burst";

/** A leader notifies a watching client of a write that a quorum has stored. */
export interface Change {
  readonly type: "change";
  readonly ensemble: EnsembleName;
  /** The id of the watch. */
  readonly id: string;
  readonly epoch: number;
  /** Increases by one with each change sent to this watch in this epoch. It does not start at 1. */
  readonly count: number;
  readonly key: string;
  readonly version: string;
  readonly isDeleted: boolean;
  /**
   * The new value, or null if only keys are watched. For a deleted key, a non-null value means that the entry expired.
   */
  readonly value: Uint8Array | null;
  /** Increases by one with each change of any key in this epoch. */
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

/** Compares two versions of one key. A later write has a higher version. */
export function compareVersions(a: string, b: string): number {
  return compareBallots(ballotOf(a), ballotOf(b));
}

const dot = 0x2e;
const digitZero = 0x30;
const letterA = 0x61;

/** Parses a version into the ballot of the write that created it. */
export function ballotOf(version: string): Ballot {
  // Parse by hand, because `parseInt` is ten times slower, and each watch parses six numbers for each change.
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
