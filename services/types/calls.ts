/** The public types of the options and entries that the calls of all features share. */

/**
 * The options of every call.
 *
 * A call that takes them can reject with INVALID_ARGUMENT (a bad argument or option), CANCELLED (`signal` aborted) and
 * CLOSED (the client or node was closed). A client's call can also reject with FORBIDDEN (a right is missing) and
 * SPLIT_CLUSTER (two clusters have the same name).
 */
export interface CallOptions {
  /**
   * The maximum duration of the call, in milliseconds, above 0 and at most 2,147,483,647. Default: the client's
   * timeout, unless the call states another.
   */
  readonly timeoutMs?: number | undefined;
  /** Cancels the call. A write that was already sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
}

/** A key with its value, as a read or a write returns it. */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /**
   * An opaque token for `update` and `safeDelete`. Each write of the key changes it, and a change of leader does not.
   */
  readonly version: string;
  /** The approximate remaining time to live, in milliseconds. Absent if the entry has no time to live. */
  readonly expiresInMs?: number;
}
