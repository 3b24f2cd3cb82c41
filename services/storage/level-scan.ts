/** Reads neighbouring objects from LevelDB in one call: `Storage.scan`. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { StoredObject } from "#machines/protocol/object";
import type { Db } from "./level-db.ts";
import { objectKeyOf, objectRange, soundObject } from "./object-codec.ts";

const mostBytes = 256 * 1024;
/** LevelDB's thread reads the next records while these are checked. */
const recordsAtOnce = 250;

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
    highWaterMarkBytes: mostBytes / 4,
  });
  const objects: StoredObject[] = [];
  let bytes = 0;
  try {
    let records = await iterator.nextv(Math.min(limit, recordsAtOnce));
    for (let left = limit - records.length; records.length > 0; left -= records.length) {
      const next = left > 0 ? iterator.nextv(Math.min(left, recordsAtOnce)) : undefined;
      next?.catch(() => undefined);
      for (const [recordKey, record] of records) {
        const sound = soundObject(recordKey.slice(prefix.length), recordKey, record, db.readValue);
        if (sound.ok) objects.push(sound.value);
        bytes += sound.ok ? (sound.value.value?.length ?? 0) : record.length;
        if (bytes > mostBytes) break;
      }
      records = (await next) ?? [];
      if (bytes > mostBytes) break;
    }
    // Even a closed iterator keeps its last records until V8 collects it. An empty read frees them: "~" lies behind all objects.
    iterator.seek("~");
    await iterator.nextv(1);
  } finally {
    await iterator.close();
  }
  return objects;
}
