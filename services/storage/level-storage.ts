/**
 * The store of a production node: promises and facts in the save file, objects and the segments of their trees in LevelDB.
 *
 * One commit, in order: trees and overlay show it to reads at once; the records go through the save file; large values go
 * into the value log; then one synced LevelDB
 * batch takes objects, segments (for a put exactly these two) and the turn's record with the trees' sums; then the commit resolves and the high-water mark is noted. A stop between the two
 * leaves newer promises and facts without that turn's objects, which nobody was told of. That is harmless but for trust:
 * a trust raised by those objects counts only when they arrived (`trustedFromTurn`).
 *
 * A directory:
 *   facts.a, facts.b   the save file; that they exist makes a directory known
 *   objects/           LevelDB: o objects, s segments, n inner tree pages, t turns, c clean marker
 *   objects.damaged/   a LevelDB that could not be opened, set aside
 *   values/            the value log: large values
 *   scratch            blocks for lists; it is unlinked as soon as it is open
 *   format-2/          what the directory held before its migration (format-2/migrate.ts)
 *   high-water         how far both had come
 *   owner.lock, owner  the directory's lock (lock/directory-lock.ts), and the process that holds it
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
import type { InnerPage, SegmentPage, TreeDamage, TreeRead } from "#machines/protocol/tree";
import type { Applied } from "./tree/forest.ts";
import { segmentOf } from "./tree/shape.ts";
import { crcOfBytes } from "./bytes.ts";
import { markerKey, readMarker } from "./clean-marker.ts";
import type { Files } from "./files.ts";
import { migrate } from "./format-2/migrate.ts";
import { checkGeneration, HighWater, type Mark, readMark } from "./high-water.ts";
import { hasLargeValues, LargeValues } from "./large-values.ts";
import { type Db, forgetDamage, isCorruption, openDb, type OpenedDb } from "./level-db.ts";
import { scanObjects } from "./level-scan.ts";
import {
  checkEnsemble,
  closeTrees,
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
import { MetadataFile, saveFileNames } from "./metadata-file.ts";
import { ScratchFile } from "./scratch-file.ts";
import type { StorageOptions } from "./storage-options.ts";
import { checkTurns, encodeTurn, isFull, isTurnKey, type Turn, type TurnReport } from "./commit-chain.ts";
import { ValueLog } from "./value-log.ts";

type Batch = ReturnType<typeof startBatch>;

function startBatch(db: Db) {
  return db.batch();
}

interface Opened {
  readonly db: Db;
  readonly forest: LevelForest;
  readonly saveFile: MetadataFile;
  readonly highWater: HighWater;
  readonly large: LargeValues;
  /** Objects may be missing that the trees name. */
  readonly isSalvaged: boolean;
}

/** What an open found. */
interface Found {
  readonly turns: TurnReport;
  readonly trees: OpenedTrees;
  readonly mark: Mark | undefined;
  /** What is wrong with the whole object store. */
  readonly problem: string | undefined;
}

export interface LevelStorageOptions extends StorageOptions {
  readonly files: Files;
  /** Written beside the lock, so that LOCKED can name it. */
  readonly processId: number;
  /** The lock that the store shares with the rest of its node; one of its own unless given. */
  readonly lock?: DirectoryLock | undefined;
  /** For a migration: how long a lease that a peer has granted may last. That of the default settings unless given. */
  readonly restartWaitMs?: number | undefined;
  /** Size of a file of the value log; 16 MiB unless given. */
  readonly valueFileBytes?: number;
}

export class LevelStorage implements Storage {
  readonly #options: LevelStorageOptions;
  readonly #overlay = new Overlay();
  #recent = new ObjectCache();
  readonly #peers: PeerRecords;
  readonly #scratch: ScratchFile;
  readonly #lock: DirectoryLock;
  #release: Release | undefined;
  #opened: Opened | undefined;
  #turn: Turn = { turn: -1, chain: 0 };
  /** The commit before; each waits for it. */
  #tail: Promise<unknown> = Promise.resolve();
  #failure: { readonly error: unknown } | undefined;
  #ahead: Promise<void> = Promise.resolve();
  /** Leftovers of damage that nothing names; the next commit deletes them. */
  #unreferencedKeys: Buffer[] = [];
  /** Keys of objects in damaged segments, by ensemble: they go when the segment is dropped. */
  readonly #orphans = new Map<EnsembleName, ReadonlyMap<number, readonly Buffer[]>>();

  constructor(options: LevelStorageOptions) {
    this.#options = options;
    this.#lock = options.lock ?? new DirectoryLock(options.dir, options.processId);
    this.#scratch = new ScratchFile(`${options.dir}/scratch`);
    this.#peers = new PeerRecords(options.cluster, options.node);
  }

  /** @throws QuorateError LOCKED, CORRUPT, or CONFIG when the system refuses. */
  async open(): Promise<OpenReport> {
    invariant(this.#opened === undefined, "a store is opened once");
    const release = await this.#lock.hold();
    const report = await orUndo(() => orConfig(this.#options.dir, () => this.#open()), release);
    this.#release = release;
    return report;
  }

  async #open(): Promise<OpenReport> {
    // Opened again after a failed write: what did not become durable must not be read, or acknowledged, ever (PROTOCOL R7).
    this.#overlay.clear();
    this.#recent = new ObjectCache();
    this.#failure = undefined;
    this.#unreferencedKeys = [];
    this.#orphans.clear();
    const { dir, files } = this.#options;
    await files.makeDirectory(dir);
    const migrated = await this.#migrate();
    const names = await files.list(dir);
    const known = saveFileNames.some((name) => names.includes(name));
    const opened = await openDb(files, `${dir}/objects`, known, () => readOwner(dir), isTurnKey);
    const open = async (): Promise<OpenReport> => {
      await files.syncDirectory(dir);
      return this.#openLocked(opened, known);
    };
    const report = await orUndo(open, () => opened.db.close());
    this.#ahead = this.#loadAhead().catch(() => undefined);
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

  manager(): Uint8Array | undefined {
    return this.#peers.manager.length === 0 ? undefined : this.#peers.manager;
  }

  read(ensemble: EnsembleName, key: string): ReadResult {
    const tree = this.#needOpen().forest.tree(ensemble);
    const segment = segmentOf(key);
    const known = this.#overlay.get(ensemble, key) ?? this.#recent.get(ensemble, segment, key);
    if (known !== undefined && tree.names(segment, known)) return { kind: "found", object: known };
    const named = tree.get(key);
    if (named.kind === "absent") return named;
    if (named.kind === "damaged") return damagedTree(named);
    const stored = this.#stored(ensemble, named.entry);
    if (stored.kind === "found") this.#recent.keep(ensemble, segment, stored.object);
    return stored;
  }

  /** What the disk holds of a key, for one that is named by the tree. */
  #stored(ensemble: EnsembleName, entry: LeafEntry): ReadResult {
    const { db } = this.#needOpen();
    const objectKey = objectKeyOf(ensemble, entry.key);
    try {
      return verifyObject(entry, objectKey, db.getSync(objectKey), db.readValue);
    } catch (error) {
      if (isCorruption(error)) return { kind: "damaged", part: "object", what: "the object store cannot read it" };
      throw error;
    }
  }

  leaf(ensemble: EnsembleName, key: string): LeafResult {
    const named = this.#needOpen().forest.tree(ensemble).get(key);
    return named.kind === "damaged" ? damagedTree(named) : named;
  }

  scan(ensemble: EnsembleName, keys: KeyScan, visit: (found: ScannedKey) => boolean): Promise<void> {
    return scanObjects(this.#needOpen().db, ensemble, keys, visit);
  }

  spill(bytes: Uint8Array): SpillHandle | null {
    return this.#opened === undefined ? null : this.#scratch.keep(bytes);
  }

  hasDamage(ensemble: EnsembleName): boolean {
    const { large, isSalvaged } = this.#needOpen();
    return isSalvaged || large.damaged.has(ensemble);
  }

  topHash(ensemble: EnsembleName): Uint8Array {
    return this.#needOpen().forest.tree(ensemble).topHash();
  }

  pages(ensemble: EnsembleName, level: number, indices: readonly number[]): TreeRead<InnerPage> {
    return this.#needOpen().forest.tree(ensemble).readPages(level, indices);
  }

  segments(ensemble: EnsembleName, indices: readonly number[]): TreeRead<SegmentPage> {
    return this.#needOpen().forest.tree(ensemble).readSegments(indices);
  }

  async verifyUpper(ensemble: EnsembleName): Promise<readonly TreeDamage[]> {
    return this.#needOpen().forest.tree(ensemble).verifyUpper();
  }

  async verify(ensemble: EnsembleName): Promise<DamageReport> {
    const { db, forest } = this.#needOpen();
    // As the disk has it: what is remembered would hide its damage, and is not asked after that.
    const read = (key: string): ReadResult => {
      if (this.#overlay.get(ensemble, key) !== undefined) return this.read(ensemble, key);
      this.#recent.forget(ensemble, segmentOf(key));
      return this.read(ensemble, key);
    };
    const { report, unreferenced, orphans } = await checkEnsemble(db, forest, ensemble, read);
    this.#unreferencedKeys.push(...unreferenced);
    this.#orphans.set(ensemble, orphans);
    return report;
  }

  async commit(batch: WriteBatch): Promise<void> {
    const opened = this.#needOpen();
    // Everything up to the first wait happens at the call: order of commits is order of calls, and reads see it from here on.
    const isLarge = batch.mayUseValueLog === true && hasLargeValues(batch.objects);
    const { writes, applied } = this.#encode(opened, batch, isLarge);
    const mustWriteSaveFile = this.#peers.take(batch, writes === undefined ? 0 : this.#turn.turn);
    const turn = this.#turn;
    const blob = mustWriteSaveFile ? this.#peers.encode() : undefined;
    const entered = this.#overlay.enter(batch);
    await this.#inTurn(async () => {
      if (blob !== undefined) await opened.saveFile.save(blob);
      if (writes !== undefined && isLarge) await opened.large.write(batch.objects, writes);
      if (writes !== undefined) await writes.write({ sync: true });
      opened.highWater.note({ turn: turn.turn, chain: turn.chain, generation: opened.saveFile.generation });
    });
    opened.large.committed(batch);
    this.#overlay.settle(entered);
    opened.forest.settle(applied);
  }

  async close(): Promise<void> {
    const opened = this.#opened;
    if (opened === undefined) return;
    const release = this.#release;
    this.#opened = undefined;
    this.#scratch.close();
    await runAll([
      () => opened.large.stopCompaction(),
      () => Promise.all([this.#tail, this.#ahead]),
      () => opened.large.close(),
      () => this.#leaveClean(opened),
      () => opened.saveFile.close(),
      () => opened.highWater.close(),
      () => opened.db.close(),
      async () => release?.(),
    ]);
  }

  // ---------------------------------------------------------------------------------------------------------- writing

  /** Nothing that waits is left; without the marker the next open scans all segments. */
  async #leaveClean({ db, forest }: Opened): Promise<void> {
    if (this.#failure !== undefined) return;
    try {
      await closeTrees(db, forest, this.#turn);
    } catch (error) {
      this.#options.onEvent?.({ type: "notClean", what: String(error) });
    }
  }

  /** The turn's LevelDB batch; undefined when no object changes. Advances trees and turn. @param isLarge the objects are added later. */
  #encode(
    { db, forest }: Opened,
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
      this.#keepIfRead(ensemble, object, record);
    }
    const applied = forest.apply(batch);
    for (const { ensemble, writes: segments } of applied)
      for (const segment of segments) seal = crcOfBytes(forest.pages(ensemble).addSegment(writes, segment), 0, seal);
    const sums = isFull(this.#turn.turn + 1)
      ? forest.sums()
      : new Map(applied.map(({ ensemble, tree }) => [ensemble, tree.sum]));
    const { key, record, after } = encodeTurn(this.#turn, seal, false, sums);
    writes.put(key, record);
    this.#turn = after;
    return { writes, applied };
  }

  /** Caches a written object only if its segment was read lately. */
  #keepIfRead(ensemble: EnsembleName, object: StoredObject, record: Buffer): void {
    if (this.#recent.isEmpty) return;
    const segment = segmentOf(object.key);
    if (this.#recent.has(ensemble, segment)) this.#recent.keep(ensemble, segment, inRecord(object, record));
  }

  /** Runs writes one after the other. After a failure the disk's content is unknown, so all later writes fail too. */
  #inTurn<T>(write: () => Promise<T>): Promise<T> {
    const done = this.#tail.then(() => {
      if (this.#failure !== undefined) throw this.#failure.error;
      return write();
    });
    this.#tail = done.catch((error: unknown) => (this.#failure ??= { error }));
    return done;
  }

  #needOpen(): Opened {
    if (this.#opened === undefined) throw new QuorateError("CLOSED", "the store is not open");
    return this.#opened;
  }

  // ---------------------------------------------------------------------------------------------------------- opening

  async #openLocked({ db, lost, isBlockDamage }: OpenedDb, known: boolean): Promise<OpenReport> {
    const { dir, files, onEvent } = this.#options;
    const mark = await readMark(files, `${dir}/high-water`);
    const turns = await checkTurns(db, mark);
    const marker = await readMarker(db, turns);
    // If all turns up to the mark were saved, their sums say whether the trees are complete.
    const isSalvaged = isBlockDamage && mark !== undefined && turns.problem === undefined;
    const problem = known && !isSalvaged ? (lost ?? turns.problem) : undefined;
    if (isSalvaged) onEvent?.({ type: "salvaged", what: `${lost}; its other records were saved` });
    const trees = await openTrees(
      db,
      problem === undefined && !isSalvaged ? marker.trees : undefined,
      problem === undefined && known ? turns.sums : undefined,
    );
    this.#unreferencedKeys.push(...trees.unreferenced);
    const saveFile = new MetadataFile(files, dir);
    const load = async (): Promise<OpenReport> => {
      const { blob, generation, damaged } = await saveFile.load();
      for (const what of damaged) onEvent?.({ type: "copyDamaged", what });
      for (const [name, what] of trees.restored) onEvent?.({ type: "segmentRestored", what: `${name}: ${what}` });
      if (blob === undefined) this.#refuseLostFacts(turns, mark, lost);
      else this.#peers.decode(blob);
      checkGeneration(dir, generation, mark);
      // Before anything else is written there: from now on a stop is not a clean one, until the next close.
      if (marker.present) await db.batch().del(markerKey).write({ sync: true });
      const distrusted = await this.#settleTrust(db, saveFile, { turns, trees, mark, problem });
      await saveRestored(db, trees);
      if (lost !== undefined) await forgetDamage(files, `${dir}/objects`);
      const large = await this.#openLargeValues(db);
      const highWater = await HighWater.open(
        files,
        `${dir}/high-water`,
        { ...this.#turn, generation: saveFile.generation },
        (error) => onEvent?.({ type: "markFailed", what: String(error) }),
      );
      await orUndo(
        () => files.syncDirectory(dir),
        () => highWater.close(),
      );
      this.#opened = { db, forest: trees.forest, saveFile, highWater, large, isSalvaged };
      return { fresh: !known, distrusted };
    };
    return orUndo(load, () => saveFile.close());
  }

  async #openLargeValues(db: Db): Promise<LargeValues> {
    const { files, dir, valueFileBytes, onEvent } = this.#options;
    const large = new LargeValues({
      db,
      log: new ValueLog(files, dir, valueFileBytes),
      inTurn: (write) => this.#inTurn(write),
      compactionFailed: (error) => onEvent?.({ type: "compactionFailed", what: String(error) }),
    });
    await large.check();
    for (const name of large.damaged) onEvent?.({ type: "valueDamaged", what: `a large value of ${name} is damaged` });
    return large;
  }

  /**
   * The trees' pages, which each peer verifies before it compares itself with others: while it waits for an election, the processor
   * has nothing to do. What fails here fails there as well, and is reported there.
   */
  async #loadAhead(): Promise<void> {
    const opened = this.#needOpen();
    const isOver = () => this.#opened !== opened;
    for (const ensemble of opened.forest.ensembles) {
      if (isOver()) return;
      await opened.forest
        .tree(ensemble)
        .loadUpper(isOver)
        .catch(() => undefined);
    }
  }

  /** No save file: a new directory, or one whose making was stopped. Anything else has lost its promises. */
  #refuseLostFacts(turns: TurnReport, mark: Mark | undefined, lost: string | undefined): void {
    if (turns.turn <= 0 && mark === undefined && lost === undefined) return;
    throw new QuorateError(
      "CORRUPT",
      `${this.#options.dir} holds objects but none of the promises made with them (${saveFileNames.join(" and ")} are missing): ` +
        "restore both files, or remove this node from the cluster and let it join again with an empty directory",
    );
  }

  /**
   * Takes away trust that the object store does not bear out, durably and before anything else is written: once new turns
   * are, the loss could no longer be seen.
   */
  async #settleTrust(db: Db, saveFile: MetadataFile, found: Found): Promise<Map<string, string>> {
    const { turns, trees, mark } = found;
    this.#turn = { turn: turns.turn, chain: turns.chain };
    const fresh = saveFile.generation === 0;
    const problem = found.problem ?? trees.problem;
    const distrusted = this.#peers.distrust((ensemble) => problem ?? trees.problems.get(ensemble), turns.turn);
    for (const [label, what] of distrusted) this.#options.onEvent?.({ type: "distrusted", what: `${label}: ${what}` });
    if (fresh || problem !== undefined || trees.isOff) {
      if (!fresh) await saveFile.save(this.#peers.encode());
      // A new chain, above every number that was ever written, with the sums of the trees as they are now.
      const before = { turn: Math.max(turns.turn, mark?.turn ?? -1, this.#peers.highestTurn()), chain: 0 };
      const start = encodeTurn(before, 0, true, trees.forest.sums());
      const batch = startBatch(db);
      for (const record of turns.unreferenced) batch.del(record);
      batch.put(start.key, start.record);
      await batch.write({ sync: true });
      this.#turn = start.after;
      // Last of all: with the save file the directory is known.
      if (fresh) await saveFile.save(this.#peers.encode());
    } else if (distrusted.size > 0) await saveFile.save(this.#peers.encode());
    return distrusted;
  }
}
