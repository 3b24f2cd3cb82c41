/** The storage port of a node's vnodes, which is separate from the ensembles' store. */
import type { Stamp } from "./ring-stamp.ts";

export interface VnodeEntry {
  /** Null is a tombstone. It is kept for a while, so that a delayed older write cannot bring the key back. */
  readonly value: Uint8Array | null;
  readonly stamp: Stamp;
}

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

/** Reads see every pending `commit`. Commits are atomic, and are applied in call order. */
export interface VnodeStore {
  /**
   * Opens the store. After a failed commit it may be reopened, and then has only the durable data.
   * @throws QuorateError LOCKED, CONFIG.
   */
  open(): Promise<void>;
  read(partition: number, key: string): VnodeRead;
  /**
   * Resolves when all writes are durable.
   * @throws the disk's error. All later commits fail until the store is reopened.
   */
  commit(writes: readonly VnodeWrite[]): Promise<void>;
  /**
   * Returns at most `limit` keys whose tombstone is stamped before `beforeMs`. A key may have been overwritten by the
   * time the caller gets it.
   */
  tombstones(beforeMs: number, limit: number): Promise<{ readonly partition: number; readonly key: string }[]>;
  close(): Promise<void>;
}
