/** Says how many bytes of replicas a node can take (M10 of docs/operations/PLACEMENT.md). */
import type { EnsembleSize } from "../consensus/size.ts";

/** A node's file system. */
export interface DiskRoom {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The disk is full when fewer bytes are free. */
  readonly reserveBytes: number;
}

/**
 * The levels of free space, in ascending order. The gaps between them keep a replica from moving back and forth.
 * - `abandon`: a running copy that would end below it is abandoned.
 * - `repair`: a missing replica, or that of a leaving node, must leave this much.
 * - `short`: below it, a node gives replicas away. Health warns with `disk-filling` at the same level.
 * - `ample`: every other move must leave this much.
 */
export type RoomLevel = "abandon" | "repair" | "short" | "ample";

/** Each level is the larger of a multiple of the reserve and a share of the file system. */
const levels: Readonly<Record<RoomLevel, readonly [reserves: number, share: number]>> = {
  abandon: [9 / 8, 0],
  repair: [5 / 4, 0],
  short: [3 / 2, 0.05],
  ample: [7 / 4, 0.06],
};

/** The estimated size of a key's frame entry, record and rows of the stored index, without the key itself. */
export const recordOverheadBytes = 256;

/** Returns the free bytes above a level, which are negative below it. A disk of unknown size has room for everything. */
export function bytesAbove(disk: DiskRoom | undefined, level: RoomLevel): number {
  if (disk === undefined) return Infinity;
  const [reserves, share] = levels[level];
  const { freeBytes, totalBytes, reserveBytes } = disk;
  return freeBytes - (reserveBytes === 0 ? 0 : Math.max(reserves * reserveBytes, share * totalBytes));
}

/** Returns the disk as it is after these bytes were written. */
export function afterWriting(disk: DiskRoom | undefined, bytes: number): DiskRoom | undefined {
  return disk && { ...disk, freeBytes: disk.freeBytes - bytes };
}

/** Estimates the disk space of a copy. An eighth is added for garbage, and for the writes during a move. */
export function copyBytesOf({ keys, counters = 0, tombstones, bytes }: EnsembleSize): number {
  return Math.ceil((9 / 8) * (bytes + recordOverheadBytes * (keys + counters + tombstones)));
}

/** The memory that a node has for the indexes of its ensembles. */
export interface MemoryRoom {
  readonly freeBytes: number;
  readonly capacityBytes: number;
}

/** The memory that one member's index of an ensemble takes. */
export interface IndexSize {
  readonly name: string;
  readonly bytes: number;
}

/** The levels of free memory, as shares of the capacity. Health warns with `memory-filling` below `short`. */
export const memoryLevels: Readonly<Record<RoomLevel, number>> = {
  abandon: 1 / 64,
  repair: 1 / 16,
  short: 1 / 4,
  ample: 5 / 16,
};

/** The estimated memory of a key in an index, without the key itself. */
export const keyOverheadBytes = 100;

/** Like `bytesAbove`, for memory. */
export function memoryAbove(memory: MemoryRoom | undefined, level: RoomLevel): number {
  return memory === undefined ? Infinity : memory.freeBytes - memoryLevels[level] * memory.capacityBytes;
}

/** Returns the memory as it is after an index of this size was added. */
export function afterIndexing(memory: MemoryRoom | undefined, bytes = 0): MemoryRoom | undefined {
  return memory && { ...memory, freeBytes: memory.freeBytes - bytes };
}

/** Bounds the memory of a copy whose members have not reported it. A key has at most 1 KiB. */
export function indexBytesOf({ keys, tombstones, bytes }: EnsembleSize): number {
  return keyOverheadBytes * (keys + tombstones) + Math.min(bytes, 1024 * (keys + tombstones));
}
