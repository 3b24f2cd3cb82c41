/** Orders the background work of an open store: it completes snapshots, compacts the log and the database, and frees deleted ensembles. */
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import { Compaction, type CompactionPorts } from "./compaction.ts";
import type { StoredIndex } from "./snapshot/stored-index.ts";
import type { DiskSpace } from "./space/disk-space.ts";
import { compactionLimitsFor } from "./space/sizes.ts";
import type { EnsembleIndex } from "./index/ensemble-index.ts";
import { isSparse, pack, type Slack } from "./index/packing.ts";
import type { MemorySpace } from "./space/memory-space.ts";

/** Deleted chunks that take less than this share of the free space are left to the database's own compactions. */
const ampleShare = 1 / 16;
/** The stored index is written again, and its old chunks are freed, when the rows have shrunk to this share. */
const shrunkShare = 3 / 5;
const minShrunkBytes = 65_536;

export interface UpkeepPorts extends Omit<CompactionPorts, "check"> {
  readonly stored: StoredIndex;
  readonly space: DiskSpace | undefined;
  readonly memory?: MemorySpace | undefined;
  failed(error: unknown): void;
}

export class Upkeep {
  readonly #ports: UpkeepPorts;
  readonly #compaction: Compaction;
  #queue: Promise<unknown> = Promise.resolve();
  #isDue = false;
  #isStopped = false;
  #isShrinkDue = false;
  /** The largest size of the rows since the stored index was last shrunk. */
  #peakRowBytes = 0;

  constructor(ports: UpkeepPorts) {
    this.#ports = ports;
    this.#compaction = new Compaction({ ...ports, check: this.#check });
  }

  /** Does the next piece of the work that is due. Each checkpoint calls this, so the work goes on until none is left. */
  schedule(): void {
    const { writer, stored, tuning, space } = this.#ports;
    space?.holdBack(stored.neededBytes);
    this.shrink();
    if (this.#isDue) return;
    this.#isDue = true;
    this.#run(async () => {
      this.#isDue = false;
      // A full disk may have no room for a round. `reclaim` compacts it in steps that fit.
      if (space?.isFull !== true) await this.#compaction.round();
      if (stored.isPending) await writer.checkpoint();
      else if (stored.uncompactedBytes < ampleShare * (space?.size?.freeBytes ?? Infinity)) stored.uncompactedBytes = 0;
      else if (stored.uncompactedBytes > tuning.checkpointBytes / 2) await this.#compactChunks();
    }).catch((error: unknown) => (this.#isStopped ? undefined : this.#ports.failed(error)));
  }

  /** Frees the memory and the stored rows of removed keys, if they are many. */
  shrink(): void {
    const { contents } = this.#ports;
    if (this.#isShrinkDue || (this.#sparseIndexes().length === 0 && !this.#hasShrunk())) return;
    this.#isShrinkDue = true;
    // The queue keeps rows from moving during a compaction, which holds their addresses.
    this.#run(async () => {
      this.#isShrinkDue = false;
      const pause = (): Promise<void> => {
        contents.memory.invalidate();
        return contents.db.pause().then(this.#check);
      };
      for (const index of this.#sparseIndexes()) await pack(index, pause);
      contents.memory.invalidate();
      if (!this.#hasShrunk()) return;
      this.#peakRowBytes = contents.rowBytes;
      if (!(await this.#packIndex())) await this.#compactChunks();
    }).catch((error: unknown) => (this.#isStopped ? undefined : this.#ports.failed(error)));
  }

  /** See `Compaction.pressure`. */
  pressure(bytes: number): Promise<void> | undefined {
    return this.#compaction.pressure(bytes);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#queue;
  }

  /** Implements `Storage.release`. */
  release(ensemble: EnsembleName, hasRemoved: boolean): Promise<void> {
    const { contents, writer } = this.#ports;
    return this.#run(async () => {
      const index = contents.of(ensemble);
      if (index.rows.count > 0) return;
      // The ensemble's removals must reach the database before its index is dropped, and its frames must leave the newest log file.
      if (hasRemoved || index.hasChanges) await Promise.all([writer.roll(), writer.checkpoint()]);
      if (index.rows.count === 0 && !index.hasChanges) contents.drop(ensemble);
      if (!hasRemoved) return;
      await this.#compaction.afterDeletion();
      await this.#packIndex();
    });
  }

  /** Implements `Storage.reclaim`. @returns false if it may have left garbage. */
  reclaim(space: DiskSpace): Promise<boolean> {
    const { contents, writer } = this.#ports;
    return this.#run(async () => {
      await Promise.all([writer.roll(), writer.checkpoint()]);
      await this.#compaction.pack(space);
      if (space.isTight) await this.#packIndex();
      const limits = compactionLimitsFor(space, () => !this.#isStopped);
      return limits.isWanted() && (await contents.db.compactAll?.(limits)) !== false;
    });
  }

  #sparseIndexes(): EnsembleIndex[] {
    const { contents, tuning, memory } = this.#ports;
    const slack: Slack =
      memory?.isFilling === true ? { bytes: 0, share: 1 / 12 } : { bytes: tuning.checkpointBytes / 32, share: 1 / 3 };
    return [...contents.ensembles.values()].filter((index) => isSparse(index, slack));
  }

  #hasShrunk(): boolean {
    const { rowBytes } = this.#ports.contents;
    this.#peakRowBytes = Math.max(this.#peakRowBytes, rowBytes);
    const minBytes = Math.max(minShrunkBytes, this.#ports.tuning.checkpointBytes / 8);
    return rowBytes < Math.min(shrunkShare * this.#peakRowBytes, this.#peakRowBytes - minBytes);
  }

  /** Replaces the stored index by a new snapshot, if that frees space. @returns whether it has. */
  async #packIndex(): Promise<boolean> {
    const { writer, stored } = this.#ports;
    if (!stored.hasGarbage || !stored.hasRoom) return false;
    if (!stored.isPending) stored.renew();
    await writer.completeSnapshot(this.#check);
    await this.#compactChunks();
    return true;
  }

  /** Frees the space of the deleted chunks at once. That doubles what LevelDB writes for a snapshot. */
  async #compactChunks(): Promise<void> {
    const { contents, stored, space } = this.#ports;
    const { obsoleteRanges, uncompactedBytes } = stored;
    for (const range of obsoleteRanges) {
      this.#check();
      await contents.db.compact(range);
    }
    stored.uncompactedBytes -= uncompactedBytes;
    space?.measure();
    space?.holdBack(stored.neededBytes);
  }

  #run<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(() => (this.#check(), work()));
    this.#queue = done.catch(() => undefined);
    return done;
  }

  readonly #check = (): void => {
    if (this.#isStopped) throw new QuorateError("CLOSED", "the store is closed");
  };
}
