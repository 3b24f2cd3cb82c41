/**
 * Implements the `Files` port with node:fs. It uses the callback API, whose `fdatasync` is cheaper than that of
 * fs/promises.
 */
import { close, closeSync, fdatasync, fstat, fsync, open, openSync, read, readSync, write, writeSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import type { Files, OpenFile, ReadBuffer } from "./files.ts";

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

  read: (path, buffer) =>
    unlessMissing<Uint8Array | undefined>(buffer === undefined ? readFile(path) : readInto(buffer, path), undefined),

  openReadable(path) {
    const descriptor = unlessLost(() => openSync(path, "r"));
    if (descriptor === undefined) return undefined;
    return {
      readAt: (position, length) => {
        const bytes = Buffer.allocUnsafe(length);
        return unlessLost(() => readSync(descriptor, bytes, 0, length, position)) === length ? bytes : undefined;
      },
      close: () => closeSync(descriptor),
    };
  },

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
