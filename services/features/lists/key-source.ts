/** Where a key index reads keys: the store, which has them in order, and the hash tree, which knows all of them. */
import type { LeafEntry } from "#machines/protocol/object";
import type { Clock, SpillHandle, KeyScan, LeafResult, ReadResult, ScannedKey } from "#machines/protocol/ports";
import { isTombstoneHash } from "../../storage/content-hash.ts";

/** Each call sees all writes that were made before it. */
export interface KeySource {
  readonly clock: Clock;
  read(key: string): ReadResult;
  leaf(key: string): LeafResult;
  /** In the order of the tree. */
  leaves(after: string | null, limit: number): Promise<LeafEntry[]>;
  /** `Storage.scan` and `Storage.keep`. */
  scan(keys: KeyScan, visit: (found: ScannedKey) => boolean): Promise<void>;
  keep(bytes: Uint8Array): SpillHandle | null;
}

/** The tree is damaged. */
export type OnDamage = (error: unknown) => void;

export function scannedKeyOf({ key, ballot, hash }: LeafEntry): ScannedKey {
  return { key, ballot, isDeleted: isTombstoneHash(hash) };
}

/**
 * Reads the next keys of the tree. It calls back in a turn of its own: what throws there ends this peer, and not its node.
 * @param take also gets the key after which the tree has more, or null at its end.
 */
export function readLeaves(
  source: KeySource,
  { after, limit }: { readonly after: string | null; readonly limit: number },
  take: (keys: ScannedKey[], last: string | null) => void,
  onDamage: OnDamage,
): void {
  source.leaves(after, limit).then(
    (leaves) => source.clock.defer(() => take(leaves.map(scannedKeyOf), leaves[limit - 1]?.key ?? null)),
    (error: unknown) => source.clock.defer(() => onDamage(error)),
  );
}
