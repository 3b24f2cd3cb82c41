/**
 * Makes turns durable in the log, and moves them into the database at checkpoints.
 *
 * A checkpoint takes a cut of the contents between two turns, and begins a new log file there. When that file is durable, one atomic and synced batch
 * writes the changed objects and segments, and the checkpoint record. Only then are older log files removed. New
 * batches are persisted meanwhile.
 */
import { invariant } from "#common/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { type Checkpoint, checkpointKey, encodeCheckpoint, type SavedTree, toHex } from "./checkpoint.ts";
import type { Contents } from "./contents.ts";
import { clearRange, type DatabaseBatch, rangeOf } from "./database/database.ts";
import { type ChainPosition, NewFrame } from "./log/frame.ts";
import type { Log, LogStep } from "./log/log.ts";
import { objectKeyOf } from "./objects/object-codec.ts";
import type { Tuning } from "./storage-options.ts";
import { isZero } from "./tree/hashes.ts";

/** A byte that stays in memory until the checkpoint weighs this much more than a byte of a large value, which is only in the log. */
const memoryWeight = 8;
/** A checkpoint also begins after this many different keys. With four times as many, a store of 500,000 keys took 100 MB more memory. */
const maxRecentKeys = 4096;
/** A checkpoint yields to the event loop after this many records. */
const recordsPerPause = 1024;
const pagesPerBatch = 8192;

export interface WriterPorts {
  readonly contents: Contents;
  readonly log: Log;
  readonly tuning: Tuning;
  /** Called once, when a write has failed. The disk's content is unknown then, so all later writes fail too. */
  failed(error: unknown): void;
  checkpointed(): void;
}

export class Writer {
  readonly #ports: WriterPorts;
  /** The last turn, durable or not. */
  position: ChainPosition;
  /** The lengths of the log files that hold large values, or did. The newest file has the length 0. */
  readonly kept: Map<number, number>;
  /** The log file that the last complete checkpoint began. All frames in older files are durable. */
  checkpointedFile: number;
  failure: { readonly error: unknown } | undefined;
  /** What was written since the last checkpoint began, in the unit of `Tuning.checkpointBytes`. */
  #weight = 0;
  #logQueue: Promise<unknown> = Promise.resolve();
  #databaseQueue: Promise<unknown> = Promise.resolve();
  /** The checkpoint that is queued, but has not taken its cut. */
  #next: Promise<void> | undefined;
  #isFinished = false;

  constructor(ports: WriterPorts, position: ChainPosition, kept: Map<number, number>) {
    this.#ports = ports;
    this.position = position;
    this.kept = kept;
    this.checkpointedFile = ports.log.end.file;
  }

  /** Applies a turn to the contents. @returns the step that makes it durable, which the caller must pass to `inLogOrder` at once. */
  append(changes: ConstructorParameters<typeof NewFrame>[0]): LogStep {
    invariant(!this.#isFinished, "no turn follows the final checkpoint");
    const { contents, log, tuning } = this.#ports;
    const frame = new NewFrame(changes, log.end, tuning.largeValueBytes);
    try {
      contents.apply(frame);
    } catch (error) {
      // The contents have a part of the turn, and must not reach a checkpoint.
      throw this.fail(error);
    }
    this.position = frame.seal(this.position, (ensemble) => contents.of(ensemble).tree.sum);
    this.#weight += frame.length + (memoryWeight - 1) * frame.head.length;
    const step = log.append(frame);
    if (frame.values.length > 0) this.kept.set(log.end.file, 0);
    return step;
  }

  /** Runs `write` after all earlier writes to the log and the metadata file. */
  inLogOrder(write: LogStep): Promise<void> {
    const done = this.#after(this.#logQueue, write);
    this.#logQueue = done.catch((error: unknown) => this.fail(error));
    return done;
  }

  /** Runs `write` between two checkpoints. */
  inDatabaseOrder(write: () => Promise<void>): Promise<void> {
    const done = this.#after(this.#databaseQueue, write);
    this.#databaseQueue = done.catch((error: unknown) => this.fail(error));
    return done;
  }

  /**
   * Starts a checkpoint if one is due. If checkpoints fall behind, returns it, and `persist` waits for it, which bounds
   * the memory.
   */
  checkpointIfDue(): Promise<void> | undefined {
    const { contents, tuning } = this.#ports;
    const pending = Math.max(this.#weight, (contents.records.recentKeys / maxRecentKeys) * tuning.checkpointBytes);
    if (Math.max(pending, contents.freedBytes) <= tuning.checkpointBytes) return undefined;
    const isBehind = pending > 3 * tuning.checkpointBytes;
    const checkpoint = this.checkpoint();
    return isBehind ? checkpoint : undefined;
  }

  /** Resolves when the database has all turns so far. The promise may be ignored, because a failure is reported through `failed`. */
  checkpoint(): Promise<void> {
    return (this.#next ??= this.inDatabaseOrder(() => this.#checkpoint(false)));
  }

  /**
   * Writes the inner pages and a checkpoint with the top hashes, from which the next start resumes. No batch may
   * follow.
   */
  finish(): Promise<void> {
    this.#isFinished = true;
    return this.inDatabaseOrder(async () => {
      await this.#writeInnerPages();
      await this.#checkpoint(true);
    });
  }

  async drained(): Promise<void> {
    await Promise.all([this.#logQueue, this.#databaseQueue]);
  }

  /** @returns the error. */
  fail(error: unknown): unknown {
    if (this.failure !== undefined) return error;
    this.failure = { error };
    this.#ports.failed(error);
    return error;
  }

  /** The bytes of live large values by log file, or undefined while the objects of any ensemble are not counted. */
  liveBytes(): Map<number, number> | undefined {
    const live = new Map<number, number>();
    for (const { usage, isCounted } of this.#ports.contents.ensembles.values()) {
      if (!isCounted) return undefined;
      for (const [file, bytes] of usage.files) live.set(file, (live.get(file) ?? 0) + bytes);
    }
    return live;
  }

  #after(queue: Promise<unknown>, write: () => Promise<void>): Promise<void> {
    return queue.then(() => {
      if (this.failure !== undefined) throw this.failure.error;
      return write();
    });
  }

  async #checkpoint(hasPages: boolean): Promise<void> {
    const { contents, log } = this.#ports;
    // The cut is everything up to the first `await`.
    [this.#next, this.#weight, contents.freedBytes] = [undefined, 0, 0];
    if (this.kept.get(log.end.file) === 0) this.kept.set(log.end.file, log.end.offset);
    const live = this.liveBytes();
    for (const file of this.kept.keys()) if (live?.has(file) === false) this.kept.delete(file);
    const rolled = this.inLogOrder(log.roll(this.position));
    const { file } = log.end;
    invariant(file > this.checkpointedFile, "each checkpoint begins a new log file");
    const checkpoint: Checkpoint = { ...this.position, file, kept: [...this.kept], trees: this.#saveTrees(hasPages) };
    const records = contents.records.freeze();
    const trees = [...contents.ensembles.values()].map((data) => ({ ...data, ...data.tree.takeSegmentWrites() }));
    await rolled;
    const batch = contents.db.batch();
    let count = 0;
    // LevelDB inserts sorted keys faster, because each search in its skip list repeats most of the previous one.
    for (const [ensemble, byKey] of records)
      for (const key of [...byKey.keys()].sort()) {
        addRecord(batch, ensemble, key, byKey.get(key) ?? null);
        if (++count % recordsPerPause === 0) await contents.db.pause();
      }
    for (const { pages, writes } of trees)
      for (const write of writes) {
        pages.addSegment(batch, write);
        if (++count % recordsPerPause === 0) await contents.db.pause();
      }
    batch.put(checkpointKey, encodeCheckpoint(checkpoint));
    await batch.write();
    invariant(log.end.file === file, "checkpoints do not overlap");
    contents.records.thaw();
    this.checkpointedFile = file;
    for (const { tree, token } of trees) tree.markDurable(token);
    await log.cut(file, (older) => this.kept.has(older));
    this.#ports.checkpointed();
  }

  #saveTrees(hasPages: boolean): SavedTree[] {
    return [...this.#ports.contents.ensembles].flatMap(([ensemble, { tree, usage, isCounted, isInDoubt }]) => {
      const { sum } = tree;
      // An empty tree is left out, so that the next start does not bring the trees of deleted ensembles back into memory.
      if (isZero(sum, 0) && !isInDoubt) return [];
      const [topHash, saved] = [hasPages ? toHex(tree.topHash()) : undefined, isCounted ? usage.save() : undefined];
      return [{ ensemble, sum: toHex(sum), topHash, usage: saved, isInDoubt: isInDoubt || undefined }];
    });
  }

  async #writeInnerPages(): Promise<void> {
    const { db, ensembles } = this.#ports.contents;
    let [batch, count] = [db.batch(), 0];
    for (const { tree, pages } of ensembles.values()) {
      const { replacesAll, writes } = tree.takeNodeWrites();
      if (replacesAll) await clearRange(db, rangeOf(pages.nodePrefix));
      for (const write of writes) {
        pages.addNode(batch, write);
        if (++count % pagesPerBatch !== 0) continue;
        await batch.write();
        batch = db.batch();
      }
    }
    await batch.write();
  }
}

function addRecord(batch: DatabaseBatch, ensemble: EnsembleName, key: string, record: Buffer | null): void {
  if (record === null) batch.del(objectKeyOf(ensemble, key));
  else batch.put(objectKeyOf(ensemble, key), record);
}
