/**
 * A chunk holds rows of indexes (index/row.ts), and is stored as one stripe. It has a section for each ensemble: the
 * length of the name (8 bits), the name, the length of the rows (32 bits, big endian), and the rows.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { Range } from "../database/database.ts";
import type { RowSink } from "../index/ensemble-index.ts";
import { copyWords, rowBytesIn } from "../index/row.ts";
import { shardRanges } from "./stripes.ts";

/** A `base` chunk has a part of a snapshot, and a `delta` chunk the changes between two checkpoints. */
export type ChunkKind = "base" | "delta";

/** The numbers of adjacent chunks, from `first` to the exclusive `end`, and the size of their content. */
export interface ChunkList {
  readonly first: number;
  readonly end: number;
  readonly bytes: number;
}

/** Each shard of a chunk then has at most 64 KiB. */
const chunkBytes = 4 * 65_536 - 32;
const maxSectionHeadBytes = 260;

export function chunkName(kind: ChunkKind, number: number): Buffer {
  const name = Buffer.alloc(7, kind === "base" ? "b" : "d");
  name.writeUIntBE(number, 1, 6);
  return name;
}

export const isBaseChunk = (name: Buffer): boolean => name.toString("latin1", 0, 1) === "b";

/** Returns the database's ranges for the chunks with a number below `end`. */
export function chunksBefore(kind: ChunkKind, end: number): Range[] {
  return end === 0 ? [] : shardRanges({ gte: chunkName(kind, 0), lt: chunkName(kind, end) });
}

/** Returns the database's ranges for the chunks from the number `first` on. */
export function chunksFrom(kind: ChunkKind, first: number): Range[] {
  return shardRanges({ gte: chunkName(kind, first), lt: chunkName(kind, 2 ** 48 - 1) });
}

const buffer = Buffer.alloc(chunkBytes);
const bufferView = new DataView(buffer.buffer, buffer.byteOffset, chunkBytes);

/** Packs rows into chunks. All packers share one buffer, so each must be finished before the next one begins. */
export class ChunkPacker {
  /** The size of all rows so far. */
  rowBytes = 0;
  readonly #chunks: Buffer[] = [];
  #end = 0;
  /** The ensemble of the open section, and the offset of the section's first row. */
  #ensemble: EnsembleName | undefined;
  #rowsAt = 0;

  sinkFor(ensemble: EnsembleName): RowSink {
    return (view, at) => {
      const bytes = rowBytesIn(view, at);
      if (this.#end + maxSectionHeadBytes + bytes > chunkBytes) this.#endChunk();
      if (this.#ensemble !== ensemble) this.#beginSection(ensemble);
      copyWords(view, at, bufferView, this.#end, bytes);
      this.#end += bytes;
      this.rowBytes += bytes;
    };
  }

  finish(): Buffer[] {
    if (this.#end > 0) this.#endChunk();
    return this.#chunks;
  }

  #beginSection(ensemble: EnsembleName): void {
    this.#endSection();
    const nameBytes = buffer.write(ensemble, this.#end + 1);
    buffer[this.#end] = nameBytes;
    this.#ensemble = ensemble;
    this.#rowsAt = this.#end += 1 + nameBytes + 4;
  }

  #endSection(): void {
    if (this.#ensemble !== undefined) buffer.writeUInt32BE(this.#end - this.#rowsAt, this.#rowsAt - 4);
    this.#ensemble = undefined;
  }

  #endChunk(): void {
    this.#endSection();
    this.#chunks.push(Buffer.from(buffer.subarray(0, this.#end)));
    this.#end = 0;
  }
}

/** Passes each row of a verified chunk to the sink of its ensemble. */
export function unpackChunk(chunk: Buffer, sinkFor: (ensemble: EnsembleName) => RowSink): void {
  const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
  for (let at = 0; at < chunk.length;) {
    const nameEnd = at + 1 + (chunk[at] as number);
    const sink = sinkFor(chunk.toString("utf8", at + 1, nameEnd));
    const end = nameEnd + 4 + chunk.readUInt32BE(nameEnd);
    for (at = nameEnd + 4; at < end; at += rowBytesIn(view, at)) sink(view, at);
  }
}
