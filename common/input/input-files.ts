/**
 * Reads the files that users name. Such a file may be a pipe, `-` for standard input, or `/dev/fd/N` of a process
 * substitution.
 */
import { closeSync, createReadStream, fstatSync, openSync, readSync } from "node:fs";
import type { Readable } from "node:stream";
import { isRegularFile } from "./regular-files.ts";

const standardStreams = new Map([
  ["/dev/stdin", 0],
  ["/dev/stdout", 1],
  ["/dev/stderr", 2],
]);

/**
 * Returns the file descriptor that `path` refers to, if any. Callers use the descriptor directly, because such a path
 * cannot always be opened: Linux refuses to open it for a socket, which is what a Node.js parent gives its child, and
 * Windows has no such files.
 * @param dash the descriptor that `-` means: 0 for input, 1 for output.
 */
export function descriptorOf(path: string, dash: 0 | 1): number | undefined {
  if (path === "-") return dash;
  const [, number] = /^\/(?:dev|proc\/self)\/fd\/(\d+)$/.exec(path) ?? [];
  return number === undefined ? standardStreams.get(path) : Number(number);
}

/** Whether `path` can be read only once, or only by this process. A missing file is not such a stream. */
export function isStream(path: string): boolean {
  return descriptorOf(path, 0) !== undefined || isRegularFile(path) === false;
}

export function openInput(path: string): Readable {
  const fd = descriptorOf(path, 0);
  if (fd === 0) return process.stdin;
  return createReadStream(path, fd === undefined ? {} : { fd, autoClose: false });
}

/**
 * Caches the contents of streams, which can be read only once. Several modules read the configuration, and credentials
 * are read at each connection.
 */
const drained = new Map<string, Buffer>();

/** Whether `readInput` has used up standard input. */
export function isStdinDrained(): boolean {
  return [...drained.keys()].some((path) => descriptorOf(path, 0) === 0);
}

/**
 * Reads a whole file. A regular file is read again at each call, and a stream's contents come from the cache.
 * @throws the file system's error, or an error with the code EFBIG if the file exceeds `maxBytes`.
 */
export function readInput(path: string, maxBytes: number): Buffer {
  const known = drained.get(path);
  if (known !== undefined) return known;
  const inherited = descriptorOf(path, 0);
  const fd = inherited ?? openSync(path, "r");
  try {
    const bytes = readToEnd(fd, maxBytes);
    if (inherited !== undefined || !isRegularFile(fd)) drained.set(path, bytes);
    return bytes;
  } finally {
    if (inherited === undefined) closeSync(fd);
  }
}

function readToEnd(fd: number, maxBytes: number): Buffer {
  const tooLarge = (): Error => Object.assign(new Error(`it has more than ${maxBytes} bytes`), { code: "EFBIG" });
  if (isRegularFile(fd) === true && fstatSync(fd).size > maxBytes) throw tooLarge();
  const buffer = Buffer.alloc(2 ** 16);
  const chunks: Buffer[] = [];
  let total = 0;
  for (let length = readSome(fd, buffer); length > 0; length = readSome(fd, buffer)) {
    total += length;
    if (total > maxBytes) throw tooLarge();
    chunks.push(Buffer.from(buffer.subarray(0, length)));
  }
  return Buffer.concat(chunks);
}

const pollMs = 10;

function readSome(fd: number, buffer: Buffer): number {
  for (;;) {
    try {
      return readSync(fd, buffer);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // Windows reports the end of a pipe as an error.
      if (code === "EOF") return 0;
      // EAGAIN means that no data is available yet, because Node.js makes standard input non-blocking. Wait, and then
      // read again.
      if (code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pollMs);
    }
  }
}

/**
 * The maximum size of a JSON document or recording that is read at once. V8's limit for a string is about twice as
 * large.
 */
export const maxDocumentBytes = 2 ** 28;
