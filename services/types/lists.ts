/** The public types of lists and snapshots. */
import type { CallOptions, Entry } from "./calls.ts";

/**
 * Selects one key, all keys with a prefix, or the range from `start` (inclusive) to `end` (exclusive). Keys are ordered
 * by their UTF-8 bytes.
 */
export type Selector =
  | { readonly key: string }
  | { readonly prefix: string }
  | { readonly start?: string | undefined; readonly end?: string | undefined };

export interface ListOptions extends CallOptions {
  /** The maximum number of entries. Default: no limit. */
  readonly limit?: number | undefined;
  /** Lists the keys in descending order. */
  readonly reverse?: boolean | undefined;
  /**
   * Continues after this `Listing.cursor`. It may come from another process, but needs the same selector and direction.
   */
  readonly cursor?: string | undefined;
  /** If false, entries have only a key and a version, and `value` is undefined. */
  readonly values?: boolean | undefined;
}

/**
 * The result of `list`. It reads pages on demand. Each page is one point in time, but two pages can show different
 * ones. A list of up to 200 entries, with up to 128 KiB of keys and values, is one page.
 */
export interface Listing<T> extends AsyncIterable<Entry<T>> {
  /** The position after the last entry that was read. Pass it as `ListOptions.cursor` to continue there. */
  readonly cursor: string;
  /**
   * Whether the entries that were read so far are from one point in time. It is false once a second page was read,
   * because a write may lie between them.
   */
  readonly isConsistent: boolean;
  /** Reads all entries into an array. It rejects with the errors of `EnsembleClient.list`. */
  toArray(): Promise<Entry<T>[]>;
}

/** The contents of an ensemble at one point in time, without the entries that belong to a session. */
export interface Snapshot<T> {
  readonly entries: readonly Entry<T>[];
  readonly counters: Readonly<Record<string, number>>;
  /**
   * The leader's epoch at that time. Later leaders have higher epochs. Versions and fencing tokens are ordered by epoch
   * first.
   */
  readonly epoch: number;
}
