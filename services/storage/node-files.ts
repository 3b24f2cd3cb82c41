/** The files port over node:fs. Callbacks, because a callback `fdatasync` is cheaper than that of fs/promises. */
import { close, fdatasync, fstat, fsync, open, read, write, writeSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import type { Files, OpenFile, ReadBuffer } from "./files.ts";

type Callback = (error: Error | null) => void;

/** Waits for one callback of node:fs. */
function called(start: (done: Callback) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => (error === null || error === undefined ? resolve() : reject(error)));
  });
}

function openDescriptor(path: string, flags: string): Promise<number> {
  return new Promise((resolve, reject) => {
    open(path, flags, (error, descriptor) => (error === null ? resolve(descriptor) : reject(error)));
  });
}

/** `fallback` instead of an error that says there is no such file or directory. */
async function unlessMissing<T>(found: Promise<T>, fallback: T): Promise<T> {
  try {
    return await found;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return fallback;
    throw error;
  }
}

class NodeFile implements OpenFile {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return called((done) => this.#writeFrom(bytes, 0, position, done));
  }

  note(bytes: Uint8Array, position: number): void {
    writeSync(this.#descriptor, bytes, 0, bytes.length, position);
  }

  /** The system may take fewer bytes than it was given. */
  #writeFrom(bytes: Uint8Array, start: number, position: number, done: Callback): void {
    write(this.#descriptor, bytes, start, bytes.length - start, position, (error, written) => {
      if (error !== null) done(error);
      else if (start + written === bytes.length) done(null);
      else if (written === 0) done(new Error("the file system took no bytes"));
      else this.#writeFrom(bytes, start + written, position + written, done);
    });
  }

  datasync(): Promise<void> {
    return called((done) => fdatasync(this.#descriptor, done));
  }

  close(): Promise<void> {
    return called((done) => close(this.#descriptor, done));
  }
}

async function syncDirectory(path: string): Promise<void> {
  // Windows has no way to sync a directory; its file systems journal names.
  if (process.platform === "win32") return;
  const descriptor = await openDescriptor(path, "r");
  try {
    await called((done) => fsync(descriptor, done));
  } finally {
    await called((done) => close(descriptor, done));
  }
}

/**
 * Makes a directory and its parents. @returns the topmost one that was made.
 * Not by the option `recursive` of `mkdir`: where a file system takes no directories, like `/proc`, that tries for ever.
 */
async function makeDirectories(path: string): Promise<string | undefined> {
  const above = dirname(path);
  const isMade = await makeOne(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" || above === path) throw error;
    return undefined;
  });
  if (isMade !== undefined) return isMade ? path : undefined;
  const first = await makeDirectories(above);
  return (await makeOne(path)) ? (first ?? path) : first;
}

/** @returns false if it is there already. */
async function makeOne(path: string): Promise<boolean> {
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
    await called((done) => close(descriptor, done));
  }
}

function sizeOf(descriptor: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fstat(descriptor, (error, found) => (error === null ? resolve(found.size) : reject(error)));
  });
}

/** From `start` on, which is the place in the file too. @returns how many bytes; none at its end. */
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
    // One that was there may be open to others. If it belongs to somebody else, its owner decides.
    await chmod(path, 0o700).catch(() => undefined);
    if (first === undefined) return;
    // Every directory that was made is a new name in its parent.
    for (let made = path; ; made = dirname(made)) {
      await syncDirectory(made);
      await syncDirectory(dirname(made));
      if (made === first || dirname(made) === made) return;
    }
  },

  list: (path) => unlessMissing(readdir(path), []),

  read: (path, buffer) =>
    unlessMissing<Uint8Array | undefined>(buffer === undefined ? readFile(path) : readInto(buffer, path), undefined),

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
