/** The size of one member's copy of an ensemble. */
export interface EnsembleSize {
  /** The number of entries. Locks and counters are not included. */
  readonly keys: number;
  /** The number of deleted keys and released locks whose tombstones are not reaped yet. */
  readonly tombstones: number;
  /**
   * The bytes of all stored keys and values, including locks, counters and tombstones. The files on disk are larger.
   */
  readonly bytes: number;
  /** The number of counters. It is absent if there is none. */
  readonly counters?: number;
}
