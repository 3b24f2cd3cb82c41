/** Opening LevelDB so that it never starts empty in silence. */
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import type { Level } from "level";
import { QuorateError } from "#machines/protocol/errors";
import type { Files } from "./files.ts";
import { type Damage, findDamage, salvage } from "./leveldb/salvage.ts";
import { orUndo } from "./run-all.ts";
import { type ReadValue, valueReader } from "./value-log.ts";
import { loadLevel } from "./load-level.ts";

export type Db = Level<Buffer, Buffer> & {
  /** Reads the value log that its records name. */
  readValue?: ReadValue;
};

export interface OpenedDb {
  readonly db: Db;
  /** Set when a known store was damaged and a new one was made of what could be saved: what was wrong with it. */
  readonly lost: string | undefined;
  /** Blocks within its files were damaged. Its turns and trees may prove which records are missing. */
  readonly isBlockDamage: boolean;
}

interface LevelError {
  readonly code?: string;
  readonly message?: string;
  readonly cause?: LevelError;
}

/** @param original the store that this one is a copy of. @throws what LevelDB says: see `explain`. */
export async function openLevel(path: string, createIfMissing: boolean, original = path): Promise<Db> {
  const db: Db = new (await loadLevel())<Buffer, Buffer>(path, {
    keyEncoding: "buffer",
    valueEncoding: "buffer",
    createIfMissing,
    // Values are opaque bytes; and so its tables can be checked without knowing how to decompress.
    compression: false,
  });
  db.readValue = valueReader(dirname(original));
  await db.open();
  return db;
}

/** The text LevelDB gives, and whether it means that files are damaged or gone (and not, say, unreadable for us). */
export function explain(error: unknown): { readonly locked: boolean; readonly gone: boolean; readonly text: string } {
  // A native module that cannot be loaded also says "No such file or directory", and that is no damage.
  if (error instanceof QuorateError) return { locked: false, gone: false, text: error.message };
  const cause = (error as LevelError).cause ?? (error as LevelError);
  const text = cause.message ?? String(error);
  return {
    locked: cause.code === "LEVEL_LOCKED",
    gone:
      cause.code === "LEVEL_CORRUPTION" ||
      /create_if_missing is false|No such file or directory|^Corruption|^Invalid argument/i.test(text),
    text,
  };
}

/**
 * Opens the store at `path`. A known store that is missing or damaged is set aside (`<path>.damaged`, replacing an older
 * one) and a new one made of what verifies; the caller must then check it. Table files are checked before LevelDB sees
 * them: damage there would hide keys, or end the process. The caller holds the lock of the data directory.
 * @throws QuorateError LOCKED, or CONFIG when the system refuses.
 */
export async function openDb(
  files: Files,
  path: string,
  known: boolean,
  owner: () => Promise<string>,
  isCommit: (key: Buffer) => boolean = () => true,
): Promise<OpenedDb> {
  if (known) await finishReplacing(files, path);
  const damage = known ? await findDamage(files, path, isCommit) : undefined;
  if (damage !== undefined) {
    // What another process is writing looks like damage.
    await refuseIfLocked(path, owner);
    return replace(files, path, owner, { ...damage, what: `the object store is damaged (${damage.what})` });
  }
  const noted = await notedDamage(files, path);
  try {
    return { db: await openLevel(path, !known), lost: noted?.what, isBlockDamage: noted?.isBlockDamage === true };
  } catch (error) {
    const { locked, gone, text } = explain(error);
    if (locked) throw await lockedError(path, error, owner);
    if (!gone) throw new QuorateError("CONFIG", `${path} cannot be opened: ${text}`, { cause: error });
    return replace(files, path, owner, {
      what: `the object store could not be opened (${text})`,
      isBlockDamage: false,
    });
  }
}

/** An empty file of this name lies in a salvaged store. So a crash does not hide the damage. */
const noteName = (isBlockDamage: boolean): string => (isBlockDamage ? "SALVAGED" : "INCOMPLETE");

/** Makes each open of the closed store at `path` report damage, until `forgetDamage`. */
export async function noteDamage(files: Files, path: string, isBlockDamage: boolean): Promise<void> {
  await (await files.open(`${path}/${noteName(isBlockDamage)}`)).close();
  await files.syncDirectory(path);
}

export async function notedDamage(files: Files, path: string): Promise<Damage | undefined> {
  const names = await files.list(path);
  const isBlockDamage = [true, false].find((kind) => names.includes(noteName(kind)));
  if (isBlockDamage === undefined) return undefined;
  return { what: "an earlier start has found the object store damaged", isBlockDamage };
}

/** The caller has durably dealt with `lost`. Until then, each open reports it. */
export async function forgetDamage(files: Files, path: string): Promise<void> {
  for (const isBlockDamage of [true, false]) await files.remove(`${path}/${noteName(isBlockDamage)}`);
  await files.syncDirectory(path);
}

const savedName = (path: string): string => `${path}.saved`;

/** A start that was stopped while it put a saved store in place of a damaged one leaves it under another name. */
export async function findObjects(files: Files, dir: string): Promise<string> {
  const path = `${dir}/objects`;
  const isThere = async (at: string): Promise<boolean> => (await files.list(at)).length > 0;
  return !(await isThere(path)) && (await isThere(savedName(path))) ? savedName(path) : path;
}

/** A store of what can be saved takes the place of the damaged one. */
async function replace(
  files: Files,
  path: string,
  owner: () => Promise<string>,
  { what: lost, isBlockDamage }: Damage,
): Promise<OpenedDb> {
  const [saved, aside] = [savedName(path), `${path}.damaged`];
  await refuseIfLocked(saved, owner);
  await files.remove(saved);
  const db = await saveInto(files, path, saved);
  await db.close();
  await noteDamage(files, saved, isBlockDamage);
  if ((await files.list(path)).length > 0) {
    await files.remove(aside);
    await files.rename(path, aside);
    await files.syncDirectory(dirname(path));
  }
  await finishReplacing(files, path);
  return { db: await openLevel(path, false), lost, isBlockDamage };
}

/** Makes a store at `saved`, where none is, of what verifies in the one at `path`. */
export async function saveInto(files: Files, path: string, saved: string): Promise<Db> {
  const db = await openLevel(saved, true, path);
  const save = async (): Promise<void> => {
    let batch = db.batch();
    await salvage(files, path, {
      // If a deletion is wrong, the trees show that its record is missing.
      accepts: (key, value) => value === null || hasOwnChecksum(key, value),
      put: (key, value) => void batch.put(key, value),
      del: (key) => void batch.del(key),
      flush: async () => {
        await batch.write({ sync: true });
        batch = db.batch();
      },
    });
    await batch.close();
  };
  await orUndo(save, () => db.close());
  return db;
}

/** Objects, pages and turns have a CRC-32 over their key and their content. It begins at their first or second byte. */
function hasOwnChecksum(key: Buffer, record: Buffer): boolean {
  const isAt = (at: number): boolean => record.readUInt32BE(at) === crc32(record.subarray(at + 4), crc32(key));
  return record.length > 5 && (isAt(0) || isAt(1));
}

/** Once the damaged store is set aside the saved one is whole: a stop in between is made up for here. */
async function finishReplacing(files: Files, path: string): Promise<void> {
  const saved = savedName(path);
  if ((await files.list(path)).length > 0 || (await files.list(saved)).length === 0) return;
  await files.rename(saved, path);
  await files.syncDirectory(dirname(path));
}

/** Takes the lock for a moment, and reads nothing: LevelDB refuses a store that exists before it looks into it. */
async function refuseIfLocked(path: string, owner: () => Promise<string>): Promise<void> {
  const db = new (await loadLevel())<Buffer, Buffer>(path, { createIfMissing: false, errorIfExists: true });
  try {
    await db.open();
    await db.close();
  } catch (error) {
    if (explain(error).locked) throw await lockedError(path, error, owner);
  }
}

async function lockedError(path: string, cause: unknown, owner: () => Promise<string>): Promise<QuorateError> {
  const holder = await owner();
  return new QuorateError(
    "LOCKED",
    `${path} is in use by ${holder === "" ? "another process" : `process ${holder}`}: stop it first, or use another directory`,
    { cause },
  );
}

/** Whether an error of a read says that stored bytes are damaged. */
export function isCorruption(error: unknown): boolean {
  const { code, message } = error as LevelError;
  return code === "LEVEL_CORRUPTION" || /corruption/i.test(message ?? "");
}
