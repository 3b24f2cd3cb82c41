import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { DiskSpace } from "./space/disk-space.ts";
import type { MemorySpace } from "./space/memory-space.ts";

/** An event that a store reports for the log. `what` is a human-readable description. */
export interface StorageEvent {
  /**
   * - `copyDamaged`: a copy of the metadata did not verify, and was repaired.
   * - `indexRestored`: a part of the stored index was damaged, and nothing is lost.
   * - `distrusted`: a peer's objects may be incomplete.
   * - `markFailed`: the high-water mark could not be written, so a later loss may go undetected.
   * - `notClean`: the final checkpoint could not be written, so the next open replays the log.
   * - `valueDamaged`: a value of an ensemble is missing or damaged.
   * - `compactionFailed`: space in the log or the database could not be freed.
   * - `scrubFailed`: the stored data could not be verified.
   * - `salvaged`: LevelDB had damaged blocks, and was rebuilt from its valid records.
   * - `migration`: the start, progress or end of a migration from an earlier format.
   */
  readonly type:
    | "copyDamaged"
    | "indexRestored"
    | "distrusted"
    | "markFailed"
    | "notClean"
    | "valueDamaged"
    | "compactionFailed"
    | "scrubFailed"
    | "salvaged"
    | "migration";
  readonly what: string;
}

/** The sizes that shape a store's work. Tests and the simulator use small ones. */
export interface Tuning {
  /** A checkpoint begins when this much was written since the last one. Bytes other than large values count eightfold. A log file has about this size. */
  readonly checkpointBytes: number;
  /** A value of at least this length is written after the records of its frame, and its record holds only its place. */
  readonly largeValueBytes: number;
  /** The size of the object cache. */
  readonly cacheBytes: number;
}

export const defaultTuning: Tuning = { checkpointBytes: 32 * 2 ** 20, largeValueBytes: 2048, cacheBytes: 32 * 2 ** 20 };

export interface StorageOptions {
  readonly cluster: string;
  readonly node: NodeName;
  /** Paces reads, and starts the scrub after each open. Without a clock, only a call of `Store.scrub` starts one. */
  readonly clock?: Clock | undefined;
  readonly tuning?: Partial<Tuning> | undefined;
  /** The gauge of the file system, which the store tells about its writes. */
  readonly space?: DiskSpace | undefined;
  /** The gauge of the process's memory, which the store tells about its indexes. */
  readonly memorySpace?: MemorySpace | undefined;
  readonly onEvent?: ((event: StorageEvent) => void) | undefined;
}
