/**
 * Migrates a data directory from format 2 to format 3. The caller holds the directory's lock. Everything happens inside the
 * directory, which may be a mount point. The format in the save file says how far a migration has come:
 *
 *   2          Nothing of the old store has changed. `format-3.tmp/` is built from nothing: `new/` is a whole store, and `old/`
 *              has copies of the files that are about to change.
 *   swapping   `format-3.tmp/` is durable and complete. The stores change places by renames, each of which can be repeated.
 *              No other version opens a directory of this format.
 *   3          Done. `format-2/` is a whole data directory of format 2, which only the operator removes.
 *
 * The ring's store is the same in both formats, and stays where it is.
 */
import { realpath } from "node:fs/promises";
import { QuorateError } from "#machines/protocol/errors";
import type { Storage } from "#machines/protocol/ports";
import { openReadCopy } from "../check/read-copy.ts";
import type { Files } from "../files.ts";
import { checkGeneration, type Mark, readMark } from "../high-water.ts";
import { findObjects, noteDamage, notedDamage } from "../level-db.ts";
import { findDamage } from "../leveldb/salvage.ts";
import { lockLevel } from "../lock/directory-lock.ts";
import { savedOf } from "../peer-records.ts";
import { formatOf, formats, type Saved, swappingBlob } from "../record-codec.ts";
import { runAll } from "../run-all.ts";
import { inspectMetadataFile, MetadataFile, saveFileNames } from "../metadata-file.ts";
import type { StorageEvent, StorageOptions } from "../storage-options.ts";
import { checkTurns, isTurnKey } from "../commit-chain.ts";
import { type Copied, copyStore, type PreviousStore } from "./copy.ts";

const stagingName = "format-3.tmp";
const keptName = "format-2";

export interface Migration extends StorageOptions {
  readonly files: Files;
  readonly restartWaitMs: number;
  /** Makes a store of format 3 in an empty directory. */
  makeStore(dir: string): Storage;
}

/**
 * Does what is left to do, which is nothing for most directories.
 * @returns the peers that this call has distrusted, by label, with what was found.
 * @throws QuorateError LOCKED, CORRUPT, CONFIG.
 */
export async function migrate(migration: Migration): Promise<ReadonlyMap<string, string>> {
  const { dir, files } = migration;
  const { newest } = await inspectMetadataFile(files, dir);
  const format = newest === undefined ? undefined : formatOf(newest.blob);
  let distrusted: ReadonlyMap<string, string> = new Map();
  if (newest !== undefined && format === formats.previous) {
    const saved = savedOf(newest.blob, migration.cluster, migration.node);
    const mark = await readMark(files, `${dir}/high-water`);
    checkGeneration(dir, newest.generation, mark);
    ({ distrusted } = await explained(dir, () => prepare(migration, saved, mark)));
  }
  if (format === formats.previous || format === formats.swapping) await explained(dir, () => swap(migration));
  if (format !== undefined && (await files.list(dir)).includes(stagingName)) {
    // Loading repairs a copy of the save file that still says `swapping`, and would need the staging directory.
    await withSaveFile(files, dir, async () => undefined);
    await files.remove(`${dir}/${stagingName}`);
  }
  return distrusted;
}

/** Builds the staging directory, and commits to it. */
async function prepare(migration: Migration, saved: Saved, mark: Mark | undefined): Promise<Copied> {
  const { dir, files, onEvent } = migration;
  const staging = `${dir}/${stagingName}`;
  // A node of format 2 knows only this lock. What it wrote from now on would be lost.
  const unlock = await lockLevel(dir);
  try {
    onEvent?.({ type: "migration", what: `migrating ${dir} from format 2 to format 3` });
    let copied: Copied;
    try {
      await files.remove(staging);
      copied = await buildNew(migration, staging, saved, mark);
      await copyOld(files, dir, `${staging}/old`);
    } catch (error) {
      // The disk may be full, and the old version may have to run on it.
      await files.remove(staging).catch(() => undefined);
      throw error;
    }
    await withSaveFile(files, dir, (saveFile) => saveFile.save(swappingBlob));
    return copied;
  } finally {
    await unlock();
  }
}

async function buildNew(migration: Migration, staging: string, saved: Saved, mark: Mark | undefined): Promise<Copied> {
  const { files, restartWaitMs } = migration;
  const report = (event: StorageEvent): void => migration.onEvent?.(event);
  await files.makeDirectory(`${staging}/source`);
  const source = await openSource(migration, `${staging}/source`, saved, mark);
  const target = migration.makeStore(`${staging}/new`);
  let copied: Copied;
  try {
    await target.open();
    copied = await copyStore(source, target, restartWaitMs, report);
  } finally {
    await runAll([() => target.close(), () => source.db.close()]);
  }
  if (copied.hasDamagedObjects) await noteDamage(files, `${staging}/new/objects`, true);
  await files.syncDirectory(`${staging}/new/objects`);
  await files.remove(`${staging}/source`);
  return copied;
}

/** Opens the old store without changing it, and judges it as a start does. */
async function openSource(
  migration: Migration,
  scratch: string,
  saved: Saved,
  mark: Mark | undefined,
): Promise<PreviousStore> {
  const { dir, files, onEvent } = migration;
  const objects = await findObjects(files, dir);
  const found = await findDamage(files, objects, isTurnKey);
  // `path.join` would misread a path that has `..` after a symbolic link.
  const { db, refused } = await openReadCopy(files, objects, await realpath(scratch), found !== undefined);
  try {
    const damage =
      refused === undefined ? (found ?? (await notedDamage(files, objects))) : { what: refused, isBlockDamage: false };
    const turns = await checkTurns(db, mark);
    // If all turns up to the mark were saved, their sums say whether the trees are complete.
    const isSalvaged = damage?.isBlockDamage === true && mark !== undefined && turns.problem === undefined;
    const lost = damage === undefined ? undefined : `the object store is damaged (${damage.what})`;
    if (isSalvaged) onEvent?.({ type: "salvaged", what: `${lost}; its other records were saved` });
    return { db, saved, turns, problem: isSalvaged ? undefined : (lost ?? turns.problem) };
  } catch (error) {
    await db.close();
    throw error;
  }
}

/** Copies the files that the node goes on writing in place. `objects/` is moved by the swap instead. */
async function copyOld(files: Files, dir: string, old: string): Promise<void> {
  const copy = async (from: string, to: string, names: readonly string[]): Promise<void> => {
    await files.makeDirectory(to);
    for (const name of names) {
      const bytes = await files.read(`${from}/${name}`);
      if (bytes === undefined) continue;
      const file = await files.open(`${to}/${name}`);
      await runAll([() => file.write(bytes, 0), () => file.datasync(), () => file.close()]);
    }
    await files.syncDirectory(to);
  };
  await copy(dir, old, [...saveFileNames, "high-water"]);
  const ring = (await files.list(`${dir}/ring`)).filter((name) =>
    /^(CURRENT$|MANIFEST-|\d+\.(ldb|sst|log)$)/.test(name),
  );
  if (ring.length > 0) await copy(`${dir}/ring`, `${old}/ring`, ring);
}

async function swap({ dir, files, onEvent }: Migration): Promise<void> {
  const staging = `${dir}/${stagingName}`;
  const [fresh, old] = [`${staging}/new`, `${staging}/old`];
  const has = async (parent: string, name: string): Promise<boolean> => (await files.list(parent)).includes(name);
  const move = async (from: string, name: string, to: string, as = name): Promise<void> => {
    if (!(await has(from, name))) return;
    await files.rename(`${from}/${name}`, `${to}/${as}`);
    await files.syncDirectory(to);
    await files.syncDirectory(from);
  };
  const { newest } = await inspectMetadataFile(files, fresh);
  if (newest === undefined)
    throw new QuorateError("CORRUPT", `the migration of ${dir} was interrupted, and ${fresh} is missing or damaged`);
  await withSaveFile(files, dir, async (saveFile) => {
    if (await has(fresh, "objects")) {
      for (const name of ["objects", "objects.saved", "objects.damaged"]) {
        // An earlier version that was started meanwhile has made an empty store before it refused the directory.
        if (await has(old, name)) await files.remove(`${dir}/${name}`);
        else await move(dir, name, old);
      }
      await move(fresh, "objects", dir);
    }
    await move(fresh, "high-water", dir);
    const names = await files.list(dir);
    let kept = keptName;
    for (let n = 2; names.includes(kept); n += 1) kept = `${keptName}.${n}`;
    const isMoving = await has(staging, "old");
    await move(staging, "old", dir, kept);
    // The generation must not be below that of the new high-water mark.
    do await saveFile.save(newest.blob);
    while (saveFile.generation < newest.generation);
    const where = `${dir}/${isMoving ? kept : keptName}`;
    onEvent?.({
      type: "migration",
      what: `${dir} has format 3; remove the old data in ${where} once the cluster works`,
    });
  });
}

async function withSaveFile(files: Files, dir: string, use: (saveFile: MetadataFile) => Promise<void>): Promise<void> {
  const saveFile = new MetadataFile(files, dir);
  try {
    await saveFile.load();
    await use(saveFile);
  } finally {
    await saveFile.close();
  }
}

/** Turns an error of the system into one that says what to do. */
async function explained<T>(dir: string, step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    if (error instanceof QuorateError && error.code !== "CONFIG") throw error;
    const { message, cause } = error as Error;
    const why = cause instanceof Error && !message.includes(cause.message) ? `${message}: ${cause.message}` : message;
    throw new QuorateError(
      "CONFIG",
      `the migration of ${dir} to format 3 has stopped: ${why}. Nothing is lost, and the next start completes it. ` +
        "It needs free space of up to twice the size of the directory",
      { cause: error },
    );
  }
}
