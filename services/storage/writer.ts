/**
 * Makes turns durable in the log, and stores the index at checkpoints.
 *
 * A checkpoint takes a cut of the index between two turns. When these turns are durable, one atomic and synced batch
 * writes the cut and the checkpoint record. Only then are the log files removed to which the index no longer refers. New
 * batches are persisted meanwhile.
 */
import { invariant } from "#common/errors";
import type { Contents } from "./contents.ts";
import { type ChainPosition, headerBytes, NewFrame } from "./log/frame.ts";
import type { Log, LogStep } from "./log/log.ts";
import type { StoredIndex } from "./snapshot/stored-index.ts";
import type { Tuning } from "./storage-options.ts";

/** A byte of a key or a small value takes this much longer to replay than a byte of a large value. */
const headWeight = 8;
/** A checkpoint also begins after this many different keys. Until then, only the index of its frame names a key. */
const maxChangedKeys = 4096;

export interface WriterPorts {
  readonly contents: Contents;
  readonly log: Log;
  readonly stored: StoredIndex;
  readonly tuning: Tuning;
  /** Called once, when a write has failed. The disk's content is unknown then, so all later writes fail too. */
  failed(error: unknown): void;
  checkpointed(): void;
}

export class Writer {
  readonly #ports: WriterPorts;
  /** The last turn, durable or not. */
  position: ChainPosition;
  /** The log file in which the last complete checkpoint lies. No start replays an older one. */
  checkpointedFile: number;
  failure: { readonly error: unknown } | undefined;
  /** What was written since the last checkpoint began, in the unit of `Tuning.checkpointBytes`. */
  #weight = 0;
  #logQueue: Promise<unknown> = Promise.resolve();
  #databaseQueue: Promise<unknown> = Promise.resolve();
  /** The checkpoint that is queued, but has not taken its cut. */
  #next: Promise<void> | undefined;
  #isFinished = false;

  constructor(ports: WriterPorts, position: ChainPosition) {
    this.#ports = ports;
    this.position = position;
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
    this.position = frame.seal(this.position, (ensemble) => contents.of(ensemble).sum);
    this.#weight += frame.length + (headWeight - 1) * frame.head.length;
    return log.append(frame);
  }

  /** Runs `write` after all earlier writes to the log and the metadata file. */
  inLogOrder(write: LogStep): Promise<void> {
    const done = this.#after(this.#logQueue, write);
    this.#logQueue = done.catch((error: unknown) => this.fail(error));
    return done;
  }

  /**
   * Begins a new log file, if the newest one has a frame and at least `minBytes`.
   * @returns a promise that resolves when all turns so far are durable.
   */
  roll(minBytes = 0): Promise<void> {
    const { log } = this.#ports;
    const isDue = log.end.offset > Math.max(headerBytes, minBytes);
    return this.inLogOrder(isDue ? log.roll(this.position) : () => Promise.resolve());
  }

  /**
   * Starts a checkpoint if one is due. If checkpoints fall behind, returns it, and `persist` waits for it, which bounds
   * the replay after a crash.
   */
  checkpointIfDue(): Promise<void> | undefined {
    const { contents, tuning } = this.#ports;
    const { changedKeys, freedBytes } = contents.usage;
    const pending = Math.max(this.#weight, (changedKeys / maxChangedKeys) * tuning.checkpointBytes);
    if (Math.max(pending, freedBytes) <= tuning.checkpointBytes) return undefined;
    const isBehind = pending > 3 * tuning.checkpointBytes;
    const checkpoint = this.checkpoint();
    return isBehind ? checkpoint : undefined;
  }

  /** Resolves when the stored index has all turns so far. The promise may be ignored, because a failure is reported through `failed`. */
  checkpoint(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#after(this.#databaseQueue, () => this.#checkpoint());
    this.#databaseQueue = this.#next.catch((error: unknown) => this.fail(error));
    return this.#next;
  }

  /** Takes checkpoints until no snapshot is pending. @param check called before each further one. It may throw. */
  async completeSnapshot(check?: () => void): Promise<void> {
    await this.checkpoint();
    while (this.#ports.stored.isPending) {
      check?.();
      await this.checkpoint();
    }
  }

  /** Calls `read` while no checkpoint is being written, so that its first, synchronous part sees all records of one. */
  betweenCheckpoints<T>(read: () => Promise<T>): Promise<T> {
    return this.#databaseQueue.then(read);
  }

  /** Takes the final checkpoint, so that the next start replays nothing. No batch may follow. */
  finish(): Promise<void> {
    this.#isFinished = true;
    return this.checkpoint();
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

  #after(queue: Promise<unknown>, write: () => Promise<void>): Promise<void> {
    return queue.then(() => {
      if (this.failure !== undefined) throw this.failure.error;
      return write();
    });
  }

  async #checkpoint(): Promise<void> {
    const { contents, log, stored, tuning } = this.#ports;
    const { usage } = contents;
    // The cut is everything up to the first `await`.
    this.#next = undefined;
    this.#weight = 0;
    usage.freedBytes = 0;
    usage.changedKeys = 0;
    // A file whose objects are all replaced is ended early, so that it can be removed.
    const durable = this.roll(usage.files.has(log.end.file) ? (3 / 4) * tuning.checkpointBytes : 0);
    const unused = [...log.sizes.keys()].filter((file) => !usage.files.has(file));
    const cut = stored.cut({ ...this.position, ...log.end });
    await durable;
    // The database creates and deletes files by their paths, which would damage a directory that has replaced this one.
    const checked = log.checkDirectory();
    if (checked !== undefined) await checked;
    await stored.write(cut);
    if (cut.checkpoint === undefined) return;
    invariant(cut.checkpoint.file >= this.checkpointedFile, "a checkpoint never goes back in the log");
    this.checkpointedFile = cut.checkpoint.file;
    for (const file of unused) {
      invariant(!usage.files.has(file), "R7: a removed log file has no live record");
      await log.remove(file);
    }
    this.#ports.checkpointed();
  }
}
