/** The public types of the eventually consistent ring. */
import type { NodeName } from "#protocol/identifiers";
import type { RingTerm } from "#protocol/ring/ring-key";
import type { Stamp } from "#protocol/ring/ring-stamp";
import type { CallOptions } from "./calls.ts";

/** The quorum sizes of ring requests. A vnode is the replica of one partition of the ring. */
export interface RingOptions {
  /** The number of vnodes that store a key. Default: 3. */
  readonly n?: number | undefined;
  /** The number of vnodes that must reply to a read. Default: a majority of `n`. */
  readonly r?: number | undefined;
  /**
   * The number of vnodes that must reply to a write, from different nodes if the cluster has that many. Default: a
   * majority of `n`.
   */
  readonly w?: number | undefined;
  /**
   * How many of the `r` replies must come from primaries, as opposed to fallbacks. Default: the smaller of `r` and
   * `n - 1`.
   */
  readonly pr?: number | undefined;
  /**
   * How many of the `w` replies must come from primaries, as opposed to fallbacks. Default: the smaller of `w` and
   * `n - 1`.
   */
  readonly pw?: number | undefined;
}

export type RingCallOptions = CallOptions & RingOptions;

export interface VnodePlace {
  /** The partition's id, in decimal. */
  readonly partition: string;
  /** The node that replied for the partition. */
  readonly node: NodeName;
  /** Whether that node is a fallback for the partition's owner, which is down. */
  readonly fallback: boolean;
  /**
   * In an answer to `get` or `command`, the timestamp of the write that stored the value or deleted the key. Stamps are
   * ordered by `ms`, then `count`, then `writer`. Absent if the vnode knows no write of the key.
   */
  readonly stamp?: Stamp;
}

/**
 * The reply of one vnode. Source: riak_core "Quorum Requests": `{ok, P}`, `{not_found, P, Key}`,
 * `{found, P, {Key, Value}}`.
 */
export type VnodeAnswer<T = unknown> =
  | (VnodePlace & { readonly status: "ok" })
  | (VnodePlace & { readonly status: "notFound"; readonly key: RingTerm })
  | (VnodePlace & { readonly status: "found"; readonly key: RingTerm; readonly value: T })
  | (VnodePlace & { readonly status: "error"; readonly reason: string });

/**
 * The calls for one bucket of the eventually consistent ring (docs/guides/RING.md). Each call but `read` returns the
 * replies of the vnodes. A request that misses its quorum rejects with a `RingError`, and impossible quorum sizes give
 * N_VAL_VIOLATION.
 */
export interface Ring<T = unknown> {
  readonly bucket: RingTerm;
  /**
   * Returns the newest value among `r` answers, or `undefined` if the newest answer is a deletion or there is none.
   * @throws RingError UNAVAILABLE, TIMEOUT; QuorateError CORRUPT if the newest value cannot be decoded.
   */
  read(key: RingTerm, options?: RingCallOptions): Promise<T | undefined>;
  /**
   * Reads a key from `r` vnodes. Their values can differ, and the newest comes first.
   * @throws RingError UNAVAILABLE, TIMEOUT.
   */
  get(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /** Reads a key, and returns what `resolve` makes of the replies. */
  get<V>(
    key: RingTerm,
    options: RingCallOptions & { readonly resolve: (answers: VnodeAnswer<T>[]) => V },
  ): Promise<Awaited<V>>;
  /**
   * Writes a value, and resolves when `w` vnodes have stored it.
   * @throws RingError UNAVAILABLE (not applied), UNKNOWN_OUTCOME (some vnodes may have applied it).
   */
  put(key: RingTerm, value: T, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /**
   * Deletes a key. It also succeeds if the key does not exist.
   * @throws RingError like `put`.
   */
  delete(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /**
   * Checks that `r` of the key's vnodes reply.
   * @throws RingError UNAVAILABLE, TIMEOUT.
   */
  ping(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /**
   * Sends a command of `startNode({ vnodeCommands })` to the key's `n` vnodes, and resolves with `w` replies, ordered
   * by the `stamp` of the value that each handler has seen, newest first. With the default quorums and an `n` of 3 or
   * more, the first reply has seen every write that was acknowledged before the call.
   * A handler that throws is an error of its vnode. The call needs the right to write the whole bucket.
   * @throws RingError UNAVAILABLE (no handler has run), UNKNOWN_OUTCOME (some may have run); INVALID_ARGUMENT for a name
   *   that none of the key's nodes knows.
   * @example
   * const [newest] = await client.ring("limits").command<number>("alice", "hit");
   */
  command<R = unknown>(
    key: RingTerm,
    name: string,
    argument?: unknown,
    options?: RingCallOptions,
  ): Promise<VnodeResult<R>[]>;
  /**
   * Yields, once and in no order, each key of the bucket that two nodes had acknowledged when it began. Keys that are
   * written or deleted meanwhile may or may not appear. `timeoutMs` limits each page, and not the whole list.
   * @throws QuorateError UNAVAILABLE if more than one node is down or refilling.
   * @example
   * for await (const key of client.ring("users").keys()) console.log(key);
   */
  keys(options?: CallOptions): AsyncIterable<RingTerm>;
}

/**
 * Runs once on each vnode that is asked, and again if the request is repeated. Its result, or what its promise resolves
 * with, is that vnode's reply. It may keep state of its own, but cannot write the ring's entries.
 */
export type VnodeCommandHandler = (request: {
  readonly bucket: RingTerm;
  readonly key: RingTerm;
  readonly argument: unknown;
  /** What this vnode has stored under the key, or undefined. */
  readonly value: unknown;
  /** The partition's id, in decimal. */
  readonly partition: string;
  readonly node: string;
  /** Whether this node stands in for the partition's owner. */
  readonly fallback: boolean;
  /** The same on all vnodes of one call, and in each repetition of it. */
  readonly requestId: string;
  /** Aborts if the handler still runs at the call's deadline, or when the node stops. */
  readonly signal: AbortSignal;
}) => unknown;

/** The reply of one vnode to `Ring.command`. */
export type VnodeResult<R = unknown> = VnodePlace & { readonly status: "ok"; readonly result: R };
