/** Reads and damages what a simulated disk holds as of its last checkpoint, behind the store's back. */
import { invariant } from "#common/errors";
import type { StoredObject } from "#protocol/consensus/object";
import { decodeObject, recordBytes, writeObject } from "#services/storage/objects/object-codec";
import { logPath, type SimulatedDisk } from "#simulation/disk";
import { storedRows } from "#simulation/stored-rows";

export function encodeObject(recordKey: Buffer, object: StoredObject): Buffer {
  return writeObject(Buffer.alloc(recordBytes(object, false)), recordKey, object);
}

/** The object as of the last checkpoint, if it verifies. */
export function storedObject(disk: SimulatedDisk, ensemble: string, key: string): StoredObject | undefined {
  const record = disk.recordOf(ensemble, key);
  const decoded = record && decodeObject(ensemble, key, record, (place) => disk.bytesAt(place));
  return decoded?.ok === true ? decoded.value : undefined;
}

/** Removes the chunk of the stored index that has the key's row. The next start can rebuild it from the log. */
export function loseRow(disk: SimulatedDisk, ensemble: string, key: string): void {
  disk.loseChunk(rowOf(disk, ensemble, key).chunk);
}

/** Removes the key's row and the log file with its object, so that only the tree's sum reveals the loss. */
export function loseKey(disk: SimulatedDisk, ensemble: string, key: string): void {
  disk.files.delete(logPath(rowOf(disk, ensemble, key).place.file));
  loseRow(disk, ensemble, key);
}

export interface OldStore {
  /**
   * - `objects`: the old record of each key overwrites its current one, which the index still names.
   * - `all`: the log and the stored index return to the copy. The metadata and the high-water mark stay newer.
   */
  restore(parts: "objects" | "all"): void;
}

/** Remembers the store of a disk, to put it back later. */
export function rememberStore(disk: SimulatedDisk, ensemble: string): OldStore {
  const copy = disk.copy();
  const old = new Map(disk.sortedKeys(ensemble).map((key) => [key, Buffer.from(disk.recordOf(ensemble, key) ?? [])]));
  return {
    restore(parts) {
      if (parts === "all") return disk.revert(copy);
      disk.counts.misdirected += 1;
      for (const key of disk.sortedKeys(ensemble)) {
        const record = disk.recordOf(ensemble, key)?.fill(0);
        if (record !== undefined) old.get(key)?.copy(record);
      }
      return undefined;
    },
  };
}

function rowOf(disk: SimulatedDisk, ensemble: string, key: string) {
  const row = storedRows(disk.records).get(ensemble)?.get(key);
  invariant(row !== undefined, `the stored index has ${key}`);
  return row;
}
