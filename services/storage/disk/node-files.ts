/**
 * Implements the `Files` port with node:fs. It uses the callback API, whose `fdatasync` is cheaper than that of
 * fs/promises.
 */
import { close, closeSync, fdatasync, fstat, fsync, open, openSync, read, readSync, write, writeSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import type { Files, OpenFile, ReadableFile, ReadBuffer } from "./files.ts";

type Callback = (error: Error | null) => void;

/** Wraps a node:fs call that takes a callback in a promise. */
function promisify(start: (done: Callback) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => (error === null || error === undefined ? resolve() : reject(error)));
  });
}

function openDescriptor(path: string, flags: string): Promise<number> {
  return new Promise((resolve, reject) => {
    open(path, flags, (error, descriptor) => (error === null ? resolve(descriptor) : reject(error)));
  });
}

/** Returns `fallback` if the promise rejects with ENOENT. */
async function unlessMissing<T>(found: Promise<T>, fallback: T): Promise<T> {
  try {
    return await found;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return fallback;
    throw error;
  }
}

/** Returns undefined if the operation fails because stored bytes are missing or unreadable. */
function unlessLost<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch (error) {
    if (["ENOENT", "EIO"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}

class NodeFile implements OpenFile {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return promisify((done) => this.#writeFrom(bytes, 0, position, done));
  }

  writeSync(bytes: Uint8Array, position: number): void {
    for (let start = 0; start < bytes.length;) {
      const written = writeSync(this.#descriptor, bytes, start, bytes.length - start, position + start);
      if (written === 0) throw new Error("the file system took no bytes");
      start += written;
    }
  }

  /** Writes the bytes from `start` on, and continues after a short write. */
  #writeFrom(bytes: Uint8Array, start: number, position: number, done: Callback): void {
    write(this.#descriptor, bytes, start, bytes.length - start, position, (error, written) => {
      if (error !== null) done(error);
      else if (start + written === bytes.length) done(null);
      else if (written === 0) done(new Error("the file system took no bytes"));
      else this.#writeFrom(bytes, start + written, position + written, done);
    });
  }

  datasync(): Promise<void> {
    return promisify((done) => fdatasync(this.#descriptor, done));
  }

  close(): Promise<void> {
    return promisify((done) => close(this.#descriptor, done));
  }
}

async function syncDirectory(path: string): Promise<void> {
  // Windows cannot sync a directory. Its file systems journal directory entries.
  if (process.platform === "win32") return;
  const descriptor = await openDescriptor(path, "r");
  try {
    await promisify((done) => fsync(descriptor, done));
  } finally {
    await promisify((done) => close(descriptor, done));
  }
}

/**
 * Creates a directory and its parents. Does not use `mkdir` with `recursive`, which loops forever on a file system such
 * as `/proc`.
 * @returns the topmost directory that was created.
 */
async function makeDirectories(path: string): Promise<string | undefined> {
  const parent = dirname(path);
  const isCreated = await makeOneDirectory(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" || parent === path) throw error;
    return undefined;
  });
  if (isCreated !== undefined) return isCreated ? path : undefined;
  const first = await makeDirectories(parent);
  return (await makeOneDirectory(path)) ? (first ?? path) : first;
}

/** @returns false if the directory already exists. */
async function makeOneDirectory(path: string): Promise<boolean> {
  try {
    await mkdir(path, { mode: 0o700 });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST" && (await stat(path)).isDirectory()) return false;
    throw error;
  }
}

async function readInto(buffer: ReadBuffer, path: string): Promise<Uint8Array> {
  const descriptor = await openDescriptor(path, "r");
  try {
    const size = await sizeOf(descriptor);
    if (size > buffer.bytes.length) buffer.bytes = new Uint8Array(size);
    let length = 0;
    for (let more = 1; more > 0 && length < size; length += more)
      more = await readSome(descriptor, buffer.bytes, length, size);
    return buffer.bytes.subarray(0, length);
  } finally {
    await promisify((done) => close(descriptor, done));
  }
}

function sizeOf(descriptor: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fstat(descriptor, (error, found) => (error === null ? resolve(found.size) : reject(error)));
  });
}

/**
 * Reads from file offset `start` to the same offset of `into`. @returns the number of bytes read, or 0 at the end of
 * the file.
 */
function readSome(descriptor: number, into: Uint8Array, start: number, end: number): Promise<number> {
  return new Promise((resolve, reject) => {
    read(descriptor, into, start, end - start, start, (error, count) =>
      error === null ? resolve(count) : reject(error),
    );
  });
}

/** The page cache reads and fails in blocks of this size. */
const blockBytes = 4096;
/** More unreadable blocks than this in one file point to a failure of the device, which may pass. */
const maxBadBlocks = 64;
/** This byte stands in for unreadable ones. Zeros would look like space that was never written. */
const filler = 0xa5;

/** Receives the path of a file, and the text that follows it in a message. */
export type OnUnreadable = (path: string, what: string) => void;

/** Fills `into`, and continues after a short read. @returns false if the file ends first, or on an I/O error. */
function readFully(descriptor: number, into: Uint8Array, position: number, failed?: () => void): boolean {
  for (let at = 0; at < into.length;) {
    const count = unlessLost(() => readSync(descriptor, into, at, into.length - at, position + at));
    if (count === undefined) failed?.();
    if (count === undefined || count === 0) return false;
    at += count;
  }
  return true;
}

/** Reads a file block by block after an I/O error. Its checksums then show what the unreadable blocks have held. */
async function readAroundErrors(path: string, report: OnUnreadable | undefined): Promise<Uint8Array> {
  const descriptor = await openDescriptor(path, "r");
  try {
    const bytes = Buffer.alloc(await sizeOf(descriptor));
    const bad: number[] = [];
    for (let at = 0; at < bytes.length && bad.length <= maxBadBlocks; at += blockBytes) {
      const block = bytes.subarray(at, at + blockBytes);
      if (readFully(descriptor, block, at)) continue;
      block.fill(filler);
      bad.push(at);
    }
    if (bad.length > maxBadBlocks || (bad.length > 1 && bad.length * blockBytes >= bytes.length))
      throw Object.assign(new Error(`EIO: i/o error, read '${path}'`), { code: "EIO", syscall: "read", path });
    if (bad.length > 0) report?.(path, `has an unreadable sector (EIO) at byte ${bad.join(", ")}`);
    return bytes;
  } finally {
    await promisify((done) => close(descriptor, done));
  }
}

async function readWhole(path: string, buffer?: ReadBuffer, report?: OnUnreadable): Promise<Uint8Array | undefined> {
  try {
    return await unlessMissing<Uint8Array | undefined>(buffer ? readInto(buffer, path) : readFile(path), undefined);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EIO") throw error;
    return readAroundErrors(path, report);
  }
}

function openReadable(path: string, report?: OnUnreadable): ReadableFile | undefined {
  const descriptor = unlessLost(() => openSync(path, "r"));
  if (descriptor === undefined) return undefined;
  return {
    readAt: (position, length) => {
      const bytes = Buffer.allocUnsafe(length);
      const failed = (): void =>
        report?.(path, `has an unreadable sector (EIO) in the ${length} bytes from byte ${position}`);
      return readFully(descriptor, bytes, position, failed) ? bytes : undefined;
    },
    close: () => closeSync(descriptor),
  };
}

/** Returns `nodeFiles` with a report of each file that has an unreadable sector. A file is reported once. */
export function reportingFiles(onUnreadable: OnUnreadable): Files {
  const reported = new Set<string>();
  const report: OnUnreadable = (path, what) => {
    if (!reported.has(path)) onUnreadable(path, what);
    reported.add(path);
  };
  return {
    ...nodeFiles,
    read: (path, buffer) => readWhole(path, buffer, report),
    openReadable: (path) => openReadable(path, report),
  };
}

export const nodeFiles: Files = {
  async makeDirectory(path) {
    const first = await makeDirectories(path);
    // An existing directory may be accessible to other users. If another user owns it, chmod fails and its mode stays.
    await chmod(path, 0o700).catch(() => undefined);
    if (first === undefined) return;
    // Sync each created directory and its parent, which has a new entry.
    for (let created = path; ; created = dirname(created)) {
      await syncDirectory(created);
      await syncDirectory(dirname(created));
      if (created === first || dirname(created) === created) return;
    }
  },

  list: (path) => unlessMissing(readdir(path), []),

  read: (path, buffer) => readWhole(path, buffer),

  openReadable: (path) => openReadable(path),

  size: async (path) => (await unlessMissing<{ readonly size: number }>(stat(path), { size: 0 })).size,

  async open(path) {
    const known = await unlessMissing(
      stat(path).then(() => true),
      false,
    );
    return new NodeFile(await openDescriptor(path, known ? "r+" : "w+"));
  },

  rename,

  remove: (path) => rm(path, { recursive: true, force: true }),

  syncDirectory,
};
