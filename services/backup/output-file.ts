/**
 * The destination of a backup or an export that is named by a path: a file that appears only when it is complete, or a
 * stream such as standard output or a pipe.
 */
import { createWriteStream, existsSync, fstatSync, fsyncSync, writeFileSync } from "node:fs";
import { open, rename, rm, stat } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import type { Writable } from "node:stream";
import { isRegularFile } from "#common/input/regular-files";
import { QuorateError } from "#common/errors";
import { isError } from "#common/realms";
import { descriptorOf } from "#common/input/input-files";
import { draftOf, fileBehind } from "./replaced-files.ts";

/** Resolves when the operating system has taken all of `text`. */
export type WriteText = (text: string) => Promise<void>;

/** Runs `produce`, and resolves when everything that it has written is delivered. */
export type Output = <T>(produce: (write: WriteText) => Promise<T>) => Promise<T>;

/** Is called just before the complete file takes the real path `path`, which may be in use. */
export type BeforeReplacing = (path: string) => Promise<void>;

/** Whether `path` is the pipe or file that standard output goes to. Then nothing else may be printed there. */
export async function isStandardOutput(path: string): Promise<boolean> {
  if (descriptorOf(path, 1) === 1) return true;
  const named = await stat(path, { bigint: true }).catch(() => undefined);
  const own = fstatSync(1, { bigint: true });
  return named?.isFIFO() === true && named.dev === own.dev && named.ino === own.ino;
}

/**
 * Resolves when everything that `produce` has written is delivered, and durable if it is in a file.
 * @throws QuorateError CONFIG
 */
export async function writeOutput<T>(
  path: string,
  produce: (write: WriteText) => Promise<T>,
  beforeReplacing?: BeforeReplacing,
): Promise<T> {
  try {
    const fd = descriptorOf(path, 1);
    if (fd !== undefined) return await toDescriptor(fd, produce);
    const present = await stat(path).catch(() => undefined);
    if (present === undefined || present.isFile())
      return await toNewFile(unlessInStore(fileBehind(path)), produce, beforeReplacing);
    if (!present.isFIFO() && !present.isCharacterDevice())
      throw new QuorateError("CONFIG", `${path} is neither a regular file nor a pipe: name another`);
    const device = await open(path, "w");
    try {
      return await produce((text) => device.writeFile(text));
    } finally {
      await device.close();
    }
  } catch (cause) {
    if (!(isError(cause) && "syscall" in cause)) throw cause;
    const { code } = cause as NodeJS.ErrnoException;
    if ((code === "ENOENT" || code === "ENOTDIR") && !(await isDirectory(dirname(path))))
      throw new QuorateError("CONFIG", `${path} cannot be written: its directory does not exist (${code})`, { cause });
    const name = path === "-" ? "standard output" : path;
    throw new QuorateError("CONFIG", `${name} could not be written completely: ${cause.message}`, { cause });
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined))?.isDirectory() === true;
}

/** The files of a node, relative to its data directory. Other files there may be earlier backups. */
const storeFile =
  /^(owner(\.lock)?|facts\.[ab]|(ring\.)?high-water|closed|\w+\/\d+\.(wal|vlog)|(objects|ring|backend)\/.+)$/;

/** @throws QuorateError CONFIG if replacing the file at this real path would damage a node's data directory. */
function unlessInStore(path: string): string {
  for (let [below, dir] = [path, dirname(path)]; dir !== below; [below, dir] = [dir, dirname(dir)]) {
    if (!storeFile.test(relative(dir, path).replaceAll(sep, "/"))) continue;
    if (existsSync(join(dir, "facts.a")) || existsSync(join(dir, "facts.b")))
      throw new QuorateError("CONFIG", `${path} belongs to the data directory of a node: name another file`);
  }
  return path;
}

async function toDescriptor<T>(fd: number, produce: (write: WriteText) => Promise<T>): Promise<T> {
  if (isRegularFile(fd)) {
    const result = await produce(async (text) => writeFileSync(fd, text));
    fsyncSync(fd);
    return result;
  }
  const stream: Writable = [process.stdout, process.stderr][fd - 1] ?? createWriteStream("", { fd, autoClose: false });
  // The callback of each write gets the error too.
  stream.on("error", () => undefined);
  return produce(
    (text) => new Promise((resolve, reject) => stream.write(text, (error) => (error ? reject(error) : resolve()))),
  );
}

async function toNewFile<T>(
  path: string,
  produce: (write: WriteText) => Promise<T>,
  beforeReplacing: BeforeReplacing | undefined,
): Promise<T> {
  const unfinished = draftOf(path);
  const file = await open(unfinished, "wx", 0o600);
  try {
    // `FileHandle.write` is not used, because on a full disk it can write only a part and report no error.
    const result = await produce((text) => file.appendFile(text));
    await file.sync();
    await file.close();
    await beforeReplacing?.(path);
    await rename(unfinished, path);
    await syncDirectory(dirname(path));
    return result;
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(unfinished, { force: true });
    throw error;
  }
}

/**
 * Makes a rename durable. Windows and some network file systems cannot sync a directory, nor can a user who may not
 * read it.
 */
export async function syncDirectory(path: string): Promise<void> {
  try {
    const directory = await open(path, "r");
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!["EISDIR", "EPERM", "EACCES", "EINVAL", "ENOTSUP"].includes(code)) throw error;
  }
}
