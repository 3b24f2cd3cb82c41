/**
 * Decides what each checkpoint stores of the indexes, and writes it.
 *
 * The database holds a snapshot (the base chunks), and the rows that have changed since that snapshot began (the delta
 * chunks). Each checkpoint adds its changes. When the deltas outweigh the snapshot, a new one is written, a slice with
 * each checkpoint, while writes go on. Its slices show different turns. That does no harm, because a start applies all
 * deltas since the first slice on top of them.
 */
import type { Contents } from "../contents.ts";
import { clearRanges, type Range } from "../database/database.ts";
import type { EnsembleIndex } from "../index/ensemble-index.ts";
import type { ChainPosition, LogPlace } from "../log/frame.ts";
import type { DiskSpace } from "../space/disk-space.ts";
import type { Tuning } from "../storage-options.ts";
import { type Checkpoint, putCheckpoint } from "./checkpoint.ts";
import {
  type ChunkKind,
  type ChunkList,
  chunkName,
  ChunkPacker,
  chunksBefore,
  chunksFrom,
  isBaseChunk,
} from "./chunks.ts";
import { putStripe, stripeFactor } from "./stripes.ts";

type Lists = Record<ChunkKind, ChunkList>;

/** A snapshot that is being written, with the deltas since its beginning. */
interface NextSnapshot extends Lists {
  /** The indexes that are still to be saved. The last one is saved next, from the key `start` on. */
  readonly indexes: EnsembleIndex[];
  start: string;
}

/** What one checkpoint writes. */
export interface Cut {
  readonly chunks: readonly (readonly [name: Buffer, content: Buffer])[];
  /** Undefined while the database has no complete snapshot. */
  readonly checkpoint: Checkpoint | undefined;
  /** The size of the chunks that a completed snapshot has replaced. Undefined if this cut completes none. */
  readonly replacedBytes: number | undefined;
}

const noChunks: ChunkList = { first: 0, end: 0, bytes: 0 };
const minSliceBytes = 4096;
const minBatchBytes = 2 ** 19;

const following = ({ end }: ChunkList): ChunkList => ({ first: end, end, bytes: 0 });

function extended({ first, end, bytes }: ChunkList, chunks: readonly Buffer[]): ChunkList {
  return { first, end: end + chunks.length, bytes: chunks.reduce((sum, { length }) => sum + length, bytes) };
}

export class StoredIndex {
  /** The size of the deleted chunks whose space the database has not been told to free. */
  uncompactedBytes = 0;
  readonly #contents: Contents;
  readonly #tuning: Tuning;
  readonly #space: DiskSpace | undefined;
  /** The chunks as of the last cut. */
  #lists: Lists;
  /** The chunks of the last durable checkpoint, which a start would load. */
  #durable: Lists;
  /** Whether `#lists` and the changes since give the indexes in memory. */
  #isCurrent: boolean;
  #next: NextSnapshot | undefined;
  #isWanted: boolean;

  /** @param isCurrent false if the indexes were not loaded from `stored`. No checkpoint is written before a new snapshot then. */
  constructor(contents: Contents, tuning: Tuning, stored: Lists | undefined, isCurrent: boolean, space?: DiskSpace) {
    this.#contents = contents;
    this.#tuning = tuning;
    this.#lists = { base: stored?.base ?? noChunks, delta: stored?.delta ?? noChunks };
    this.#durable = { ...this.#lists };
    this.#space = space;
    this.#isCurrent = isCurrent;
    this.#isWanted = !isCurrent;
  }

  /** Whether a snapshot needs further checkpoints. */
  get isPending(): boolean {
    return this.#isWanted || this.#next !== undefined;
  }

  /** The first chunk of each kind that is in use. */
  get firstChunks(): string {
    return `${this.#durable.base.first} ${this.#durable.delta.first}`;
  }

  /** Whether a new snapshot would free more than an eighth of the space that it takes. */
  get hasGarbage(): boolean {
    const { base, delta } = this.#lists;
    return base.bytes + delta.bytes > (9 / 8) * this.#contents.rowBytes + 64 * this.#contents.ensembles.size;
  }

  /** The free disk space that is needed to complete the next snapshot. */
  get neededBytes(): number {
    const written = (this.#next?.base.bytes ?? 0) + this.uncompactedBytes;
    return stripeFactor * Math.max(0, this.#contents.rowBytes - written);
  }

  /** Whether a new snapshot fits on the disk. Otherwise it would fail the store, and do so again after each start. */
  get hasRoom(): boolean {
    return stripeFactor * this.#contents.rowBytes <= (this.#space?.size?.freeBytes ?? Infinity);
  }

  /** The ranges of the database that hold no chunk in use. */
  get obsoleteRanges(): Range[] {
    return [...chunksBefore("base", this.#durable.base.first), ...chunksBefore("delta", this.#durable.delta.first)];
  }

  /** Asks for a snapshot that begins after this call. */
  renew(): void {
    this.#isWanted = true;
  }

  /** Takes the changes and the next slice of a snapshot, as of the turn at `position`. */
  cut(position: ChainPosition & LogPlace): Cut {
    const chunks: [Buffer, Buffer][] = [];
    const name = (kind: ChunkKind, { end }: ChunkList, contents: readonly Buffer[]): void =>
      contents.forEach((content, at) => chunks.push([chunkName(kind, end + at), content]));
    const deltas = this.#takeChanges();
    name("delta", this.#lists.delta, deltas);
    this.#lists.delta = extended(this.#lists.delta, deltas);
    if (this.#next !== undefined) this.#next.delta = extended(this.#next.delta, deltas);
    else if (this.#isWanted || (this.#isDue() && this.hasRoom)) this.#begin();
    const next = this.#next;
    let replacedBytes: number | undefined;
    if (next !== undefined) {
      // A slice outweighs the changes, so that a snapshot also ends if keys are added ahead of it all the time.
      const slice = this.#slice(next, 2 * extended(noChunks, deltas).bytes);
      name("base", next.base, slice);
      next.base = extended(next.base, slice);
    }
    if (next?.indexes.length === 0) {
      replacedBytes = this.#lists.base.bytes + this.#lists.delta.bytes - next.delta.bytes;
      this.#lists = { base: next.base, delta: next.delta };
      this.#next = undefined;
      this.#isCurrent = true;
    }
    const checkpoint = this.#isCurrent ? { ...position, ...this.#lists, trees: this.#trees() } : undefined;
    return { chunks, checkpoint, replacedBytes };
  }

  /** Stores a cut, whose deltas and checkpoint are one atomic batch. All turns that it shows must be durable. */
  async write({ chunks, checkpoint, replacedBytes }: Cut): Promise<void> {
    const { db } = this.#contents;
    const batchBytes = Math.max(minBatchBytes, this.#tuning.checkpointBytes / 12);
    let batch = db.batch();
    let bytes = 0;
    // The database copies a batch twice, so a long slice goes ahead in parts. No checkpoint refers to those yet.
    const slice = chunks.filter(([name]) => isBaseChunk(name));
    for (const [at, [name, content]] of [...slice, ...chunks.filter(([one]) => !isBaseChunk(one))].entries()) {
      if (at > 0) await db.pause();
      putStripe(batch, name, content);
      bytes += content.length;
      if (at >= slice.length || bytes < batchBytes) continue;
      await batch.write();
      batch = db.batch();
      bytes = 0;
    }
    if (checkpoint !== undefined) putCheckpoint(batch, checkpoint, db.blockBytes);
    await batch.write();
    this.#durable = checkpoint ?? this.#durable;
    if (replacedBytes === undefined) return;
    this.uncompactedBytes += replacedBytes;
    // A snapshot that a stop has interrupted may have been longer than this one.
    await clearRanges(db, [...this.obsoleteRanges, ...chunksFrom("base", this.#durable.base.end)]);
  }

  #takeChanges(): Buffer[] {
    const packer = new ChunkPacker();
    const isNeeded = this.#isCurrent || this.#next !== undefined;
    for (const [ensemble, index] of this.#contents.ensembles)
      if (index.hasChanges) index.takeChanges(isNeeded ? packer.sinkFor(ensemble) : () => undefined);
    return packer.finish();
  }

  /** A snapshot is due when half of what a start loads is obsolete, or is not in key order. */
  #isDue(): boolean {
    const { base, delta } = this.#lists;
    const usefulBytes = Math.min(base.bytes, this.#contents.rowBytes);
    return base.bytes + delta.bytes > 2 * usefulBytes + Math.max(minSliceBytes, this.#tuning.checkpointBytes / 8);
  }

  #begin(): void {
    const indexes = [...this.#contents.ensembles.values()];
    this.#next = { base: following(this.#lists.base), delta: following(this.#lists.delta), indexes, start: "" };
    this.#isWanted = false;
  }

  #slice(next: NextSnapshot, minBytes: number): Buffer[] {
    const packer = new ChunkPacker();
    const maxBytes = Math.max(minBytes, minSliceBytes, this.#tuning.checkpointBytes / 16);
    for (let index = next.indexes.at(-1); index !== undefined; index = next.indexes.at(-1)) {
      const start = index.save(next.start, maxBytes - packer.rowBytes, packer.sinkFor(index.ensemble));
      next.start = start ?? "";
      if (start !== null) break;
      next.indexes.pop();
    }
    return packer.finish();
  }

  #trees(): Checkpoint["trees"] {
    return [...this.#contents.ensembles.values()].flatMap(({ ensemble, rows, sum }) =>
      rows.count === 0 ? [] : { ensemble, sum: Buffer.from(sum).toString("hex"), rows: rows.count },
    );
  }
}
