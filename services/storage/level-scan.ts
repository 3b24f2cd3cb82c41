/** Reads neighbouring objects from LevelDB in one call: `Storage.scan`. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { StoredObject } from "#machines/protocol/object";
import type { Db } from "./level-db.ts";
import { objectKeyOf, objectRange, soundObject } from "./object-codec.ts";

const mostBytes = 256 * 1024;

/** Leaves out records that do not verify. Runs backwards if `to` comes before `from`. */
export async function scanObjects(
  db: Db,
  ensemble: EnsembleName,
  from: string,
  to: string,
  limit: number,
): Promise<StoredObject[]> {
  // As text: a buffer for each key takes much longer. A name has less than 128 bytes, so the prefix is ASCII.
  const prefix = objectRange(ensemble).gte.toString();
  const reverse = objectKeyOf(ensemble, from).compare(objectKeyOf(ensemble, to)) > 0;
  const [gte, lte] = reverse ? [prefix + to, prefix + from] : [prefix + from, prefix + to];
  const iterator = db.iterator<string, Buffer>({
    gte,
    lte,
    reverse,
    keyEncoding: "utf8",
    highWaterMarkBytes: mostBytes,
  });
  const objects: StoredObject[] = [];
  let bytes = 0;
  try {
    for (const [recordKey, record] of await iterator.nextv(limit)) {
      const sound = soundObject(recordKey.slice(prefix.length), recordKey, record, db.readValue);
      if (!sound.ok) continue;
      objects.push(sound.value);
      bytes += sound.value.value?.length ?? 0;
      if (bytes > mostBytes) break;
    }
  } finally {
    await iterator.close();
  }
  return objects;
}
