/** Orders the background work of an open store: it completes snapshots, compacts the log and the database, and frees deleted ensembles. */
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { Compaction, type CompactionPorts } from "./compaction.ts";
import type { StoredIndex } from "./snapshot/stored-index.ts";
import type { DiskSpace } from "./space/disk-space.ts";
import { compactionLimitsFor } from "./space/sizes.ts";

/** Deleted chunks that take less than this share of the free space are left to the database's own compactions. */
const ampleShare = 1 / 16;

export interface UpkeepPorts extends Omit<CompactionPorts, "check"> {
  readonly stored: StoredIndex;
  readonly space: DiskSpace | undefined;
  failed(error: unknown): void;
}

export class Upkeep {
  readonly #ports: UpkeepPorts;
  readonly #compaction: Compaction;
  #queue: Promise<unknown> = Promise.resolve();
  #isDue = false;
  #isStopped = false;

  constructor(ports: UpkeepPorts) {
    this.#ports = ports;
    this.#compaction = new Compaction({ ...ports, check: this.#check });
  }

  /** Does the next piece of the work that is due. Each checkpoint calls this, so the work goes on until none is left. */
  schedule(): void {
    const { writer, stored, tuning, space } = this.#ports;
    space?.holdBack(stored.neededBytes);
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
      if (index.rows.count === 0 && !index.hasChanges) contents.ensembles.delete(ensemble);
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

  /** Replaces the stored index by a new snapshot, if that frees space. */
  async #packIndex(): Promise<void> {
    const { writer, stored } = this.#ports;
    if (!stored.hasGarbage || !stored.hasRoom) return;
    if (!stored.isPending) stored.renew();
    await writer.completeSnapshot(this.#check);
    await this.#compactChunks();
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
