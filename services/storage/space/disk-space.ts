/**
 * Tracks the free space of a node's file system, and decides which writes it has room for. docs/internals/STORAGE.md has the thresholds.
 *
 * A write makes no system call. Its size is subtracted from the last measurement, and the file system is measured again after each small part of
 * the reserve, so fast writers cannot overrun the reserve between two measurements.
 */
import { type DiskRoom, recordOverheadBytes } from "#protocol/cluster/room";
import type { Clock } from "#protocol/ports";

export interface VolumeSize {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** The port to the file system of a data directory. It returns undefined if the size is unknown. */
export type Volume = () => VolumeSize | undefined;

/**
 * - `usual`: a value that other replicas can store without this one.
 * - `urgent`: a value without which a read, a lock or an election could not finish.
 */
export type Priority = "usual" | "urgent";

export interface DiskSpaceOptions {
  readonly volume: Volume;
  readonly clock: Clock;
  /** The setting `diskReserveBytes`. */
  readonly reserveBytes: number;
  readonly onWrite?: (bytes: number) => void;
}

interface Sample {
  readonly atMs: number;
  readonly freeBytes: number;
  /** The free bytes, plus all bytes that had been written by then. Only other programs and compactions change this sum. */
  readonly baseBytes: number;
}

/** A LevelDB compaction can temporarily take about 24 MiB, even with its smallest tables. It never takes more than the database has. */
const smallReserveBytes = 32 * 2 ** 20;
/** The temporary files of a compaction must not switch writes off and on. So a change that no write explains counts only after this time. */
const settleMs = 2000;

/** The thresholds, as multiples of the reserve. */
const shares = { tight: 3 / 2, resume: 9 / 8, usual: 3 / 4, urgent: 1 / 16, step: 1 / 32, snapshot: 1 / 4 };

/** Estimates the disk space that a write takes. A key is stored in its frame, in a delta of the index, and in a snapshot. */
export function diskBytesOf(key: string, value: Uint8Array | null): number {
  return recordOverheadBytes + 3 * key.length + (value?.length ?? 0);
}

/** Limits the configured reserve to a quarter of the file system. A file system below 128 MiB gets 32 MiB, and at most half. */
export function reserveFor(configuredBytes: number, totalBytes: number): number {
  return Math.floor(Math.min(configuredBytes, Math.max(totalBytes / 4, Math.min(smallReserveBytes, totalBytes / 2))));
}

export class DiskSpace {
  /** The last measurement. It is undefined as long as none has succeeded. */
  size: VolumeSize | undefined;
  /** The reserve on this file system. It is 0 if the setting is 0, or the size is unknown, and then every write has room. */
  reserveBytes = 0;
  /** True from the moment at which less than the reserve is free, until clearly more has been free for some time. */
  isFull = false;
  readonly #options: DiskSpaceOptions;
  readonly #listeners: (() => void)[] = [];
  #samples: Sample[] = [];
  /** The highest `baseBytes` of the recent samples. */
  #baseBytes = Infinity;
  #writtenBytes = 0;
  #measuredAtBytes = 0;
  /** The bytes that were admitted, but are not written yet. */
  #pendingBytes = 0;
  /** The bytes that the next snapshot of the index needs. */
  #snapshotBytes = 0;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
  }

  /** Whether the reserve is near. The stores then free all the space that they can. */
  get isTight(): boolean {
    return this.isFull || this.#below(shares.tight, 0);
  }

  /** Whether an operator should be warned. */
  get isFilling(): boolean {
    return this.isTight || (this.reserveBytes > 0 && this.#expectedBytes < (this.size?.totalBytes ?? 0) / 20);
  }

  /** The free bytes at which a full disk takes writes again. */
  get resumeBytes(): number {
    return shares.resume * this.reserveBytes + this.heldBytes;
  }

  /** Measures the disk for the planner. The temporary files of a compaction do not count, and admitted writes do. */
  room(): DiskRoom | undefined {
    this.measure();
    const freeBytes = Math.max(0, Math.floor(this.#expectedBytes));
    const exact = (bytes: number): number => Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER);
    return (
      this.size && {
        freeBytes: exact(freeBytes),
        totalBytes: exact(this.size.totalBytes),
        reserveBytes: this.reserveBytes,
      }
    );
  }

  /** The part of the free space that is kept for the next snapshot of the index, because the reserve is too small for it. */
  get heldBytes(): number {
    return this.reserveBytes > 0 ? Math.max(0, this.#snapshotBytes - shares.snapshot * this.reserveBytes) : 0;
  }

  /** Keeps room for a snapshot of this size. Without that room, deletions could not free the space of the old one. */
  holdBack(snapshotBytes: number): void {
    this.#snapshotBytes = snapshotBytes;
  }

  /** Calls `listener` after each tick, and at once when `isFull` changes. */
  listen(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Counts a value that is about to be written. @returns false, and counts nothing, if there is no room for it. */
  admit(bytes: number, priority: Priority): boolean {
    if (this.#below(shares[priority], bytes)) return false;
    this.#pendingBytes += bytes;
    if (!this.isFull && this.#below(1, 0)) this.#setFull(true);
    return true;
  }

  /** Counts bytes that have reached the file system, whether they were admitted or not. */
  wrote(bytes: number): void {
    this.#options.onWrite?.(bytes);
    this.#writtenBytes += bytes;
    this.#pendingBytes = Math.max(0, this.#pendingBytes - bytes);
    const stepBytes = shares.step * this.reserveBytes;
    if (stepBytes > 0 && this.#writtenBytes - this.#measuredAtBytes >= stepBytes) this.measure();
  }

  /** Called periodically. Some admitted writes never happen, so the pending bytes decay. */
  tick(): void {
    this.#pendingBytes /= 2;
    this.measure();
    for (const listener of this.#listeners) listener();
  }

  measure(): void {
    const { volume, clock, reserveBytes } = this.#options;
    const size = volume();
    this.#measuredAtBytes = this.#writtenBytes;
    if (size === undefined) return;
    this.size = size;
    this.reserveBytes = reserveFor(reserveBytes, size.totalBytes);
    const atMs = clock.now();
    // There is no time to wait for a change to settle when the disk is almost exhausted.
    const isExhausted = size.freeBytes < 2 * shares.urgent * this.reserveBytes;
    this.#samples = isExhausted ? [] : this.#samples.filter((sample) => atMs - sample.atMs < settleMs);
    this.#samples.push({ atMs, freeBytes: size.freeBytes, baseBytes: size.freeBytes + this.#writtenBytes });
    this.#baseBytes = Math.max(...this.#samples.map(({ baseBytes }) => baseBytes));
    const staysFull = this.isFull && this.#samples.some(({ freeBytes }) => freeBytes < this.resumeBytes);
    this.#setFull(staysFull || this.#below(1, 0));
  }

  /** The free bytes after all admitted writes. */
  get #expectedBytes(): number {
    return this.#baseBytes - this.#writtenBytes - this.#pendingBytes - this.heldBytes;
  }

  #below(share: number, bytes: number): boolean {
    return this.reserveBytes > 0 && this.#expectedBytes - bytes < share * this.reserveBytes;
  }

  #setFull(isFull: boolean): void {
    if (isFull === this.isFull) return;
    this.isFull = isFull;
    for (const listener of this.#listeners) listener();
  }
}
