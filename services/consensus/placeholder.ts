/**
 * A placeholder stands for an object of which no reachable member has an intact copy (PROTOCOL R26). It has the lost object's ballot and content hash,
 * so the hash trees of the members agree. Its content does not have that hash, so every release treats it as a damaged object.
 */
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import { isTombstoneHash } from "../storage/objects/content-hash.ts";

/** No write has this version, because a version consists of two numbers and a dot. */
const placeholderVersion = "lost";

export function placeholderOf({ key, ballot, hash }: LeafEntry): StoredObject {
  return { key, value: isTombstoneHash(hash) ? null : new Uint8Array(), version: placeholderVersion, ballot, hash };
}

export function isPlaceholder({ version }: Pick<StoredObject, "version">): boolean {
  return version === placeholderVersion;
}
