/**
 * The on-disk store of a node. Promises and facts are in the metadata file, and objects and their tree segments are in
 * LevelDB.
 *
 * A commit takes these steps:
 * 1. Reads see the commit at once: it is applied to the trees, and its objects are held in memory (overlay.ts).
 * 2. Peer records are written to the metadata file.
 * 3. Large values are appended to the value log.
 * 4. One synced LevelDB batch writes the objects, their segments, and the turn's record in the commit chain (commit-chain.ts).
 * 5. The high-water mark (high-water.ts) is written, and the commit resolves.
 *
 * A crash between steps 2 and 4 leaves newer promises and facts without the turn's objects. These objects were never
 * acknowledged, so losing them is safe, unless the same commit marked a peer as trusted because of them. The next start
 * revokes that trust if the turn is missing (`trustedFromTurn` in record-codec.ts).
 *
 * The data directory:
 *   facts.a, facts.b   the metadata file; a directory that has them is "known"
 *   objects/           LevelDB; key prefixes: o objects, s segments, n inner pages, t commit chain, c clean marker, z sizes
 *   objects.damaged/   a damaged LevelDB that was moved aside
 *   values/            the value log, for large values
 *   ring/              a second LevelDB, for the ring's vnodes (vnode-level.ts)
 *   scratch            blocks for lists; unlinked as soon as it is open
 *   format-2/          the directory's content before its migration (format-2/migrate.ts)
 *   high-water         the last turn and metadata generation that were written
 *   owner.lock, owner  the directory's lock (lock/directory-lock.ts), and the id of the process that holds it
 */
import { invariant, QuorateError } from "#machines/protocol/errors";
import type { PeerRecord } from "#machines/protocol/fact";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { LeafEntry, StoredObject } from "#machines/protocol/object";
import type {
  DamageReport,
  SpillHandle,
  KeyScan,
  LeafResult,
  OpenReport,
  ReadResult,
  ScannedKey,
  Storage,
  WriteBatch,
} from "#machines/protocol/ports";
import { defaultSettings, restartWaitMs } from "#machines/protocol/settings";
import type { EnsembleSize } from "#machines/protocol/size";
import type { InnerPage, SegmentPage, TreeDamage, TreeRead } from "#machines/protocol/tree";
import type { Applied } from "./tree/forest.ts";
import { segmentOf } from "./tree/shape.ts";
import { crcOfBytes } from "./bytes.ts";
import { markerKey, readMarker } from "./clean-marker.ts";
import type { Files } from "./files.ts";
import { migrate } from "./format-2/migrate.ts";
import { checkGeneration, HighWater, type Mark, readMark } from "./high-water.ts";
import { hasLargeValues, LargeValues } from "./large-values.ts";
import { type Db, clearDamageMarker, isCorruption, openDb, type OpenedDb } from "./level-db.ts";
import { releaseRecords } from "./level-release.ts";
import { scanObjects } from "./level-scan.ts";
import { LevelSizes } from "./level-sizes.ts";
import {
  checkEnsemble,
  closeTrees,
  isUnreferenced,
  type LevelForest,
  type OpenedTrees,
  openTrees,
  saveRestored,
} from "./level-trees.ts";
import { DirectoryLock, orConfig, readOwner } from "./lock/directory-lock.ts";
import type { Release } from "./lock/host-lock.ts";
import { damagedTree, encodeObject, inRecord, verifyObject, objectKeyOf } from "./object-codec.ts";
import { Overlay } from "./overlay.ts";
import { PeerRecords } from "./peer-records.ts";
import { ObjectCache } from "./object-cache.ts";
import { orUndo, runAll } from "./run-all.ts";
import { MetadataFile, metadataFileNames } from "./metadata-file.ts";
import { ScratchFile } from "./scratch-file.ts";
import type { StorageOptions } from "./storage-options.ts";
import {
  checkChain,
  encodeChainRecord,
  isFull,
  isChainKey,
  type ChainPosition,
  type ChainReport,
} from "./commit-chain.ts";
import { ValueLog } from "./value-log.ts";

type Batch = ReturnType<typeof startBatch>;

function startBatch(db: Db) {
  return db.batch();
}

interface Opened {
  readonly db: Db;
  readonly forest: LevelForest;
  readonly metadataFile: MetadataFile;
  readonly highWater: HighWater;
  readonly large: LargeValues;
  readonly sizes: LevelSizes;
  /** The store was salvaged, so objects that have a tree entry may be missing. */
  readonly isSalvaged: boolean;
}

/** The results of the checks that `open` runs. */
interface OpenFindings {
  readonly chainReport: ChainReport;
  readonly trees: OpenedTrees;
  readonly mark: Mark | undefined;
  /** A problem that affects the whole object store, if any. */
  readonly problem: string | undefined;
}

export interface LevelStorageOptions extends StorageOptions {
  readonly files: Files;
  /** Written next to the lock file, so that a LOCKED error can name the owner. */
  readonly processId: number;
  /** The directory lock shared with the rest of the node. By default the store creates its own. */
  readonly lock?: DirectoryLock | undefined;
  /** For a migration: the maximum duration of a lease that a peer may have granted. The default is derived from the default settings. */
  readonly restartWaitMs?: number | undefined;
  /** The size of a value log file. Defaults to 16 MiB. */
  readonly valueFileBytes?: number;
}

export class LevelStorage implements Storage {
  readonly #options: LevelStorageOptions;
  readonly #overlay = new Overlay();
  #cache = new ObjectCache();
  readonly #peers: PeerRecords;
  readonly #scratch: ScratchFile;
  readonly #lock: DirectoryLock;
  #release: Release | undefined;
  #opened: Opened | undefined;
  #turn: ChainPosition = { turn: -1, chain: 0 };
  /** The last queued write. Each write waits for its predecessor. */
  #tail: Promise<unknown> = Promise.resolve();
  #failure: { readonly error: unknown } | undefined;
  #preloading: Promise<void> = Promise.resolve();
  #releasing: Promise<void> = Promise.resolve();
  /** The keys of LevelDB records that are malformed or that no tree refers to, as a result of damage. The next commit deletes them. */
  #unreferencedKeys: Buffer[] = [];
  /**
   * The LevelDB keys of objects in damaged segments, by ensemble and segment. A commit that drops a segment (`WriteBatch.dropped`) deletes these
   * objects.
   */
  readonly #orphans = new Map<EnsembleName, ReadonlyMap<number, readonly Buffer[]>>();

  constructor(options: LevelStorageOptions) {
    this.#options = options;
    this.#lock = options.lock ?? new DirectoryLock(options.dir, options.processId);
    this.#scratch = new ScratchFile(`${options.dir}/scratch`);
    this.#peers = new PeerRecords(options.cluster, options.node);
  }

  /** @throws QuorateError LOCKED, CORRUPT, or CONFIG on an operating system error. */
  async open(): Promise<OpenReport> {
    invariant(this.#opened === undefined, "a store is opened once");
    const release = await this.#lock.hold();
    const report = await orUndo(() => orConfig(this.#options.dir, () => this.#open()), release);
    this.#release = release;
    return report;
  }

  async #open(): Promise<OpenReport> {
    // The store may be reopened after a failed write. Data that did not become durable must never be read or
    // acknowledged (PROTOCOL R7).
    this.#overlay.clear();
    this.#cache = new ObjectCache();
    this.#failure = undefined;
    this.#unreferencedKeys = [];
    this.#orphans.clear();
    const { dir, files } = this.#options;
    await files.makeDirectory(dir);
    const migrated = await this.#migrate();
    const names = await files.list(dir);
    const known = metadataFileNames.some((name) => names.includes(name));
    const opened = await openDb(files, `${dir}/objects`, known, () => readOwner(dir), isChainKey);
    const open = async (): Promise<OpenReport> => {
      await files.syncDirectory(dir);
      return this.#openLocked(opened, known);
    };
    const report = await orUndo(open, () => opened.db.close());
    this.#preloading = this.#preloadPages().catch(() => undefined);
    return { ...report, distrusted: new Map([...migrated, ...report.distrusted]) };
  }

  #migrate(): Promise<ReadonlyMap<string, string>> {
    const { cluster, node, files, processId } = this.#options;
    return migrate({
      ...this.#options,
      restartWaitMs: this.#options.restartWaitMs ?? restartWaitMs(defaultSettings),
      makeStore: (dir) => new LevelStorage({ dir, cluster, node, files, processId }),
    });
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
    const tree = this.#requireOpen().forest.tree(ensemble);
    const segment = segmentOf(key);
    const known = this.#overlay.get(ensemble, key) ?? this.#cache.get(ensemble, segment, key);
    if (known !== undefined && tree.contains(segment, known)) return { kind: "found", object: known };
    const lookup = tree.get(key);
    if (lookup.kind === "absent") return lookup;
    if (lookup.kind === "damaged") return damagedTree(lookup);
    const stored = this.#readStored(ensemble, lookup.entry);
    if (stored.kind === "found") this.#cache.set(ensemble, segment, stored.object);
    return stored;
  }

  /** Reads the object of a tree entry from disk, and verifies it against the entry. */
  #readStored(ensemble: EnsembleName, entry: LeafEntry): ReadResult {
    const { db } = this.#requireOpen();
    const objectKey = objectKeyOf(ensemble, entry.key);
    try {
      return verifyObject(entry, objectKey, db.getSync(objectKey), db.readValue);
    } catch (error) {
      if (isCorruption(error)) return { kind: "damaged", part: "object", what: "the object store cannot read it" };
      throw error;
    }
  }

  leaf(ensemble: EnsembleName, key: string): LeafResult {
    const lookup = this.#requireOpen().forest.tree(ensemble).get(key);
    return lookup.kind === "damaged" ? damagedTree(lookup) : lookup;
  }

  scan(ensemble: EnsembleName, keys: KeyScan, visit: (found: ScannedKey) => boolean): Promise<void> {
    return scanObjects(this.#requireOpen().db, ensemble, keys, visit);
  }

  spill(bytes: Uint8Array): SpillHandle | null {
    return this.#opened === undefined ? null : this.#scratch.spill(bytes);
  }

  hasDamage(ensemble: EnsembleName): boolean {
    const { large, isSalvaged } = this.#requireOpen();
    return isSalvaged || large.damaged.has(ensemble);
  }

  size(ensemble: EnsembleName): EnsembleSize | undefined {
    return this.#opened?.sizes.of(ensemble);
  }

  topHash(ensemble: EnsembleName): Uint8Array {
    return this.#requireOpen().forest.tree(ensemble).topHash();
  }

  pages(ensemble: EnsembleName, level: number, indices: readonly number[]): TreeRead<InnerPage> {
    return this.#requireOpen().forest.tree(ensemble).readPages(level, indices);
  }

  segments(ensemble: EnsembleName, indices: readonly number[]): TreeRead<SegmentPage> {
    return this.#requireOpen().forest.tree(ensemble).readSegments(indices);
  }

  async verifyUpper(ensemble: EnsembleName): Promise<readonly TreeDamage[]> {
    return this.#requireOpen().forest.tree(ensemble).verifyUpper();
  }

  async verify(ensemble: EnsembleName): Promise<DamageReport> {
    const { db, forest } = this.#requireOpen();
    // Evict each key from the cache before reading it, because a cached object would hide damage on disk.
    const read = (key: string): ReadResult => {
      if (this.#overlay.get(ensemble, key) !== undefined) return this.read(ensemble, key);
      this.#cache.delete(ensemble, segmentOf(key));
      return this.read(ensemble, key);
    };
    const { report, unreferenced, orphans } = await checkEnsemble(db, forest, ensemble, read);
    // A key may have been written since the scan passed it. A commit after this check deletes the record before it writes the key again.
    const tree = forest.tree(ensemble);
    for (const key of unreferenced) if (isUnreferenced(tree, ensemble, key)) this.#unreferencedKeys.push(key);
    this.#orphans.set(ensemble, orphans);
    return report;
  }

  async release(ensemble: EnsembleName, hasRemoved: boolean): Promise<void> {
    const opened = this.#requireOpen();
    const { db, forest, large, sizes } = opened;
    if (!forest.dropIfEmpty(ensemble)) return;
    sizes.forget(ensemble);
    large.compactSoon();
    const isUnused = (): boolean => this.#opened === opened && !forest.has(ensemble);
    const releasing = releaseRecords(
      { db, isUnused, serialize: (write) => this.#serialize(write) },
      ensemble,
      hasRemoved,
    );
    this.#releasing = Promise.allSettled([this.#releasing, releasing]).then(() => undefined);
    await releasing;
  }

  async commit(batch: WriteBatch): Promise<void> {
    const opened = this.#requireOpen();
    // Everything before the first `await` runs synchronously. So commits are ordered by call, and reads see the batch
    // at once.
    const isLarge = batch.mayUseValueLog === true && hasLargeValues(batch.objects);
    const { writes, applied } = this.#encode(opened, batch, isLarge);
    const mustSaveMetadata = this.#peers.applyBatch(batch, writes === undefined ? 0 : this.#turn.turn);
    const turn = this.#turn;
    const blob = mustSaveMetadata ? this.#peers.encode() : undefined;
    const entered = this.#overlay.add(batch);
    await this.#serialize(async () => {
      if (blob !== undefined) await opened.metadataFile.save(blob);
      opened.large.countReplaced(batch);
      if (writes !== undefined && isLarge) await opened.large.write(batch.objects, writes);
      if (writes !== undefined) await writes.write({ sync: true });
      opened.highWater.write({ turn: turn.turn, chain: turn.chain, generation: opened.metadataFile.generation });
    });
    opened.large.compactIfDue();
    this.#overlay.markDurable(entered);
    opened.forest.markDurable(applied);
  }

  async close(): Promise<void> {
    const opened = this.#opened;
    if (opened === undefined) return;
    const release = this.#release;
    this.#opened = undefined;
    this.#scratch.close();
    await runAll([
      () => opened.large.stopCompaction(),
      () => opened.sizes.close(),
      () => Promise.all([this.#tail, this.#preloading, this.#releasing]),
      () => opened.large.close(),
      () => this.#writeCleanMarker(opened),
      () => opened.metadataFile.close(),
      () => opened.highWater.close(),
      () => opened.db.close(),
      async () => release?.(),
    ]);
  }

  // ---------------------------------------------------------------------------------------------------------- writing

  /**
   * Writes the inner tree pages and the marker of a clean stop (clean-marker.ts), after all commits have finished. Without the marker, the next open
   * scans all segments.
   */
  async #writeCleanMarker({ db, forest }: Opened): Promise<void> {
    if (this.#failure !== undefined) return;
    try {
      await closeTrees(db, forest, this.#turn);
    } catch (error) {
      this.#options.onEvent?.({ type: "notClean", what: String(error) });
    }
  }

  /**
   * Builds the LevelDB batch of a commit, and advances the trees and the commit chain. `writes` is undefined if no object changes.
   * @param isLarge leaves the object records out of the batch, because `LargeValues.write` adds them later.
   */
  #encode(
    { db, forest, sizes }: Opened,
    batch: WriteBatch,
    isLarge: boolean,
  ): { writes: Batch | undefined; applied: Applied } {
    const { objects, removed, dropped = [] } = batch;
    if (objects.length + removed.length + dropped.length + this.#unreferencedKeys.length === 0)
      return { writes: undefined, applied: [] };
    const writes = startBatch(db);
    let seal = 0;
    for (const record of this.#unreferencedKeys.splice(0)) writes.del(record);
    for (const { ensemble, segment } of dropped)
      for (const orphan of this.#orphans.get(ensemble)?.get(segment) ?? []) writes.del(orphan);
    for (const { ensemble, key } of removed) {
      const objectKey = objectKeyOf(ensemble, key);
      seal = crcOfBytes(objectKey, 0, seal);
      writes.del(objectKey);
    }
    for (const { ensemble, object } of isLarge ? [] : objects) {
      const objectKey = objectKeyOf(ensemble, object.key);
      const record = encodeObject(objectKey, object);
      writes.put(objectKey, record);
      this.#cacheIfRead(ensemble, object, record);
    }
    sizes.change(batch);
    const applied = forest.apply(batch);
    sizes.save(applied, writes);
    for (const { ensemble, writes: segments } of applied)
      for (const segment of segments) seal = crcOfBytes(forest.pages(ensemble).addSegment(writes, segment), 0, seal);
    const sums = isFull(this.#turn.turn + 1)
      ? forest.sums()
      : new Map(applied.map(({ ensemble, tree }) => [ensemble, tree.sum]));
    const { key, record, after } = encodeChainRecord(this.#turn, seal, false, sums);
    writes.put(key, record);
    this.#turn = after;
    return { writes, applied };
  }

  /** Caches a written object only if the cache already holds an object of its segment, which means that the segment was read recently. */
  #cacheIfRead(ensemble: EnsembleName, object: StoredObject, record: Buffer): void {
    if (this.#cache.isEmpty) return;
    const segment = segmentOf(object.key);
    if (this.#cache.has(ensemble, segment)) this.#cache.set(ensemble, segment, inRecord(object, record));
  }

  /** Serializes writes. After a failure the disk's content is unknown, so all later writes fail too. */
  #serialize<T>(write: () => Promise<T>): Promise<T> {
    const done = this.#tail.then(() => {
      if (this.#failure !== undefined) throw this.#failure.error;
      return write();
    });
    this.#tail = done.catch((error: unknown) => (this.#failure ??= { error }));
    return done;
  }

  #requireOpen(): Opened {
    if (this.#opened === undefined) throw new QuorateError("CLOSED", "the store is not open");
    return this.#opened;
  }

  // ---------------------------------------------------------------------------------------------------------- opening

  async #openLocked({ db, lost, isBlockDamage }: OpenedDb, known: boolean): Promise<OpenReport> {
    const { dir, files, onEvent } = this.#options;
    const mark = await readMark(files, `${dir}/high-water`);
    const chainReport = await checkChain(db, mark);
    const marker = await readMarker(db, chainReport);
    // Damage within blocks need not cost the peers their trust: if the commit chain is intact up to the high-water mark, its tree sums show whether
    // each tree is complete.
    const isSalvaged = isBlockDamage && mark !== undefined && chainReport.problem === undefined;
    const problem = known && !isSalvaged ? (lost ?? chainReport.problem) : undefined;
    if (isSalvaged) onEvent?.({ type: "salvaged", what: `${lost}; its other records were saved` });
    const trees = await openTrees(
      db,
      problem === undefined && !isSalvaged ? marker.trees : undefined,
      problem === undefined && known ? chainReport.sums : undefined,
    );
    this.#unreferencedKeys = [...trees.unreferenced];
    const metadataFile = new MetadataFile(files, dir);
    const load = async (): Promise<OpenReport> => {
      const { blob, generation, damaged } = await metadataFile.load();
      for (const what of damaged) onEvent?.({ type: "copyDamaged", what });
      for (const [name, what] of trees.restored) onEvent?.({ type: "segmentRestored", what: `${name}: ${what}` });
      if (blob === undefined) this.#refuseLostFacts(chainReport, mark, lost);
      else this.#peers.decode(blob);
      checkGeneration(dir, generation, mark);
      // Delete the clean marker before any other write, so that a crash from here on is not mistaken for a clean stop.
      if (marker.present) await db.batch().del(markerKey).write({ sync: true });
      const distrusted = await this.#revokeTrust(db, metadataFile, { chainReport, trees, mark, problem });
      await saveRestored(db, trees);
      if (lost !== undefined) await clearDamageMarker(files, `${dir}/objects`);
      const large = await this.#openLargeValues(db);
      const highWater = await HighWater.open(
        files,
        `${dir}/high-water`,
        { ...this.#turn, generation: metadataFile.generation },
        (error) => onEvent?.({ type: "markFailed", what: String(error) }),
      );
      await orUndo(
        () => files.syncDirectory(dir),
        () => highWater.close(),
      );
      const sizes = new LevelSizes({ db, forest: trees.forest, serialize: (write) => this.#serialize(write) });
      this.#opened = { db, forest: trees.forest, metadataFile, highWater, large, sizes, isSalvaged };
      for (const ensemble of trees.forest.ensembles) sizes.of(ensemble);
      return { fresh: !known, distrusted };
    };
    return orUndo(load, () => metadataFile.close());
  }

  async #openLargeValues(db: Db): Promise<LargeValues> {
    const { files, dir, valueFileBytes, onEvent, clock } = this.#options;
    const large = new LargeValues({
      db,
      clock,
      log: new ValueLog(files, dir, valueFileBytes),
      serialize: (write) => this.#serialize(write),
      compactionFailed: (error) => onEvent?.({ type: "compactionFailed", what: String(error) }),
    });
    await large.check();
    for (const name of large.damaged) onEvent?.({ type: "valueDamaged", what: `a large value of ${name} is damaged` });
    return large;
  }

  /**
   * Preloads the inner tree pages while the peers wait for an election and the CPU is idle. Each peer verifies these
   * pages before an exchange. Errors are ignored here, because that verification reports them.
   */
  async #preloadPages(): Promise<void> {
    const opened = this.#requireOpen();
    const isCancelled = () => this.#opened !== opened;
    for (const ensemble of opened.forest.ensembles) {
      if (isCancelled()) return;
      await opened.forest
        .tree(ensemble)
        .loadUpper(isCancelled)
        .catch(() => undefined);
    }
  }

  /**
   * Called when there is no metadata file. That is valid only for a new directory or an interrupted first start. Any
   * other directory has lost its promises, and this throws CORRUPT.
   */
  #refuseLostFacts(chainReport: ChainReport, mark: Mark | undefined, lost: string | undefined): void {
    if (chainReport.turn <= 0 && mark === undefined && lost === undefined) return;
    throw new QuorateError(
      "CORRUPT",
      `${this.#options.dir} holds objects but none of the promises made with them (${metadataFileNames.join(" and ")} are missing): ` +
        "restore both files, or remove this node from the cluster and let it join again with an empty directory",
    );
  }

  /**
   * Revokes the trust of peers whose objects may be incomplete. The change must be durable before any new turn is
   * written, because new turns would hide the loss.
   */
  async #revokeTrust(db: Db, metadataFile: MetadataFile, found: OpenFindings): Promise<Map<string, string>> {
    const { chainReport, trees, mark } = found;
    this.#turn = { turn: chainReport.turn, chain: chainReport.chain };
    const fresh = metadataFile.generation === 0;
    const problem = found.problem ?? trees.problem;
    const distrusted = this.#peers.distrust((ensemble) => problem ?? trees.problems.get(ensemble), chainReport.turn);
    for (const [label, what] of distrusted) this.#options.onEvent?.({ type: "distrusted", what: `${label}: ${what}` });
    if (fresh || problem !== undefined || trees.hasSumMismatch) {
      if (!fresh) await metadataFile.save(this.#peers.encode());
      // Start a new commit chain with the current sums of the trees. Its first turn is higher than every turn that was ever written.
      const before = { turn: Math.max(chainReport.turn, mark?.turn ?? -1, this.#peers.highestTurn()), chain: 0 };
      const start = encodeChainRecord(before, 0, true, trees.forest.sums());
      const batch = startBatch(db);
      for (const record of chainReport.unreferenced) batch.del(record);
      batch.put(start.key, start.record);
      await batch.write({ sync: true });
      this.#turn = start.after;
      // Write the metadata file last. Once it exists, a start treats an empty object store as data loss.
      if (fresh) await metadataFile.save(this.#peers.encode());
    } else if (distrusted.size > 0) await metadataFile.save(this.#peers.encode());
    return distrusted;
  }
}
