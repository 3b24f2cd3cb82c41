/**
 * The trace record, which all tools share. A node streams it, the simulator writes it, the inspector replays it, and
 * the coverage tool counts it.
 */

/** A JSON value. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/**
 * While an inspector watches, nodes trace all messages of a put of a key with this prefix, also under load. Each of
 * these records has the key in `data.followed`.
 */
export const followedKeyPrefix = "sample/followed-";

export interface TraceRecord {
  readonly node: string;
  /** The node's boot id. The triple (node, boot, n) identifies a record uniquely. */
  readonly boot: string;
  readonly n: number;
  /** The node's wall clock, in milliseconds since 1970. For display only, never for ordering records across nodes. */
  readonly at: number;
  /**
   * The actor's id, such as `peer:demo/n1`, `lease:demo/n1`, `exchange:demo/n1`, `manager:n1`, `supervisor:n1` or
   * `request:n1#17`.
   */
  readonly actor: string;
  /** The machine's name in the catalogue, such as `peer`, `lease`, `exchange`, `manager`, `supervisor` or `request`. */
  readonly machine: string;
  /**
   * `snapshot` reports an actor's current state, for example when an inspector starts watching. `step` is a transition,
   * and `stopped` is the actor's end.
   */
  readonly kind: "snapshot" | "step" | "stopped";
  /** The event's type, empty in a snapshot. */
  readonly event: string;
  /** Selected fields of the event, such as sender, epoch and request id. */
  readonly data: { readonly [key: string]: Json };
  /** Stable ids of the transitions taken, see machines/transition-id. */
  readonly transitions: readonly string[];
  /**
   * The active states before and after the step, as one dotted path for each parallel region: `["leading.tree.ready",
   * "leading.commit.idle"]`.
   */
  readonly before: readonly string[];
  readonly after: readonly string[];
  /** The names of the executed actions, in order. */
  readonly effects: readonly string[];
  /** The request that caused the step, as `<node or client>:<id>`. Empty if no request caused it. */
  readonly cause: string;
  /** Selected fields of the actor's context, such as epoch, seq, leader and trusted. */
  readonly context: { readonly [key: string]: Json };
}

/**
 * The context of a record of the machine `locks`: one leader's view of its locks. The lists are truncated, but the
 * counts are exact.
 */
export type LocksReport = {
  readonly sessions: number;
  /** How many locks have a holder. */
  readonly held: number;
  readonly locks: readonly {
    /** `lock`, `election` or `semaphore`. */
    readonly kind: string;
    readonly name: string;
    /** The first characters of each holder's session id. */
    readonly holders: readonly string[];
    readonly holding: number;
    /** For each of the first `holders`: its client's host, and when the lock was granted. Empty and null if unknown. Older nodes send none. */
    readonly details?: readonly { readonly host: string; readonly grantedAtMs: number | null }[];
    /** The first characters of each waiter's session id, next holder first. */
    readonly queue: readonly string[];
    readonly waiting: number;
  }[];
};

/** What a node tells inspectors about itself, as the context of `vitals:<node>`. */
export type NodeVitals = {
  /** How many of its heartbeats each other node has answered. Releases up to 0.7.0 do not report this. */
  readonly beats?: readonly (readonly [node: string, answered: number])[];
  readonly uptimeMs: number;
  /** Null if the size of the file system is unknown. */
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number; readonly reserveBytes: number } | null;
  /** Older nodes send none. `freeBytes` is the room for new keys, or null if the limit is too low to be enforced. */
  readonly memory?: {
    readonly usedBytes: number;
    readonly limitBytes: number;
    readonly freeBytes: number | null;
    readonly isFull: boolean;
  } | null;
  /** Null until two reports have enclosed an interval. `meanMs` is null if that had no read, write or commit. */
  readonly load: { readonly perSecond: number; readonly meanMs: number | null } | null;
};
