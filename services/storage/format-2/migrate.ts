/**
 * Migrates a data directory from format 2 to the current format. The caller holds the directory's lock. All work happens inside
 * the directory, which may be a mount point. The format number in the metadata file records the migration's progress:
 *
 *   2          The old store is unchanged. `format-3.tmp/` is built from scratch: `new/` is a complete store, and
 *              `old/` has copies of the files that are about to change.
 *   swapping   `format-3.tmp/` is durable and complete. The stores are swapped by idempotent renames.
 *              No other version opens a directory of this format.
 *   3 or more  Done. `format-2/` is a complete format 2 data directory, which only the operator removes.
 *
 * The ring's store is the same in both formats, and is not moved.
 */
import { realpath } from "node:fs/promises";
import { QuorateError } from "#common/errors";
import type { Storage } from "#protocol/ports";
import { isError } from "#common/realms";
import { openReadCopy } from "../check/read-copy.ts";
import type { Files } from "../disk/files.ts";
import { checkGeneration, type Mark, readMark } from "../log/high-water.ts";
import { findObjects, writeDamageMarker, readDamageMarker } from "../leveldb/open.ts";
import { findDamage } from "../leveldb/salvage.ts";
import { lockLevel } from "../lock/directory-lock.ts";
import { decodeOwnMetadata } from "../metadata/peer-records.ts";
import { formatOf, formats, type Metadata, swappingBlob } from "../metadata/record-codec.ts";
import { runAll } from "../../runtime/run-all.ts";
import { inspectMetadataFile, MetadataFile, metadataFileNames } from "../metadata/metadata-file.ts";
import { indexBytesFor } from "../format-5/checks.ts";
import { checkMemory, checkRoom, NoRoomError } from "../space/migration-room.ts";
import type { StorageEvent, StorageOptions } from "../storage-options.ts";
import { checkChain, isChainKey } from "../format-3/commit-chain.ts";
import { type Copied, copyStore, type PreviousStore } from "./copy.ts";

const stagingName = "format-3.tmp";
const archiveName = "format-2";
/** This file in the archive holds the generation that the archive's metadata file had at the migration. */
const stampName = "migrated";

export interface Migration extends StorageOptions {
  readonly dir: string;
  readonly files: Files;
  readonly restartWaitMs: number;
  /** Creates a store in an empty directory. */
  makeStore(dir: string): Storage;
}

/**
 * Runs or resumes the migration. Does nothing if the directory is new or already migrated.
 * @returns the peers that this call marked as untrusted, by label, with the reason.
 * @throws QuorateError LOCKED, CORRUPT, CONFIG.
 */
export async function migrate(migration: Migration): Promise<ReadonlyMap<string, string>> {
  const { dir, files } = migration;
  const { newest } = await inspectMetadataFile(files, dir);
  const format = newest === undefined ? undefined : formatOf(newest.blob);
  let distrusted: ReadonlyMap<string, string> = new Map();
  if (newest !== undefined && format === formats.previous) {
    const metadata = decodeOwnMetadata(newest.blob, migration.cluster, migration.node);
    const mark = await readMark(files, `${dir}/high-water`);
    checkGeneration(dir, newest.generation, mark);
    ({ distrusted } = await withMigrationError(dir, () => prepare(migration, metadata, mark, newest.generation)));
  }
  if (format !== undefined && format !== formats.previous) await checkArchives(files, dir);
  if (format === formats.previous || format === formats.swapping) await withMigrationError(dir, () => swap(migration));
  if (format !== undefined && (await files.list(dir)).includes(stagingName)) {
    // One copy of the metadata may still have the format `swapping`, which needs the staging directory. Loading the metadata file repairs that copy,
    // so load it before the staging directory is removed.
    await withMetadataFile(files, dir, async () => undefined);
    await files.remove(`${dir}/${stagingName}`);
  }
  return distrusted;
}

/**
 * Refuses a directory whose archive has been used as a data directory since the migration. After such a rollback, the archive has acknowledged writes
 * that the migrated store lacks. A node saves its metadata file in every election, so the file's generation reveals the use.
 */
async function checkArchives(files: Files, dir: string): Promise<void> {
  for (const name of await files.list(dir)) {
    if (name !== archiveName && !/^format-2\.\d+$/.test(name)) continue;
    const archive = `${dir}/${name}`;
    // An archive that cannot be read proves no rollback, and the node does not need it.
    const stamp = await files.read(`${archive}/${stampName}`).catch(() => undefined);
    if (stamp === undefined) continue;
    const { newest } = await inspectMetadataFile(files, archive);
    if (newest === undefined || !(newest.generation > Number.parseInt(Buffer.from(stamp).toString(), 10))) continue;
    throw new QuorateError(
      "CONFIG",
      `${archive} has been used since the migration, and may have writes that ${dir} lacks. To keep them, make ${archive} ` +
        `the data directory of this node. To discard them, move it out of ${dir}. Do the same on every node`,
    );
  }
}

/**
 * Builds the staging directory, then sets the format to `swapping`, after which the migration cannot be rolled back.
 */
async function prepare(
  migration: Migration,
  metadata: Metadata,
  mark: Mark | undefined,
  generation: number,
): Promise<Copied> {
  const { dir, files, onEvent } = migration;
  const staging = `${dir}/${stagingName}`;
  // Take LevelDB's lock, the only lock that a format 2 node respects. If such a node ran during the migration, its writes would be lost.
  const unlock = await lockLevel(dir);
  try {
    let copied: Copied;
    await files.remove(staging);
    // The new store writes its index twice while it grows, and the archive gets a copy of the ring.
    await checkRoom({ ...migration, format: formats.previous }, { objects: 3, ring: 1 });
    onEvent?.({ type: "migration", what: `migrating ${dir} from format 2 to format ${formats.current}` });
    try {
      copied = await buildNew(migration, staging, metadata, mark);
      await copyOld(files, dir, `${staging}/old`, generation);
    } catch (error) {
      // Free the space: the disk may be full, and the old version may have to keep running on it.
      await files.remove(staging).catch(() => undefined);
      throw error;
    }
    await withMetadataFile(files, dir, (metadataFile) => metadataFile.save(swappingBlob));
    return copied;
  } finally {
    await unlock();
  }
}

async function buildNew(
  migration: Migration,
  staging: string,
  metadata: Metadata,
  mark: Mark | undefined,
): Promise<Copied> {
  const { dir, files, restartWaitMs, memorySpace } = migration;
  const report = (event: StorageEvent): void => migration.onEvent?.(event);
  await files.makeDirectory(`${staging}/source`);
  const source = await openSource(migration, `${staging}/source`, metadata, mark);
  const target = migration.makeStore(`${staging}/new`);
  let copied: Copied;
  try {
    if (memorySpace !== undefined)
      checkMemory({ dir, format: formats.previous, memorySpace }, await indexBytesFor(source.db));
    await target.open();
    copied = await copyStore(source, target, restartWaitMs, report);
  } finally {
    await runAll([() => target.close(), () => source.db.close()]);
  }
  if (copied.hasDamagedObjects) await writeDamageMarker(files, `${staging}/new/objects`, true);
  await files.syncDirectory(`${staging}/new/objects`);
  await files.remove(`${staging}/source`);
  return copied;
}

/** Opens the old store without changing it, and runs the same damage checks as a normal start. */
async function openSource(
  migration: Migration,
  scratch: string,
  metadata: Metadata,
  mark: Mark | undefined,
): Promise<PreviousStore> {
  const { dir, files, onEvent } = migration;
  const objects = await findObjects(files, dir);
  const found = await findDamage(files, objects, isChainKey);
  // Resolve the path first, because `path.join` mishandles `..` after a symbolic link.
  const { db, refused } = await openReadCopy(files, objects, await realpath(scratch), found !== undefined);
  try {
    const damage =
      refused === undefined
        ? (found ?? (await readDamageMarker(files, objects)))
        : { what: refused, isBlockDamage: false };
    const chainReport = await checkChain(db, mark);
    // Damage within blocks need not cost the peers their trust: if the batch chain is intact up to the high-water mark,
    // its tree sums show whether each tree is complete.
    const isSalvaged = damage?.isBlockDamage === true && mark !== undefined && chainReport.problem === undefined;
    const lost = damage === undefined ? undefined : `the object store is damaged (${damage.what})`;
    if (isSalvaged) onEvent?.({ type: "salvaged", what: `${lost}; its other records were saved` });
    return { db, metadata, chainReport, problem: isSalvaged ? undefined : (lost ?? chainReport.problem) };
  } catch (error) {
    await db.close();
    throw error;
  }
}

/** Copies the files that the node overwrites in place. `objects/` is not copied, because the swap moves it. */
async function copyOld(files: Files, dir: string, old: string, generation: number): Promise<void> {
  const write = async (path: string, bytes: Uint8Array): Promise<void> => {
    const file = await files.open(path);
    await runAll([() => file.write(bytes, 0), () => file.datasync(), () => file.close()]);
  };
  const copy = async (from: string, to: string, names: readonly string[]): Promise<void> => {
    await files.makeDirectory(to);
    for (const name of names) {
      const bytes = await files.read(`${from}/${name}`);
      if (bytes !== undefined) await write(`${to}/${name}`, bytes);
    }
    await files.syncDirectory(to);
  };
  await files.makeDirectory(old);
  await write(`${old}/${stampName}`, Buffer.from(`${generation}\n`));
  await copy(dir, old, [...metadataFileNames, "high-water"]);
  const ring = (await files.list(`${dir}/ring`)).filter((name) =>
    /^(CURRENT$|MANIFEST-|\d+\.(ldb|sst|log)$)/.test(name),
  );
  if (ring.length > 0) await copy(`${dir}/ring`, `${old}/ring`, ring);
}

async function swap({ dir, files, onEvent }: Migration): Promise<void> {
  const staging = `${dir}/${stagingName}`;
  const fresh = `${staging}/new`;
  const old = `${staging}/old`;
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
  await withMetadataFile(files, dir, async (metadataFile) => {
    if (await has(fresh, "objects")) {
      for (const name of ["objects", "objects.saved", "objects.damaged"]) {
        // If `old/` already has this name, the original was moved before an interruption. What is in `dir` is then an empty store, which an earlier
        // version of Quorate created before it refused the directory's format.
        if (await has(old, name)) await files.remove(`${dir}/${name}`);
        else await move(dir, name, old);
      }
      await move(fresh, "objects", dir);
    }
    for (const name of ["log", "high-water"]) await move(fresh, name, dir);
    const names = await files.list(dir);
    let archive = archiveName;
    for (let n = 2; names.includes(archive); n += 1) archive = `${archiveName}.${n}`;
    const isMoving = await has(staging, "old");
    await move(staging, "old", dir, archive);
    // Each save raises the generation by one. Save until it reaches the generation in the new high-water mark, or the next start would take the
    // metadata file for an outdated copy.
    do await metadataFile.save(newest.blob);
    while (metadataFile.generation < newest.generation);
    const where = `${dir}/${isMoving ? archive : archiveName}`;
    onEvent?.({
      type: "migration",
      what: `${dir} has format ${formatOf(newest.blob)}; remove the old data in ${where} once the cluster works`,
    });
  });
}

async function withMetadataFile(
  files: Files,
  dir: string,
  use: (metadataFile: MetadataFile) => Promise<void>,
): Promise<void> {
  const metadataFile = new MetadataFile(files, dir);
  try {
    await metadataFile.load();
    await use(metadataFile);
  } finally {
    await metadataFile.close();
  }
}

/** Runs a migration step, and wraps a system error in a CONFIG error that tells the operator what to do. */
async function withMigrationError<T>(dir: string, step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    if (error instanceof NoRoomError || (error instanceof QuorateError && error.code !== "CONFIG")) throw error;
    const { message, cause } = error as Error;
    const why = isError(cause) && !message.includes(cause.message) ? `${message}: ${cause.message}` : message;
    throw new QuorateError(
      "CONFIG",
      `the migration of ${dir} from format 2 has stopped: ${why}. Nothing is lost, and the next start completes it. ` +
        "It needs free space of up to three times the size of the directory",
      { cause: error },
    );
  }
}
