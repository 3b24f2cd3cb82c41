/** Reads neighbouring objects from LevelDB in one call: `Storage.scan`. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { KeyScan, ScannedKey } from "#machines/protocol/ports";
import type { Db } from "./level-db.ts";
import { objectRange, scannedKey } from "./object-codec.ts";

/** LevelDB's thread reads the next records while these are checked. */
const recordsAtOnce = 250;
const bytesAtOnce = 64 * 1024;

export async function scanObjects(
  db: Db,
  ensemble: EnsembleName,
  { start, end, reverse }: KeyScan,
  visit: (found: ScannedKey) => boolean,
): Promise<void> {
  // As text: a buffer for each key takes much longer. A name has less than 128 bytes, so the prefix is ASCII.
  const prefix = objectRange(ensemble).gte.toString();
  const iterator = db.iterator<string, Buffer>({
    gte: prefix + start,
    lt: prefix + end,
    reverse,
    keyEncoding: "utf8",
    highWaterMarkBytes: bytesAtOnce,
  });
  try {
    for (let records = await iterator.nextv(recordsAtOnce); records.length > 0;) {
      const next = iterator.nextv(recordsAtOnce);
      next.catch(() => undefined);
      const goesOn = records.every(([key, record]) => visit(scannedKey(key.slice(prefix.length), key, record)));
      records = await next;
      if (goesOn) continue;
      // Even a closed iterator keeps its last records until V8 collects it. An empty read frees them: "~" lies behind all objects.
      iterator.seek("~");
      records = await iterator.nextv(1);
    }
  } finally {
    await iterator.close();
  }
}
