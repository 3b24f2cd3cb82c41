/**
 * The real store on a simulated disk, for one start of a node. It shows the disk's observer which objects have become
 * durable.
 */
import { sameBallot } from "#protocol/consensus/ballot";
import type { EnsembleName } from "#protocol/identifiers";
import type { OpenReport, ReadResult, StorageWatcher, WriteBatch } from "#protocol/ports";
import { isPlaceholder } from "#services/consensus/placeholder";
import type { AttachedDisk } from "#services/storage/disk/memory-disk";
import { DiskSpace, type VolumeSize } from "#services/storage/space/disk-space";
import { urgentRoundMs } from "#services/runtime/housekeeping";
import type { StorageOptions, Tuning } from "#services/storage/storage-options";
import { Store } from "#services/storage/store";
import type { ProcessClock } from "./clock.ts";
import { coldDisk, fetchMsOf } from "./cold-disk.ts";
import { type SimulatedDisk, storeRounds } from "./disk.ts";
import type { SeededRandom } from "./random.ts";

/**
 * Each batch waits for a checkpoint that takes no time, and nothing is cached. So every read sees the disk's damage.
 */
export const promptTuning: Partial<Tuning> = { checkpointBytes: 0, cacheBytes: 0 };

/** Draws sizes at which a short run has many checkpoints, replays and compactions. */
export function drawTuning(random: SeededRandom): Partial<Tuning> {
  const checkpointBytes = random.pick([2048, 8192, 65_536, 2 ** 19]);
  const largeValueBytes = random.pick([4, 64, 300, 2048]);
  return { checkpointBytes, largeValueBytes, cacheBytes: random.pick([0, 0, 2 ** 20]) };
}

/** The reserve of a disk with a limited size. It is far below the setting's minimum, so that little data fills a disk. */
export const reserveBytes = 2 ** 20;

/** Returns the free space of a disk as its node sees it. */
export function spaceOf(disk: SimulatedDisk, totalBytes: number, clock: ProcessClock): DiskSpace {
  const volume = (): VolumeSize => ({ totalBytes, freeBytes: Math.max(0, totalBytes - disk.usedBytes) });
  const space = new DiskSpace({ volume, clock, reserveBytes });
  space.measure();
  return space;
}

function nameOf(write: WriteBatch["objects" | "removed"][number]): string {
  return `${write.ensemble}/${"key" in write ? write.key : write.object.key}`;
}

export class SimulatedStorage extends Store {
  /** The objects that the store has acknowledged since it was opened, and is not replacing, by `ENSEMBLE/KEY`. */
  readonly acknowledged = new Map<string, WriteBatch["objects"][number]>();
  /** Called when the store has acknowledged a batch. */
  onPersisted: ((batch: WriteBatch) => void) | undefined;
  /** The virtual time in which this store reads one object for a copy. It is 0 unless the disk is cold. */
  readonly fetchMs: number;
  /** The number of the disk's syncs that had failed when the store was opened. */
  #earlierFailures = 0;
  /** The newest write of each key, durable or not. */
  readonly #newest = new Map<string, unknown>();
  readonly #disk: SimulatedDisk;
  readonly #attached: AttachedDisk;
  readonly #process: NonNullable<SimulatedDisk["process"]>;
  readonly #onEvent: StorageOptions["onEvent"];

  /** @param readMs the duration of each read of the log (cold-disk.ts). */
  constructor(disk: SimulatedDisk, clock: ProcessClock, options: StorageOptions, readMs = 0) {
    const attached = disk.attach((path) => disk.sync(path));
    const openDatabase: AttachedDisk["openDatabase"] = async (isKnown, wasClosed) => {
      const { db } = await attached.openDatabase(isKnown, wasClosed);
      return { db: { ...db, pause: () => disk.pause() } };
    };
    const cold = readMs > 0 ? coldDisk(attached.files, clock, () => readMs) : { files: attached.files, clock };
    const remove = (path: string): Promise<void> => {
      const removal = cold.files.remove(path);
      disk.removed(path);
      return removal;
    };
    super({ ...attached, openDatabase, files: { ...cold.files, remove } }, { ...options, clock: cold.clock });
    [this.#disk, this.#attached, this.#onEvent] = [disk, attached, options.onEvent];
    this.fetchMs = fetchMsOf(readMs);
    this.#process = { clock, isPrompt: options.tuning?.checkpointBytes === 0, isServing: false };
    if (options.space !== undefined) this.#keep(options.space);
  }

  /** Measures the disk and frees its garbage, as the `SpaceKeeper` does, but keeps no ballast. */
  #keep(space: DiskSpace): void {
    let isReclaiming = false;
    const reclaimed = (): void => void (isReclaiming = false);
    const tick = (): void => {
      this.#process.clock.setTimer(tick, urgentRoundMs);
      if (!this.#process.isServing) return;
      space.tick();
      if (!space.isTight || isReclaiming) return;
      isReclaiming = true;
      this.reclaim().then(reclaimed, reclaimed);
    };
    tick();
  }

  /** Whether a sync has failed, after which the store promises nothing until it is opened again. */
  get hasFailed(): boolean {
    return this.#disk.counts.failed > this.#earlierFailures;
  }

  override async open(watcher?: StorageWatcher): Promise<OpenReport> {
    const disk = this.#disk;
    if (this.#process.clock.isAlive) disk.process = this.#process;
    disk.options.time.settled(storeRounds);
    const report = await super.open(watcher);
    const { plantedRecords: records, plantedNode: manager } = disk;
    if ((records ?? manager) !== undefined)
      await super.persist({ records: records ?? new Map(), objects: [], removed: [], ...(manager && { manager }) });
    disk.plantedRecords = disk.plantedNode = undefined;
    this.#process.isServing = true;
    this.#earlierFailures = disk.counts.failed;
    this.acknowledged.clear();
    disk.reload();
    for (const { ensemble, object } of disk.unsure.splice(0).flatMap(({ objects }) => objects)) {
      const found = this.leaf(ensemble, object.key);
      if (found.kind === "found" && sameBallot(found.entry.ballot, object.ballot))
        disk.options.observer.object(disk.options.node, ensemble, object);
    }
    return report;
  }

  /** Reports each damaged read as an event, so that checkers/store.ts sees it. */
  override read(ensemble: EnsembleName, key: string): ReadResult {
    const read = super.read(ensemble, key);
    if (read.kind === "damaged") this.#onEvent?.({ type: "valueDamaged", what: `${key} of ${ensemble}: ${read.what}` });
    return read;
  }

  override async persist(batch: WriteBatch): Promise<void> {
    const { unsure, counts, options } = this.#disk;
    unsure.push(batch);
    for (const write of [...batch.removed, ...batch.objects]) {
      const name = nameOf(write);
      this.acknowledged.delete(name);
      this.#newest.set(name, write);
      if ("object" in write && isPlaceholder(write.object)) this.#disk.placeholders += 1;
    }
    await super.persist(batch);
    this.onPersisted?.(batch);
    for (const write of batch.objects) {
      const name = nameOf(write);
      if (this.#newest.get(name) === write) this.acknowledged.set(name, write);
    }
    unsure.splice(unsure.indexOf(batch), 1);
    counts.commits += 1;
    for (const { ensemble, object } of batch.objects) options.observer.object(options.node, ensemble, object);
  }

  override verify(ensemble: EnsembleName): Promise<string[]> {
    return this.#after(200).then(() => super.verify(ensemble));
  }

  override close(): Promise<void> {
    this.#process.isServing = false;
    this.#disk.options.time.settled(storeRounds);
    return super.close();
  }

  /** The process dies. No sync of it completes any more. */
  crash(): void {
    this.#attached.cutOff();
    this.#disk.crash();
  }

  #after(delayUs: number): Promise<void> {
    const { time } = this.#disk.options;
    return new Promise((resolve) =>
      time.after(delayUs, () => this.#process.clock.enter(() => resolve(time.settled(storeRounds)))),
    );
  }
}
