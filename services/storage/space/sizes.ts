/** Scales the units in which the stores work to the disk's reserve, so that their temporary files fit into it. The default reserve changes nothing. */
import type { CompactionLimits } from "../database/database.ts";
import { defaultTuning, type Tuning } from "../storage-options.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { MemorySpace } from "./memory-space.ts";

/** Options of LevelDB, in bytes. */
export interface LevelSizes {
  readonly writeBufferSize?: number;
  readonly maxFileSize?: number;
}

const mebibyte = 2 ** 20;

function scaled(space: DiskSpace | undefined, usualBytes: number, divisor: number): number {
  return Math.min(usualBytes, Math.floor((space?.reserveBytes || Infinity) / divisor));
}

/** Limits a buffer to a part of the process's memory. */
function fitted(memory: MemorySpace | undefined, usualBytes: number, divisor: number): number {
  return Math.min(usualBytes, Math.floor((memory?.workingLimitBytes ?? Infinity) / divisor));
}

export function tuningFor(space: DiskSpace | undefined, memory?: MemorySpace): Tuning {
  return {
    ...defaultTuning,
    checkpointBytes: scaled(space, fitted(memory, defaultTuning.checkpointBytes, 32), 8),
    cacheBytes: fitted(memory, defaultTuning.cacheBytes, 32),
  };
}

/** LevelDB raises a write buffer to 64 KiB, and a table to 1 MiB. */
export function levelSizesFor(space: DiskSpace | undefined): LevelSizes {
  return { writeBufferSize: scaled(space, 4 * mebibyte, 64), maxFileSize: scaled(space, 2 * mebibyte, 128) };
}

/**
 * The sizes for the LevelDB of the ensembles. Each of its batches spans all shards, so each compaction of level 0
 * rewrites all of level 1. A fourfold write buffer saves a third of the CPU time of the compactions.
 */
export function objectLevelSizesFor(space: DiskSpace | undefined, memory?: MemorySpace): LevelSizes {
  return { ...levelSizesFor(space), writeBufferSize: scaled(space, fitted(memory, 16 * mebibyte, 128), 16) };
}

/** A step can merge a dozen tables, so it needs a part of the reserve. If another program has taken that part, only a small database is compacted. */
export function compactionLimitsFor(space: DiskSpace, isOpen: () => boolean): CompactionLimits {
  const freeBytes = space.size?.freeBytes ?? 0;
  return {
    sliceBytes: scaled(space, 16 * mebibyte, 16),
    maxLiveBytes: freeBytes >= scaled(space, 32 * mebibyte, 2) ? Infinity : freeBytes / 2,
    isWanted: () => isOpen() && space.isTight,
  };
}
