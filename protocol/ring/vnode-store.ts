/** The storage port of a node's vnodes, which is separate from the ensembles' store. */
import type { Stamp } from "./ring-stamp.ts";

export interface VnodeEntry {
  /** Null is a tombstone. It is kept for a while, so that a delayed older write cannot bring the key back. */
  readonly value: Uint8Array | null;
  readonly stamp: Stamp;
  /** The number of replicas that the key has. Absent in the records of a cluster without the feature `ring-handoff`. */
  readonly n?: number;
}

/**
 * The place of a record. `partition` is any number of 16 bits: services/ring/replica/layout.ts says what the numbers
 * mean.
 */
export interface VnodePosition {
  readonly partition: number;
  readonly key: string;
}

export function comparePositions(one: VnodePosition, other: VnodePosition): number {
  return one.partition - other.partition || (one.key < other.key ? -1 : Number(one.key > other.key));
}

/** A store that was salvaged has this record, until its node has got the lost entries back. */
export const lossMark: VnodePosition = { partition: 0xffff, key: "lost" };
export const markEntry: VnodeEntry = { value: new Uint8Array(), stamp: { ms: 0, count: 0, writer: "mark" } };

export interface VnodePage {
  /** In the order of the store. The entry of a damaged record is null. */
  readonly records: readonly VnodeWrite[];
  readonly isLast: boolean;
}

/** A page ends with the record that takes it above this size. */
export const maxPageBytes = 256 * 1024;

export interface VnodeWrite {
  readonly partition: number;
  /** The encoded bucket and key, as a binary string (one character per byte). It is unique for each pair. */
  readonly key: string;
  /** Null removes the stored entry. */
  readonly entry: VnodeEntry | null;
}

export type VnodeRead =
  | { readonly kind: "found"; readonly entry: VnodeEntry }
  | { readonly kind: "absent" }
  /** The record fails its check. */
  | { readonly kind: "damaged"; readonly what: string };

/** Reads see every pending `persist`. Batches are atomic, and are applied in call order. */
export interface VnodeStore {
  /**
   * Opens the store. After a failed `persist` it may be reopened, and then has only the durable data.
   * @throws QuorateError LOCKED, CONFIG.
   */
  open(): Promise<void>;
  read(partition: number, key: string): VnodeRead;
  /**
   * Resolves when all writes are durable.
   * @throws the disk's error. All later calls fail until the store is reopened.
   */
  persist(writes: readonly VnodeWrite[]): Promise<void>;
  /**
   * Returns up to `limit` durable records that follow `after`, and whose partition is below `end`. The order is by
   * partition, then by key. A record may have been overwritten by the time the caller gets it.
   */
  scan(after: VnodePosition, end: number, limit: number): Promise<VnodePage>;
  /** See `Storage.reclaim`. */
  reclaim?(): Promise<void>;
  /** Frees disk space, if the store takes much more of it than its entries need. */
  trim?(liveBytes: number): Promise<void>;
  close(): Promise<void>;
}
