/** The means by which a test moves the time of TTLs forward. A real node has none. */
export interface TimeSkips {
  /** The time that has been skipped so far. All nodes of a cluster must return the same, also after a restart. */
  skippedMs(): number;
  /** Each leader adds a function, which deletes the entries that are due, and returns whether none is left. */
  readonly leaders: Set<() => boolean>;
}
