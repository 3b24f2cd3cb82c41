/**
 * LevelDB over a store that must not change: opened as it is, it would write its log into tables, begin a new manifest and
 * remove files. So it is given a directory of its own, in which table files, which it never writes to, are links to the real ones, and
 * the rest, some megabytes, is copied. Only a damaged store needs room for all of it: what can be saved is copied then.
 *
 * Meanwhile the directory's lock is held: no node may begin to write what is being read.
 */
import { copyFile, mkdir, mkdtemp, realpath, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { QuorateError } from "#machines/protocol/errors";
import type { Files } from "../files.ts";
import { type Db, explain, openLevel, saveInto } from "../level-db.ts";
import { lockForReading } from "../lock/directory-lock.ts";
import { orUndo, runAll } from "../run-all.ts";

export interface ReadCopy {
  readonly db: Db;
  /** Why LevelDB could not open the store as it is, though its tables verify; `db` then holds what could be saved. */
  readonly refused: string | undefined;
}

/** A directory for one check, and the lock. */
export interface TempDirectory {
  readonly dir: string;
  /** False when the store's lock cannot be taken, because the store is read-only for us. */
  readonly isLocked: boolean;
  close(): Promise<void>;
}

const tableName = /^\d{6,}\.(ldb|sst)$/;
const copiedName = /^(CURRENT|MANIFEST-\d{6,}|\d{6,}\.log)$/;

/** @throws QuorateError LOCKED when somebody uses the data directory `dataDir`. */
export async function openTempDirectory(dataDir: string): Promise<TempDirectory> {
  const { isComplete, release } = await lockForReading(dataDir);
  const dir = await orUndo(() => mkdtemp(join(tmpdir(), "quorate-verify-")), release);
  return { dir, isLocked: isComplete, close: () => runAll([() => rm(dir, { recursive: true, force: true }), release]) };
}

/** `scratch` is an empty directory. `isDamaged`: LevelDB must not see the tables (leveldb/table-file.ts). */
export async function openReadCopy(files: Files, path: string, scratch: string, isDamaged: boolean): Promise<ReadCopy> {
  if (isDamaged) return { db: await saveInto(files, path, join(scratch, "saved")), refused: undefined };
  const copy = join(scratch, "objects");
  await mkdir(copy);
  for (const name of await files.list(path)) {
    const [from, to] = [`${path}/${name}`, join(copy, name)];
    // Windows allows symbolic links only to privileged users.
    if (tableName.test(name)) await symlink(await realpath(from), to).catch(() => copyFile(from, to));
    else if (copiedName.test(name)) await copyFile(from, to);
  }
  try {
    return { db: await openLevel(copy, false, path), refused: undefined };
  } catch (error) {
    const { gone, text } = explain(error);
    if (!gone) throw new QuorateError("CONFIG", `a copy of ${path} cannot be opened: ${text}`, { cause: error });
    return { db: await saveInto(files, path, join(scratch, "saved")), refused: text.replaceAll(copy, path) };
  }
}
