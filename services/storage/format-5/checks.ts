/** Refuses the migration of a store of the formats 3 to 5 if the disk or the memory has no room for it. */
import { keyOverheadBytes } from "#protocol/cluster/room";
import { clearRanges, type Database, rangeOf } from "../database/database.ts";
import { backendFolder } from "../database/user-backend.ts";
import { logFolder } from "../log/log.ts";
import { allStripes } from "../snapshot/stripes.ts";
import { checkMemory, checkRoom } from "../space/migration-room.ts";
import { type Migration, newLogFolder } from "./migrate.ts";
import { readableRecords, valuesFolder } from "./old-store.ts";

/**
 * Checks the disk, unless an interrupted copy has left records in the database, which must not count. Its folder is
 * emptied then, and stays as the sign of those records.
 * @throws QuorateError CONFIG.
 */
export async function checkBeforeOpening(migration: Migration, format: number): Promise<void> {
  const { files, dir } = migration.disk;
  const folder = `${dir}/${newLogFolder}`;
  if (await wasInterrupted(migration))
    for (const name of await files.list(folder)) await files.remove(`${folder}/${name}`);
  else await checkDisk(migration, format);
}

/** Makes the checks that need the database. @throws QuorateError CONFIG. */
export async function checkOpened(migration: Migration, db: Database, format: number): Promise<void> {
  const { disk, memorySpace } = migration;
  if (await wasInterrupted(migration)) {
    await clearRanges(db, [allStripes]);
    await db.compact(allStripes);
    await disk.files.remove(`${disk.dir}/${newLogFolder}`);
    await checkDisk(migration, format);
  }
  if (memorySpace !== undefined) checkMemory({ dir: disk.dir, format, memorySpace }, await indexBytesFor(db));
}

/** Estimates the index for the objects of a database. The name of each has a letter, the ensemble, and the key. */
export async function indexBytesFor(db: Database): Promise<number> {
  let bytes = 0;
  for await (const list of readableRecords(db, rangeOf(Buffer.from("o")), false))
    for (const [name] of list) bytes += keyOverheadBytes + name.length - 2 - (name[1] ?? 0);
  return bytes;
}

async function wasInterrupted({ disk }: Migration): Promise<boolean> {
  return (await disk.files.list(disk.dir)).includes(newLogFolder);
}

function checkDisk({ disk, space }: Migration, format: number): Promise<void> {
  const { files, dir } = disk;
  // A small object and its row take up to twice as much as its two records in the database, and the deletion of those
  // records rewrites their tables. A large value keeps its size.
  return checkRoom(
    { files, dir, space, format },
    { objects: 3, [backendFolder]: 3, [logFolder]: 1, [valuesFolder]: 1 },
  );
}
