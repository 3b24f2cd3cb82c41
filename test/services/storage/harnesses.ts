/** The harnesses with which the storage suites run on each kind of disk and database. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MemoryLevel } from "memory-level";
import { expect } from "vitest";
import { type Database, eachRecord } from "#services/storage/database/database";
import { LevelDatabase } from "#services/storage/database/abstract-level-adapter";
import { openLevel } from "#services/storage/leveldb/open";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { openStorage } from "#services/node/open-stores";
import type { Tuning } from "#services/storage/storage-options";
import type { Store } from "#services/storage/store";
import { checkpointName } from "#services/storage/snapshot/checkpoint";
import { allStripes, shardKey } from "#services/storage/snapshot/stripes";
import { storedRows } from "#simulation/stored-rows";
import type { StorageHarness } from "#test/support/suites/storage";
import { LmdbLevel } from "#test/support/lmdb-level";

export const own = { cluster: "c1", node: "n1" };

export function makeDir(): string {
  return mkdtempSync(join(tmpdir(), "quorate-storage-"));
}

const logName = (file: number): string => `log/${String(file).padStart(6, "0")}.wal`;

function damageIn(
  withDatabase: (use: (db: Database) => Promise<number>) => Promise<number>,
  changeFile: (name: string, change: (content: Buffer) => void) => void,
): StorageHarness["damage"] {
  return (ensemble, key, part, change) =>
    withDatabase(async (db) => {
      const records = new Map<string, Buffer>();
      for await (const [name, record] of eachRecord(db, allStripes)) records.set(name.toString("latin1"), record);
      const row = () => storedRows(records).get(ensemble)?.get(key) ?? expect.unreachable("nothing to damage");
      const changed = (record: Buffer): Buffer =>
        change === "drop"
          ? record.fill(0)
          : record.fill((record[change.at] ?? 0) ^ change.mask, change.at, change.at + 1);
      if (part === "object") {
        const { file, offset, length } = row().place;
        changeFile(logName(file), (content) => changed(content.subarray(offset, offset + length)));
        return length;
      }
      const [stripe, batch] = [part.of === "chunk" ? row().chunk : checkpointName, db.batch()];
      let length = 0;
      for (const name of part.shards.map((shard) => shardKey(shard, stripe))) {
        const record = Buffer.from(db.get(name) ?? expect.unreachable("nothing to damage"));
        if (change === "drop") batch.del(name);
        else batch.put(name, changed(record));
        length = record.length;
      }
      await batch.write();
      return length;
    });
}

export function inDirectory(backend: "level" | "lmdb", tuning: Partial<Tuning>): StorageHarness {
  const root = makeDir();
  let dir = `${root}/0`;
  let kills = 0;
  const lmdb = (location: string) => new LmdbLevel(location);
  return {
    store: (options) => openStorage({ dir, backend: backend === "lmdb" ? lmdb : backend, tuning, ...own, ...options }),
    damage: damageIn(
      async (use) => {
        const level = backend === "lmdb" ? lmdb(`${dir}/backend`) : await openLevel(`${dir}/objects`, false);
        await level.open();
        const length = await use(new LevelDatabase(level));
        await level.close();
        return length;
      },
      (name, change) => {
        const content = readFileSync(`${dir}/${name}`);
        change(content);
        writeFileSync(`${dir}/${name}`, content);
      },
    ),
    // Everything that was synced is in the files: what a copy shows now is what a kill would leave.
    kill: async (store) => {
      kills += 1;
      cpSync(dir, `${root}/${kills}`, { recursive: true });
      await store.close();
      dir = `${root}/${kills}`;
    },
    dispose: async () => rmSync(root, { recursive: true, force: true }),
  };
}

export function inMemory(db: Database | undefined, tuning: Partial<Tuning>): StorageHarness {
  const disk = new MemoryDisk();
  return {
    store: (options) => openStorage({ dir: "", backend: "memory", memory: { disk, db }, tuning, ...own, ...options }),
    damage: damageIn(
      async (use) => {
        const attached = disk.attach(undefined, db);
        const release = await attached.lock();
        const length = await use((await attached.openDatabase(true, false)).db);
        await release();
        return length;
      },
      (name, change) => change(disk.files.get(`memory/${name}`)?.content ?? expect.unreachable(name)),
    ),
    kill: async (store) => {
      disk.cutOff();
      await expect(store.close()).rejects.toMatchObject({ code: "CLOSED" });
    },
    dispose: async () => undefined,
  };
}

/** The integrity suite finds its targets through the stored index, so that must have the objects at a kill. */
export function checkpointed(harness: StorageHarness): StorageHarness {
  return { ...harness, kill: (store) => (store as Store).checkpoint().then(() => harness.kill(store)) };
}

/** memory-level opens by itself, within the promise jobs that the store's lock takes. */
export const memoryLevel = (): Database => new LevelDatabase(new MemoryLevel());
