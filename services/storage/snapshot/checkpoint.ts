/**
 * The checkpoint record states which turn the stored index has reached, which chunks hold it, and what its trees must
 * be. It is written in one atomic batch with the chunks of that turn. Its content is JSON, in a stripe.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { Database, DatabaseBatch } from "../database/database.ts";
import type { ChainPosition, LogPlace } from "../log/frame.ts";
import { type ChunkKind, type ChunkList, chunkName } from "./chunks.ts";
import { dataShards, isIntactStripe, putStripe, readStripe } from "./stripes.ts";

export interface SavedTree {
  readonly ensemble: EnsembleName;
  /** The tree's `Sum` (tree/hashes.ts), in hexadecimal. */
  readonly sum: string;
  readonly rows: number;
}

/** The place is that of the first frame after the turn. */
export interface Checkpoint extends ChainPosition, LogPlace, Readonly<Record<ChunkKind, ChunkList>> {
  /** Every tree that is not empty. */
  readonly trees: readonly SavedTree[];
}

export const checkpointName: Buffer = Buffer.from("k");

/**
 * @param blockBytes spaces pad each shard to this size. It is the last record with its shard's number, so it then ends
 *   its block, and no block has two shards of any stripe, however small the index is.
 */
export function putCheckpoint(batch: DatabaseBatch, checkpoint: Checkpoint, blockBytes = 0): void {
  putStripe(batch, checkpointName, Buffer.from(JSON.stringify(checkpoint).padEnd(dataShards * blockBytes)));
}

/** Returns undefined if the record is missing or cannot be restored. */
export function readCheckpoint(db: Pick<Database, "get">): Checkpoint | undefined {
  const read = readStripe(db, checkpointName);
  return read && (JSON.parse(String(read.content)) as Checkpoint);
}

/** Yields the chunks of a checkpoint in the order in which they are loaded. */
export function* chunksOf(checkpoint: Checkpoint): Generator<{ kind: ChunkKind; number: number; name: Buffer }> {
  for (const kind of ["base", "delta"] as const)
    for (let number = checkpoint[kind].first; number < checkpoint[kind].end; number++)
      yield { kind, number, name: chunkName(kind, number) };
}

/**
 * Verifies every record of the stored index, including the parity, which a start does not read.
 * @param isCancelled asked after each chunk. It must return true once a newer snapshot has replaced this one.
 * @returns the names of the damaged parts.
 */
export async function findDamagedChunks(db: Database, isCancelled = (): boolean => false): Promise<string[]> {
  const checkpoint = readCheckpoint(db);
  const damaged = isIntactStripe(db, checkpointName) ? [] : ["the checkpoint"];
  for (const { kind, number, name } of checkpoint === undefined ? [] : chunksOf(checkpoint)) {
    await db.pause();
    if (isCancelled()) break;
    if (!isIntactStripe(db, name)) damaged.push(`${kind} chunk ${number}`);
  }
  return damaged;
}
