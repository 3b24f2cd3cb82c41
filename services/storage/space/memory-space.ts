/**
 * Tracks the memory of a node's process, and decides whether it has room for new keys. docs/internals/STORAGE.md has
 * the thresholds.
 *
 * The indexes are counted exactly. The rest of the process is measured, but counts as at least the _working memory_,
 * because a node that is idle now must survive a burst of requests, an election or a start.
 */
import { keyOverheadBytes, type MemoryRoom, memoryLevels } from "#protocol/cluster/room";
import type { EnsembleName } from "#protocol/identifiers";
import { minMemoryLimitBytes } from "#protocol/settings";
import type { Priority } from "./disk-space.ts";

/** The port to the memory of a process. */
export interface ProcessMemory {
  limitBytes(): number;
  /** The anonymous memory, which the kernel cannot evict. */
  usedBytes(): number;
  /** Whether an application shares the process, and has set no limit. Its memory then causes no refusal. */
  isShared(): boolean;
  /** The least limit that is enforced. All fixed sizes are multiples of it, so tests can scale them down. */
  readonly minLimitBytes?: number;
}

export interface IndexMemory {
  /** What the indexes take now, including the freed pages that they will use again. */
  readonly heldBytes: number;
  /** What each index needs, whether its member leads or follows. */
  readonly byEnsemble: ReadonlyMap<EnsembleName, number>;
}

/** Garbage must not switch writes off and on, so the lowest of this many measurements counts. */
const settleTicks = 4;
/** How far a write may reach into the reserve. */
const shares = { usual: 1 / 4, urgent: 1 / 2 };

/** Estimates the memory that a new key takes. */
export const memoryBytesOf = (key: string): number => keyOverheadBytes + Buffer.byteLength(key);

export class MemorySpace {
  limitBytes = Infinity;
  /** The last measurement of the process. */
  usedBytes = 0;
  /** What all indexes need. */
  indexBytes = 0;
  /** True from the moment at which no room is left for keys, until there is clearly some again. */
  isFull = false;
  /** Whether an operator should be warned. */
  isFilling = false;
  /** Whether the memory would not be full, or not be filling, without its keys. */
  isDueToKeys = false;
  readonly #process: ProcessMemory;
  readonly #minLimitBytes: number;
  readonly #listeners: (() => void)[] = [];
  #indexes = (): IndexMemory => ({ heldBytes: 0, byEnsemble: new Map() });
  /** The recent measurements of the process, without its indexes. */
  #otherBytes: number[] = [];
  /** The room for keys when the indexes were last counted, and what was admitted since. */
  #roomBytes = Infinity;
  #admittedBytes = 0;

  constructor(process: ProcessMemory) {
    this.#process = process;
    this.#minLimitBytes = process.minLimitBytes ?? minMemoryLimitBytes;
    this.tick();
  }

  /** False if the limit is unknown, or below what an empty node needs. Every key has room then. */
  get isEnforced(): boolean {
    return this.limitBytes >= this.#minLimitBytes && this.limitBytes < Infinity;
  }

  /** The limit from which all sizes are derived. */
  get workingLimitBytes(): number {
    return Math.max(this.limitBytes, this.#minLimitBytes);
  }

  /** The most that the indexes may take: the limit less the working memory. */
  get capacityBytes(): number {
    const limit = this.workingLimitBytes;
    const unit = this.#minLimitBytes;
    return Math.max(limit / 4, (3 / 4) * limit - (3 / 2) * unit, (7 / 8) * limit - 3 * unit);
  }

  /** The measured process stays this far below the limit. */
  get reserveBytes(): number {
    return this.workingLimitBytes / 8;
  }

  /** The room for new keys. It is negative within the reserve. */
  get freeBytes(): number {
    return this.#roomBytes - this.#admittedBytes;
  }

  /** Whether the process has less than twice the reserve left. */
  get isTight(): boolean {
    return this.usedBytes > this.workingLimitBytes - 2 * this.reserveBytes;
  }

  /** Called by the store when it has loaded its indexes. */
  watch(indexes: () => IndexMemory): void {
    this.#indexes = indexes;
    this.tick();
  }

  /** Calls `listener` after each tick, and at once when `isFull` changes. */
  listen(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Describes the memory for the planner. */
  room(): MemoryRoom | undefined {
    if (!this.isEnforced) return undefined;
    const exact = (bytes: number): number => Math.min(Math.max(0, Math.floor(bytes)), Number.MAX_SAFE_INTEGER);
    return { freeBytes: this.isFull ? 0 : exact(this.freeBytes), capacityBytes: exact(this.capacityBytes) };
  }

  indexes(): IndexMemory["byEnsemble"] {
    return this.#indexes().byEnsemble;
  }

  /** Counts a key that is about to be added. @returns false, and counts nothing, if there is no room for it. */
  admit(bytes: number, priority: Priority): boolean {
    const { reserveBytes } = this;
    if (this.freeBytes - bytes < -shares[priority] * reserveBytes) return false;
    this.#admittedBytes += bytes;
    if (this.isFull || this.freeBytes >= 0) return true;
    this.isFull = true;
    this.isFilling = true;
    for (const listener of this.#listeners) listener();
    return true;
  }

  /** Called periodically. */
  tick(): void {
    const { heldBytes, byEnsemble } = this.#indexes();
    this.limitBytes = this.#process.limitBytes();
    this.usedBytes = this.#process.usedBytes();
    this.indexBytes = [...byEnsemble.values()].reduce((sum, bytes) => sum + bytes, 0);
    this.#otherBytes = [...this.#otherBytes, this.usedBytes - heldBytes].slice(-settleTicks);
    this.#admittedBytes = 0;
    this.#judge();
    for (const listener of this.#listeners) listener();
  }

  #judge(): void {
    const { capacityBytes, indexBytes, limitBytes } = this;
    if (!this.isEnforced) {
      this.#roomBytes = Infinity;
      this.isFull = false;
      this.isFilling = limitBytes < Infinity;
      return;
    }
    const counted = capacityBytes - indexBytes;
    const measured = Math.min(counted, limitBytes - this.reserveBytes - Math.min(...this.#otherBytes) - indexBytes);
    const gapBytes = memoryLevels.repair * capacityBytes;
    this.#roomBytes = this.#process.isShared() ? counted : measured;
    this.isFull = this.#roomBytes < (this.isFull ? gapBytes : 0);
    this.isFilling = measured < memoryLevels.short * capacityBytes + (this.isFilling ? gapBytes : 0);
    const surplusBytes = this.isFull ? this.#roomBytes : measured - memoryLevels.short * capacityBytes;
    this.isDueToKeys = surplusBytes + indexBytes >= gapBytes;
  }
}
