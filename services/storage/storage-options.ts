import type { NodeName } from "#machines/protocol/identifiers";
import type { Clock } from "#machines/protocol/ports";

/** An event that a store reports for the log. `what` is a human-readable description. */
export interface StorageEvent {
  /**
   * - `copyDamaged`: a copy of the metadata did not verify, and was repaired.
   * - `segmentRestored`: a damaged tree segment was rebuilt from its objects.
   * - `distrusted`: a peer's objects may be incomplete.
   * - `markFailed`: the high-water mark could not be written, so a later loss may go undetected.
   * - `notClean`: the clean marker could not be written, so the next open scans all segments.
   * - `valueDamaged`: a value of an ensemble is missing or damaged.
   * - `compactionFailed`: space in the value log could not be freed.
   * - `salvaged`: LevelDB had damaged blocks, and was rebuilt from its valid records.
   * - `migration`: the start, progress or end of a migration from an earlier format.
   */
  readonly type:
    | "copyDamaged"
    | "segmentRestored"
    | "distrusted"
    | "markFailed"
    | "notClean"
    | "valueDamaged"
    | "compactionFailed"
    | "salvaged"
    | "migration";
  readonly what: string;
}

export interface StorageOptions {
  /** The data directory. It is created if it does not exist. */
  readonly dir: string;
  readonly cluster: string;
  readonly node: NodeName;
  /** Paces the compactions of the value log. Without a clock, each starts as soon as it is due. */
  readonly clock?: Clock | undefined;
  readonly onEvent?: ((event: StorageEvent) => void) | undefined;
}
