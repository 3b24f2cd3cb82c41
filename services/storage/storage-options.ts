import type { NodeName } from "#machines/protocol/identifiers";

/** What a store noticed, for logs. `what` is for people. */
export interface StorageEvent {
  /**
   * `copyDamaged`: a copy of the save file did not verify and was repaired. `segmentRestored`: a damaged segment of
   * a tree was made again from its objects. `distrusted`: a peer's objects may be incomplete.
   * `markFailed`: the high-water mark could not be written; later loss may go unnoticed. `notClean`: what a clean stop leaves
   * could not be written; the next open reads all segments. `valueDamaged`: a value of this ensemble is missing or damaged.
   * `compactionFailed`: space in the value log could not be freed. `salvaged`: LevelDB had damaged blocks, and was made again.
   * `migration`: the begin, the progress or the end of a migration from an earlier format.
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
  /** Made when it does not exist. */
  readonly dir: string;
  readonly cluster: string;
  readonly node: NodeName;
  readonly onEvent?: ((event: StorageEvent) => void) | undefined;
}
