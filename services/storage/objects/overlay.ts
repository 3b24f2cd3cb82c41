/**
 * The overlay holds, in memory, the writes that were passed to `Storage.persist` but are not durable yet. Reads check
 * it before the disk.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { StoredObject } from "#protocol/consensus/object";
import type { WriteBatch, WritesByKey } from "#protocol/ports";

export class Overlay {
  /** The writes of each batch that is not durable yet, oldest first. */
  #pending: WritesByKey[] = [];

  /** Adds the writes of a batch. @returns the handle to pass to `markDurable`. */
  add(batch: WriteBatch): WritesByKey {
    const writes = batch.byKey ?? byKeyOf(batch);
    this.#pending.push(writes);
    return writes;
  }

  /** Removes the writes of a batch that has become durable. */
  markDurable(writes: WritesByKey): void {
    const at = this.#pending.indexOf(writes);
    if (at !== -1) this.#pending.splice(at, 1);
  }

  /** Returns the key's pending object, null if its removal is pending, or undefined if it has no pending write. */
  get(ensemble: EnsembleName, key: string): StoredObject | null | undefined {
    for (let at = this.#pending.length - 1; at >= 0; at -= 1) {
      const found = this.#pending[at]?.get(ensemble)?.get(key);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

/** Indexes a batch by key. Removals are applied first, so an object written in the same batch wins. */
function byKeyOf({ removed, objects }: WriteBatch): WritesByKey {
  const byKey = new Map<EnsembleName, Map<string, StoredObject | null>>();
  const put = (ensemble: EnsembleName, key: string, object: StoredObject | null): void => {
    const writes = byKey.get(ensemble);
    if (writes === undefined) byKey.set(ensemble, new Map([[key, object]]));
    else writes.set(key, object);
  };
  for (const { ensemble, key } of removed) put(ensemble, key, null);
  for (const { ensemble, object } of objects) put(ensemble, object.key, object);
  return byKey;
}
