/**
 * The store of a node's ensembles, on any `Disk` (docs/internals/STORAGE.md).
 *
 * The store persists a batch in these steps:
 * 1. It is applied to the contents in memory, so reads see it at once.
 * 2. Its peer records are written to the metadata file.
 * 3. Its objects are appended to the log as one frame, with one sync.
 * 4. The high-water mark is written, and `persist` resolves. A later checkpoint (writer.ts) stores their rows of the
 *    index in the database.
 *
 * A crash between steps 2 and 3 leaves newer promises and facts without the turn's objects. These objects were never acknowledged, so losing them is
 * safe, unless the same batch marked a peer as trusted because of them. The next start revokes that trust
 * (`trustedFromTurn` in record-codec.ts).
 */
import { invariant, QuorateError } from "#common/errors";
import type { PeerRecord } from "#protocol/consensus/fact";
import type { EnsembleName } from "#protocol/identifiers";
import type { Ballot } from "#protocol/consensus/ballot";
import type { LeafEntry } from "#protocol/consensus/object";
import type { KeyDeadlines } from "#protocol/consensus/key-deadlines";
import type { KeySum } from "#protocol/operations/key-sum";
import type {
  KeyRange,
  KeyScan,
  LeafResult,
  OpenReport,
  ReadResult,
  ScanResult,
  Storage,
  StorageWatcher,
  WriteBatch,
} from "#protocol/ports";
import type { EnsembleSize } from "#protocol/consensus/size";
import type { InnerPage, SegmentPage } from "#protocol/consensus/tree";
import type { Disk } from "./disk/disk.ts";
import type { EnsembleIndex } from "./index/ensemble-index.ts";
import { scanKeys, sumKeys } from "./key-scans.ts";
import { orConfig } from "./lock/directory-lock.ts";
import { walkLog } from "./log-walk.ts";
import { ReadBudget } from "./log/read-budget.ts";
import { Overlay } from "./objects/overlay.ts";
import { PeerRecords } from "./metadata/peer-records.ts";
import { orUndo, runAll, runTogether } from "../runtime/run-all.ts";
import { type Rest, restsOf } from "./rests.ts";
import { findDamagedChunks } from "./snapshot/checkpoint.ts";
import { diskBytesOf } from "./space/disk-space.ts";
import { tuningFor } from "./space/sizes.ts";
import { closedName, start, type Started } from "./startup.ts";
import type { StorageOptions } from "./storage-options.ts";
import { Upkeep } from "./upkeep.ts";
import { Scrubs } from "./scrubs.ts";
import { selectRows } from "./index/key-ranges.ts";
import { trailerBytes } from "./index/rows.ts";
import type { IndexMemory } from "./space/memory-space.ts";

/** The scrub begins this long after a start, so that it does not delay the first election. */
const scrubDelayMs = 1000;
/** The nodes of a large store finish their starts seconds apart, so the scrub waits once more for each such part of the rows. */
const rowBytesPerDelay = 8 * 2 ** 20;
/** `hashPages` yields to the event loop after this many stale pages, which take a few milliseconds. */
const pagesPerPause = 64;
const absent: LeafResult = { kind: "absent" };

interface Opened extends Started {
  readonly overlay: Overlay;
  readonly upkeep: Upkeep;
  readonly watcher: StorageWatcher | undefined;
  /** False if nothing was persisted since `reclaim` freed all that it could. */
  mayHaveGarbage: boolean;
  wasScrubbed: boolean;
  filesChecked: Promise<void> | undefined;
}

export class Store implements Storage {
  readonly pacing: ReadBudget;
  readonly #disk: Disk;
  readonly #options: StorageOptions;
  #peers: PeerRecords;
  #opened: Opened | undefined;
  #scrubs: Scrubs | undefined;
  /** The steps that close what `open` has opened, last first. */
  #closers: (() => Promise<unknown>)[] = [];

  constructor(disk: Disk, options: StorageOptions) {
    this.pacing = new ReadBudget(options.clock);
    this.#disk = disk;
    this.#options = options;
    this.#peers = new PeerRecords(options.cluster, options.node);
  }

  /** A store may be opened again after a failed write. It then has nothing but what is durable (PROTOCOL R7). */
  async open(watcher?: StorageWatcher): Promise<OpenReport> {
    invariant(this.#opened === undefined, "a store is opened once");
    const closers = [await this.#disk.lock()] as (() => Promise<unknown>)[];
    const tuning = { ...tuningFor(this.#options.space, this.#options.memorySpace), ...this.#options.tuning };
    let opened: Opened | undefined;
    const begin = (): Promise<Started> =>
      start({
        ...this.#options,
        disk: this.#disk,
        tuning,
        onClose: (close) => void closers.unshift(close),
        failed: (error) => void (opened !== undefined && this.#opened === opened && watcher?.failed(error)),
        checkpointed: () => opened?.upkeep.schedule(),
      });
    const started = await orUndo(
      () => orConfig(this.#disk.dir, begin),
      () => runAll(closers),
    );
    const upkeep = new Upkeep({
      ...started,
      tuning,
      space: this.#options.space,
      memory: this.#options.memorySpace,
      damaged: (ensemble, keys) => this.#reportDamage(opened as Opened, ensemble, keys),
      persist: (objects) => this.#persist(opened as Opened, { records: new Map(), objects, removed: [] }),
      failed: (error) => this.#options.onEvent?.({ type: "compactionFailed", what: String(error) }),
    });
    const state = { overlay: new Overlay(), filesChecked: undefined, wasScrubbed: false };
    this.#opened = opened = { ...started, ...state, upkeep, watcher, mayHaveGarbage: true };
    this.#peers = started.peers;
    this.#closers = closers;
    upkeep.schedule();
    const { clock } = this.#options;
    const delayMs = scrubDelayMs * (1 + Math.floor(started.contents.rowBytes / rowBytesPerDelay));
    const failed = (error: unknown): void =>
      this.#options.onEvent?.({ type: "scrubFailed", what: `the scrub has failed, and is repeated: ${String(error)}` });
    this.#scrubs = clock && new Scrubs({ clock, scrub: () => this.scrub(), failed }, delayMs);
    this.#options.memorySpace?.watch(() => this.indexMemory());
    return started.report;
  }

  record(peerLabel: string): PeerRecord | undefined {
    return this.#peers.get(peerLabel);
  }

  labels(): readonly string[] {
    return this.#peers.labels();
  }

  manager(): Uint8Array | undefined {
    return this.#peers.manager.length === 0 ? undefined : this.#peers.manager;
  }

  read(ensemble: EnsembleName, key: string): ReadResult {
    const { contents, overlay } = this.#requireOpen();
    return contents.read(ensemble, key, overlay.get(ensemble, key), this.pacing);
  }

  delaysRead(ensemble: EnsembleName, key: string): boolean {
    if (!this.pacing.isExhausted) return false;
    const { contents, overlay } = this.#requireOpen();
    return contents.needsDisk(ensemble, key, overlay.get(ensemble, key));
  }

  leaf(ensemble: EnsembleName, key: string): LeafResult {
    const entry = this.#index(ensemble).get(key);
    return entry === undefined ? absent : { kind: "found", entry };
  }

  entries(ensemble: EnsembleName, after: string | null, limit: number): LeafEntry[] {
    return this.#index(ensemble).entries(after, limit);
  }

  async scan(ensemble: EnsembleName, keys: KeyScan): Promise<ScanResult> {
    return scanKeys(this.#requireOpen().contents, ensemble, keys);
  }

  firstKey(ensemble: EnsembleName, range: KeyRange): string | undefined {
    const index = this.#opened?.contents.ensembles.get(ensemble);
    if (index === undefined) return undefined;
    const [row] = selectRows(index, { ...range, reverse: false, limit: 1, maxBytes: 0, settledEpoch: 0 }).selected;
    return row === undefined ? undefined : index.rows.key(row);
  }

  async sums(ensemble: EnsembleName, ranges: readonly KeyRange[]): Promise<KeySum[]> {
    const opened = this.#requireOpen();
    return sumKeys(() => this.#requireStill(opened).contents, ensemble, ranges);
  }

  newestBallots(ensemble: EnsembleName): readonly Ballot[] {
    return this.#index(ensemble).newestBallots;
  }

  hasDamage(ensemble: EnsembleName): boolean {
    return this.#requireOpen().damaged.has(ensemble);
  }

  size(ensemble: EnsembleName): EnsembleSize | undefined {
    return this.#opened?.contents.of(ensemble).usage.size;
  }

  indexBytes(): number {
    return [...(this.#opened?.contents.ensembles.values() ?? [])].reduce((sum, index) => sum + index.memoryBytes, 0);
  }

  indexMemory(): IndexMemory {
    return this.#opened?.contents.memory.read() ?? { heldBytes: 0, byEnsemble: new Map() };
  }

  rowBytes(ensemble: EnsembleName): number {
    const rows = this.#opened?.contents.ensembles.get(ensemble)?.rows;
    return rows === undefined ? 0 : rows.usedBytes + trailerBytes * rows.count;
  }

  deadlines(ensemble: EnsembleName): KeyDeadlines | undefined {
    return this.#opened?.contents.ensembles.get(ensemble)?.deadlines;
  }

  scrubAgeMs(): number | undefined {
    return this.#scrubs?.ageMs;
  }

  isEmpty(ensemble: EnsembleName): boolean {
    return this.#index(ensemble).rows.count === 0;
  }

  /** The hash of the whole tree. It is all zeros if the tree is empty. */
  topHash(ensemble: EnsembleName): Uint8Array {
    return this.#treeOf(ensemble).topHash();
  }

  treeRoot(ensemble: EnsembleName): Uint8Array | undefined {
    if (this.size(ensemble) === undefined) return undefined;
    if (this.#index(ensemble).pages.stalePages <= 4 * pagesPerPause) return this.topHash(ensemble);
    // Only a closed store fails here, which its writer reports.
    this.hashPages(ensemble).catch(() => undefined);
    return undefined;
  }

  pages(ensemble: EnsembleName, level: number, indices: readonly number[]): InnerPage[] {
    const pages = this.#treeOf(ensemble);
    return indices.map((index) => pages.read(level, index));
  }

  segments(ensemble: EnsembleName, indices: readonly number[]): SegmentPage[] {
    const index = this.#index(ensemble);
    return indices.map((segment) => index.segment(segment));
  }

  async hashPages(ensemble: EnsembleName): Promise<void> {
    const { pages } = this.#index(ensemble);
    const { db, memory } = this.#requireOpen().contents;
    // Pages that become stale meanwhile are left to the caller's read, so that steady writes cannot keep this from ending.
    for (let left = pages.stalePages; Math.min(left, pages.stalePages) > pagesPerPause; left -= pagesPerPause) {
      pages.refresh(pagesPerPause);
      memory.invalidate();
      await db.pause();
    }
  }

  async verify(ensemble: EnsembleName): Promise<string[]> {
    const opened = this.#requireOpen();
    await this.#checkFiles(opened);
    return (await this.#findDamaged(opened, [opened.contents.of(ensemble)])).get(ensemble) ?? [];
  }

  /** Verifies what a start leaves out: the database's files, the parity of the stored index, and all objects. */
  async scrub(): Promise<void> {
    const opened = this.#requireOpen();
    const { contents, stored, upkeep, writer } = opened;
    await this.#checkFiles(opened);
    if (opened.wasScrubbed) {
      opened.filesChecked = undefined;
      await this.#checkFiles(opened, opened.recheckFiles);
    }
    opened.wasScrubbed = true;
    const { firstChunks } = stored;
    const isReplaced = (): boolean => this.#opened !== opened || stored.firstChunks !== firstChunks;
    const [chunk] = await writer.betweenCheckpoints(() =>
      findDamagedChunks(this.#requireStill(opened).contents.db, isReplaced),
    );
    if (chunk !== undefined && !isReplaced()) {
      this.#options.onEvent?.({
        type: "indexRestored",
        what: `${chunk} of the stored index is damaged; it is written again`,
      });
      stored.renew();
      upkeep.schedule();
    }
    const rest = restsOf(this.#options.clock);
    for (const [ensemble, keys] of await this.#findDamaged(opened, [...contents.ensembles.values()], rest))
      this.#reportDamage(opened, ensemble, keys);
  }

  /** Resolves when the stored index has every batch so far. */
  async checkpoint(): Promise<void> {
    await this.#requireOpen().writer.checkpoint();
  }

  async release(ensemble: EnsembleName, hasRemoved: boolean): Promise<void> {
    await this.#requireOpen().upkeep.release(ensemble, hasRemoved);
  }

  async reclaim(): Promise<void> {
    const opened = this.#opened;
    const { space } = this.#options;
    if (opened === undefined || space === undefined) return;
    if (!opened.mayHaveGarbage) return;
    opened.mayHaveGarbage = false;
    try {
      if (!(await opened.upkeep.reclaim(space))) opened.mayHaveGarbage = true;
    } catch (error) {
      if (this.#opened === opened) throw error;
    }
  }

  async persist(batch: WriteBatch): Promise<void> {
    const opened = this.#requireOpen();
    await this.#persist(opened, batch);
    if (batch.objects.length + batch.removed.length === 0) return;
    opened.mayHaveGarbage = true;
    if (batch.removed.length > 0) opened.upkeep.shrink();
    const bytes = bytesOf(batch);
    this.#options.space?.wrote(bytes);
    const compacted = opened.upkeep.pressure(bytes);
    if (compacted !== undefined) await compacted;
  }

  async close(): Promise<void> {
    const opened = this.#opened;
    if (opened === undefined) return;
    this.#opened = undefined;
    this.#scrubs?.stop();
    await runAll([
      () => Promise.allSettled([opened.upkeep.stop(), opened.filesChecked]),
      () => opened.writer.drained(),
      () => this.#finish(opened),
      ...this.#closers,
    ]);
  }

  /**
   * Everything before the first `await` runs synchronously. So batches are ordered by call, and reads see the batch at
   * once.
   */
  async #persist(opened: Opened, batch: WriteBatch): Promise<void> {
    const { writer, peers, metadataFile, highWater, overlay } = opened;
    const hasTurn = batch.objects.length + batch.removed.length > 0;
    const append = hasTurn ? writer.append(batch) : undefined;
    const { turn, chain } = writer.position;
    const blob = peers.applyBatch(batch, hasTurn ? turn : 0) ? peers.encode() : undefined;
    const entered = overlay.add(batch);
    await writer.inLogOrder(async () => {
      if (blob !== undefined && append !== undefined && batch.hasOnlyAges === true)
        await runTogether([() => metadataFile.save(blob), append]);
      else {
        if (blob !== undefined) await metadataFile.save(blob);
        if (append !== undefined) await append();
      }
      highWater.write({ turn, chain, generation: metadataFile.generation });
    });
    overlay.markDurable(entered);
    const checkpoint = writer.checkpointIfDue();
    if (checkpoint !== undefined) await checkpoint;
  }

  /** Reads all objects of these indexes. @returns the keys of the damaged ones, by ensemble. */
  async #findDamaged(
    opened: Opened,
    indexes: readonly EnsembleIndex[],
    rest?: Rest,
  ): Promise<Map<EnsembleName, string[]>> {
    const damaged = new Map<EnsembleName, string[]>();
    const check = (): void => void this.#requireStill(opened);
    for await (const step of walkLog(opened.contents, { indexes, check, rest }))
      for (const { index, entry, read } of step) {
        if (read.kind !== "damaged") continue;
        // The key may have been written or moved during the walk, so a second read decides.
        opened.contents.evict(index.ensemble, entry.key);
        if (this.read(index.ensemble, entry.key).kind !== "damaged") continue;
        if (!damaged.has(index.ensemble)) damaged.set(index.ensemble, []);
        damaged.get(index.ensemble)?.push(entry.key);
      }
    return new Map([...damaged].map(([ensemble, keys]) => [ensemble, [...new Set(keys)]]));
  }

  #reportDamage({ damaged, watcher }: Opened, ensemble: EnsembleName, keys: readonly string[]): void {
    const what = `an object of ${ensemble} is damaged`;
    damaged.add(ensemble);
    this.#options.onEvent?.({ type: "valueDamaged", what });
    watcher?.damaged(ensemble, keys);
  }

  /** Damaged files fail the store. It is not closed cleanly then, so the next open salvages them. */
  #checkFiles(opened: Opened, checkFiles = opened.checkFiles): Promise<void> {
    const check = async (): Promise<void> => {
      const what = await checkFiles?.(() => this.#opened !== opened).catch((error: unknown) => {
        // The next call tries again.
        opened.filesChecked = undefined;
        throw error;
      });
      if (what !== undefined)
        throw opened.writer.fail(new QuorateError("CORRUPT", `the object store is damaged (${what})`));
    };
    return (opened.filesChecked ??= check());
  }

  async #finish({ writer, contents }: Opened): Promise<void> {
    if (writer.failure !== undefined) return;
    const { files, dir } = this.#disk;
    try {
      await writer.finish();
      await contents.db.flush?.();
      await (await files.open(`${dir}/${closedName}`)).close();
      await files.syncDirectory(dir);
    } catch (error) {
      this.#options.onEvent?.({ type: "notClean", what: String(error) });
    }
  }

  #index(ensemble: EnsembleName): EnsembleIndex {
    return this.#requireOpen().contents.of(ensemble);
  }

  /** Returns the pages of a tree for a read, which allocates those that are stale. */
  #treeOf(ensemble: EnsembleName): EnsembleIndex["pages"] {
    const { pages } = this.#index(ensemble);
    if (pages.stalePages > 0) this.#requireOpen().contents.memory.invalidate();
    return pages;
  }

  /** Throws if the store was closed since `opened`, even if it is open again. */
  #requireStill(opened: Opened): Opened {
    if (this.#opened !== opened) throw closedError();
    return opened;
  }

  #requireOpen(): Opened {
    if (this.#opened === undefined) throw closedError();
    return this.#opened;
  }
}

const closedError = (): QuorateError => new QuorateError("CLOSED", "the store is not open");

function bytesOf({ objects, removed }: WriteBatch): number {
  let bytes = 0;
  for (const { object } of objects) bytes += diskBytesOf(object.key, object.value);
  for (const { key } of removed) bytes += diskBytesOf(key, null);
  return bytes;
}
