/**
 * A stored object. `version` is what users compare: a client's write sets it, and it stays the same when a new leader
 * rewrites the object in its own epoch. `ballot` orders the replicas' copies, and changes with every rewrite. If users
 * compared ballots, a change of leader would make correct compare-and-swaps fail (PROTOCOL P16).
 */
import type { Ballot } from "./ballot.ts";

export interface StoredObject {
  readonly key: string;
  /** Opaque bytes that only clients encode and decode; null is a tombstone. */
  readonly value: Uint8Array | null;
  readonly version: string;
  readonly ballot: Ballot;
  /** The content hash of key, version and value, `hashBytes` long. It does not cover the ballot. */
  readonly hash: Uint8Array;
}

/** The entry of a key in the hash tree. */
export interface LeafEntry {
  readonly key: string;
  readonly ballot: Ballot;
  readonly hash: Uint8Array;
}

/** The length of a content hash in bytes (truncated SHA-256). */
export const hashBytes = 16;

export const maxKeyBytes = 1024;
/** Default of the setting `maxValueBytes`. */
export const defaultMaxValueBytes = 512 * 1024;
/**
 * The upper limit of `maxValueBytes`. A message has at most 8 MiB, and needs room beside the value for keys and expiry,
 * also in a page of a list.
 */
export const largestValueBytes = 8 * 1024 * 1024 - 64 * 1024;

/** The error message for a value that is too large. */
export function valueTooLarge(bytes: number, maxValueBytes: number): string {
  return `the value takes ${bytes} bytes, and at most ${maxValueBytes} are allowed: split it, or raise the nodes' setting maxValueBytes`;
}
