/** Reads the objects of a stopped node in key order, from a directory of any format. */
import type { StoredObject } from "#protocol/consensus/object";
import type { EnsembleName } from "#protocol/identifiers";
import { afterAllKeys, compareKeys, keyAfter } from "#protocol/operations/key-order";
import { maxListed } from "#protocol/operations/list";
import { type Database, eachRecord, rangeOf } from "../database/database.ts";
import type { Files } from "../disk/files.ts";
import type { OldStore } from "../format-5/old-store.ts";
import { scanKeys } from "../key-scans.ts";
import { formats } from "../metadata/record-codec.ts";
import { type Decoded, decodeVerified, objectPrefix } from "../objects/object-codec.ts";
import { recover, type Source } from "../recovery.ts";
import type { CheckedPromises } from "./promises.ts";
import { oldStoreOf, sourceOf } from "./source.ts";

type Found = readonly [key: string, object: Decoded<StoredObject>];

export interface StoredObjects {
  of(ensemble: EnsembleName): AsyncGenerator<Found>;
  close(): Promise<void>;
}

export async function openObjects(
  files: Files,
  dir: string,
  db: Database,
  promises: CheckedPromises,
): Promise<StoredObjects> {
  if (promises.format === formats.current) return fromIndex(await sourceOf(files, dir, db, promises));
  return fromRecords(await oldStoreOf(files, dir, db, promises));
}

async function fromIndex(source: Source): Promise<StoredObjects> {
  const { contents } = await recover(source);
  const scan = { end: afterAllKeys, reverse: false, limit: maxListed, maxBytes: Infinity, settledEpoch: Infinity };
  return {
    async *of(ensemble) {
      for (let start: string | null = ""; start !== null;) {
        const { keys, last } = await scanKeys(contents, ensemble, { ...scan, start });
        for (const { key, object } of keys) {
          const read = object === undefined ? contents.read(ensemble, key) : ({ kind: "found", object } as const);
          if (read.kind === "found") yield [key, { ok: true, value: read.object }];
          else if (read.kind === "damaged") yield [key, { ok: false, what: read.what }];
        }
        start = last === null ? null : keyAfter(last);
      }
    },
    close: () => source.log.close(),
  };
}

/** Merges the records of the database with those of the log's tail. The trees are left out, because a dump does not need them. */
async function fromRecords({ db, log, readTail }: OldStore): Promise<StoredObjects> {
  const tail = new Map<EnsembleName, Map<string, Buffer | null>>();
  const writesOf = (ensemble: EnsembleName): Map<string, Buffer | null> =>
    tail.get(ensemble) ?? (tail.set(ensemble, new Map()).get(ensemble) as Map<string, Buffer | null>);
  await readTail(({ removed, objects, records }) => {
    for (const { ensemble, key } of removed) writesOf(ensemble).set(key, null);
    objects.forEach(({ ensemble, object }, at) => writesOf(ensemble).set(object.key, records[at] as Buffer));
  });
  return {
    async *of(ensemble) {
      const writes = writesOf(ensemble);
      const prefix = objectPrefix(ensemble);
      const waiting = [...writes.keys()].sort((a, b) => compareKeys(b, a));
      function* upTo(bound: string): Generator<Found> {
        while (waiting.length > 0 && compareKeys(waiting.at(-1) as string, bound) <= 0) {
          const key = waiting.pop() as string;
          const record = writes.get(key);
          if (record) yield [key, decodeVerified(ensemble, key, record, log.read)];
        }
      }
      for await (const [name, record] of eachRecord(db, rangeOf(prefix))) {
        const key = name.toString("utf8", prefix.length);
        yield* upTo(key);
        if (!writes.has(key)) yield [key, decodeVerified(ensemble, key, record, log.read)];
      }
      yield* upTo(afterAllKeys);
    },
    close: () => log.close(),
  };
}
