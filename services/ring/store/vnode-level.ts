/**
 * Stores the vnodes in a separate LevelDB (`ring/` in the data directory), with one synced batch per turn. A damaged
 * store is moved aside and rebuilt from its valid records. The vnodes may then lack data, so the store gets the
 * `lossMark`. A record that fails its checksum is reported as damaged.
 */
import { dirname } from "node:path";
import { invariant, QuorateError } from "#common/errors";
import {
  lossMark,
  markEntry,
  maxPageBytes,
  type VnodePage,
  type VnodePosition,
  type VnodeRead,
  type VnodeStore,
  type VnodeWrite,
} from "#protocol/ring/vnode-store";
import type { Files } from "../../storage/disk/files.ts";
import { type Db, clearDamageMarker, isCorruption, openDb } from "../../storage/leveldb/open.ts";
import { FolderSync } from "../../storage/leveldb/folder-sync.ts";
import { type AnyLevel, compactInSlices } from "../../storage/leveldb/sliced-compaction.ts";
import { DirectoryLock } from "../../storage/lock/directory-lock.ts";
import type { Release } from "../../storage/lock/host-lock.ts";
import { HighWater } from "../../storage/log/high-water.ts";
import { orUndo, runAll } from "../../runtime/run-all.ts";
import { type DiskSpace, diskBytesOf } from "../../storage/space/disk-space.ts";
import { compactionLimitsFor, levelSizesFor } from "../../storage/space/sizes.ts";
import { decodeEntry, encodeEntry, parseVnodeKey, vnodeKey } from "./vnode-codec.ts";
import { PendingWrites } from "./vnode-pending.ts";
import { decodeTurn, describeLostTurns, encodeTurn, highWaterPath, markOf, turnKey } from "./vnode-turns.ts";

export interface LevelVnodeOptions {
  readonly dir: string;
  readonly files: Files;
  /** The lock of the data directory, which is the parent of `dir`. By default the store creates its own. */
  readonly lock?: DirectoryLock | undefined;
  /** The gauge of the file system, which the store tells about its writes. */
  readonly space?: DiskSpace | undefined;
  /** Called with a description when the store may have lost entries. */
  readonly onLost: (what: string) => void;
}

/** A method of classic-level that `Db` does not declare. */
interface Measurable {
  approximateSize(start: Buffer, end: Buffer): Promise<number>;
}

/** `trim` compacts the store when its tables take twice the size of its entries, and this much more. */
const trimSlackBytes = 2 ** 20;
const unknownDiskLimits = { sliceBytes: 16 * 2 ** 20, maxLiveBytes: Infinity };

export class LevelVnodeStore implements VnodeStore {
  readonly #options: LevelVnodeOptions;
  readonly #pending = new PendingWrites();
  readonly #lock: DirectoryLock;
  readonly #folder: FolderSync;
  #release: Release | undefined;
  #db: Db | undefined;
  #highWater: HighWater | undefined;
  #turn = 0;
  #tail: Promise<void> = Promise.resolve();
  #failure: { readonly error: unknown } | undefined;
  /** False if nothing was persisted since `reclaim` freed all that it could. */
  #mayHaveGarbage = true;
  #reclaiming: Promise<unknown> = Promise.resolve();
  #trimming: Promise<unknown> | undefined;
  /** The turn in which `trim` has last compacted. Without further writes, it would free nothing more. */
  #trimmedTurn = -1;

  constructor(options: LevelVnodeOptions) {
    this.#options = options;
    this.#lock = options.lock ?? new DirectoryLock(dirname(options.dir));
    this.#folder = new FolderSync(options.files, options.dir);
  }

  async open(): Promise<void> {
    invariant(this.#db === undefined, "a store is opened once");
    const release = await this.#lock.hold();
    this.#db = await orUndo(() => this.#openLocked(), release);
    this.#release = release;
  }

  async #openLocked(): Promise<Db> {
    this.#pending.clear();
    this.#failure = undefined;
    this.#highWater = undefined;
    this.#tail = Promise.resolve();
    const { dir, files, space, onLost } = this.#options;
    const isKnown = (await files.list(dir)).length > 0;
    if (!isKnown) await files.makeDirectory(dir);
    const { db, lost } = await openDb(files, dir, isKnown, async () => "", undefined, true, levelSizesFor(space));
    const prepare = async (): Promise<void> => {
      // Each open renames `CURRENT` without a sync. The parent is synced too, because a start may have crashed right
      // after it created `dir`.
      await Promise.all([this.#folder.sync(), files.syncDirectory(dirname(dir))]);
      this.#turn = decodeTurn(db.getSync(turnKey));
      const loss =
        lost === undefined
          ? await describeLostTurns(files, dir, this.#turn)
          : `${lost}; what was there is in ${dir}.damaged`;
      if (loss !== undefined) {
        await this.#write(db, [{ ...lossMark, entry: markEntry }]);
        onLost(`the vnodes in ${dir} hold only what could be saved: ${loss}`);
        await clearDamageMarker(files, dir);
      }
      // The high-water mark may fall only now that the loss is recorded. If a later write of it fails, it only detects less.
      this.#highWater = await HighWater.open(files, highWaterPath(dir), markOf(this.#turn), () => undefined);
    };
    await orUndo(prepare, () => db.close());
    return db;
  }

  read(partition: number, key: string): VnodeRead {
    const db = this.#requireOpen();
    const pending = this.#pending.read(partition, key);
    if (pending !== undefined) return pending;
    const at = vnodeKey(partition, key);
    try {
      return decodeEntry(at, db.getSync(at));
    } catch (error) {
      if (isCorruption(error)) return { kind: "damaged", what: "LevelDB cannot read it" };
      throw error;
    }
  }

  async persist(writes: readonly VnodeWrite[]): Promise<void> {
    const db = this.#requireOpen();
    this.#pending.add(writes);
    const done = this.#tail.then(() => this.#write(db, writes));
    this.#tail = done.catch(() => undefined);
    await done;
    this.#pending.markDurable(writes);
    this.#mayHaveGarbage = true;
    this.#options.space?.wrote(writes.reduce((sum, { key, entry }) => sum + diskBytesOf(key, entry?.value ?? null), 0));
  }

  async reclaim(): Promise<void> {
    const db = this.#db;
    const { space } = this.#options;
    if (db === undefined || space === undefined || !this.#mayHaveGarbage) return;
    this.#mayHaveGarbage = false;
    const limits = compactionLimitsFor(space, () => this.#db === db);
    const done = Promise.resolve(this.#trimming).then(() => compactInSlices(db as object as AnyLevel, limits));
    this.#reclaiming = done.catch(() => undefined);
    if (!(await done)) this.#mayHaveGarbage = true;
  }

  /** LevelDB compacts only as new data arrives, and tombstones are too small to make it drop the values that they replace. */
  async trim(liveBytes: number): Promise<void> {
    const db = this.#db;
    if (db === undefined || this.#trimming !== undefined || this.#trimmedTurn === this.#turn) return;
    const done = this.#trim(db, liveBytes).finally(() => (this.#trimming = undefined));
    this.#trimming = done.catch(() => undefined);
    await done;
  }

  async #trim(db: Db, liveBytes: number): Promise<void> {
    const { space } = this.#options;
    // On a disk that is nearly full, `reclaim` takes over, because the stores must then compact in turns.
    const isWanted = (): boolean => this.#db === db && space?.isTight !== true;
    const tableBytes = await (db as Db & Measurable).approximateSize(vnodeKey(0, ""), turnKey);
    if (tableBytes < 2 * liveBytes + trimSlackBytes || !isWanted()) return;
    this.#trimmedTurn = this.#turn;
    const limits = space?.size === undefined ? unknownDiskLimits : compactionLimitsFor(space, isWanted);
    await compactInSlices(db as object as AnyLevel, { ...limits, isWanted });
  }

  async scan(after: VnodePosition, end: number, limit: number): Promise<VnodePage> {
    const gt = vnodeKey(after.partition, after.key);
    const lt = vnodeKey(end, "");
    const iterator = this.#requireOpen().iterator({ gt, lt, highWaterMarkBytes: maxPageBytes });
    try {
      const found = await iterator.nextv(limit);
      let size = 0;
      const records = found.map(([at, bytes]) => {
        const read = decodeEntry(at, bytes);
        size += at.length + bytes.length;
        const { partition, key } = parseVnodeKey(at);
        return { partition, key, entry: read.kind === "found" ? read.entry : null };
      });
      // `nextv` may return fewer records than there are, so only an empty result proves the end.
      const isLast = found.length < limit && size < maxPageBytes && (await iterator.nextv(1)).length === 0;
      return { records, isLast };
    } finally {
      await iterator.close();
    }
  }

  async close(): Promise<void> {
    const db = this.#db;
    if (db === undefined) return;
    this.#db = undefined;
    const release = this.#release;
    const highWater = this.#highWater;
    await runAll([
      () => this.#tail,
      () => this.#reclaiming,
      async () => this.#trimming,
      () => db.close(),
      async () => highWater?.close(),
      async () => release?.(),
    ]);
  }

  async #write(db: Db, writes: readonly VnodeWrite[]): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
    try {
      const batch = db.batch();
      for (const { partition, key, entry } of writes) {
        const at = vnodeKey(partition, key);
        if (entry === null) batch.del(at);
        else batch.put(at, encodeEntry(at, entry));
      }
      this.#turn += 1;
      batch.put(turnKey, encodeTurn(this.#turn));
      // Each batch is synced. In LevelDB 1.20, a synced write does not cover unsynced batches in an earlier log file.
      await batch.write({ sync: true });
      await this.#folder.afterBatch();
      this.#highWater?.write(markOf(this.#turn));
    } catch (error) {
      // The disk's content is unknown, so all writes fail until the store is reopened.
      this.#failure = { error };
      throw error;
    }
  }

  #requireOpen(): Db {
    if (this.#db === undefined) throw new QuorateError("CLOSED", "the vnodes' store is not open");
    return this.#db;
  }
}
