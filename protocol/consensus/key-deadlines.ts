/** The port through which a leader keeps the deadlines of expiring entries in its store's index. Nothing is durable. */

/** A time has 43 bits, which is 278 years, and a tag has 21. */
export const maxDueMs = 2 ** 43 - 1;
export const maxTag = 2 ** 21 - 1;

export interface KeyDeadline {
  /** A whole number from 0 to `maxDueMs`. */
  readonly dueMs: number;
  /** A whole number from 1 to `maxTag`, which means nothing to the store. */
  readonly tag: number;
}

export interface DueSearch {
  readonly nowMs: number;
  /** The keys with these tags count as due, in the parts of the index that the search visits. */
  readonly tags: ReadonlySet<number>;
  readonly limit: number;
}

/** A deadline stays with its key when that is overwritten, and ends when the key is removed. */
export interface KeyDeadlines {
  get(key: string): KeyDeadline | undefined;
  /** @returns false if the index lacks the key. */
  set(key: string, deadline: KeyDeadline): boolean;
  /** @returns the deadline that the key had. */
  delete(key: string): KeyDeadline | undefined;
  clear(): void;
  /** Finds keys that are due, with a bounded amount of work. @returns null if there is nothing left to visit. */
  findDue(search: DueSearch): string[] | null;
  /** Makes the next searches visit all keys once, whatever their times. */
  revisit(): void;
  /** Yields the keys with these tags. The index must not change meanwhile. */
  keysWith(tags: ReadonlySet<number>): Iterable<string>;
}
