/** Imitates unreadable sectors below node:fs, until the test ends. */
import { createRequire, syncBuiltinESMExports } from "node:module";
import { onTestFinished, vi } from "vitest";

const fs = createRequire(import.meta.url)("node:fs") as typeof import("node:fs");

type Read = [descriptor: number, into: Buffer, at: number, length: number, from: number];

/** Makes the reads of a file fail between these offsets. Its other synchronous reads return at most 1,000 bytes. */
export function failReads(path: string, badFrom: number, badTo: number): void {
  const eio = Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" });
  const { read, readSync } = fs;
  const { readFile } = fs.promises;
  const { ino } = fs.statSync(path);
  const isFile = (descriptor: number): boolean => fs.fstatSync(descriptor).ino === ino;
  const isBad = (length: number, from: number): boolean => from < badTo && from + length > badFrom;
  const failingSync = (...[descriptor, into, at, length, from]: Read): number => {
    if (!isFile(descriptor)) return readSync(descriptor, into, at, length, from);
    if (isBad(length, from)) throw eio;
    return readSync(descriptor, into, at, Math.min(length, 1000), from);
  };
  const failing = (...[descriptor, into, at, length, from, done]: [...Read, done: (error: unknown) => void]): void =>
    isFile(descriptor) && isBad(length, from) ? done(eio) : read(descriptor, into, at, length, from, done);
  vi.spyOn(fs, "readSync").mockImplementation(failingSync as typeof readSync);
  vi.spyOn(fs, "read").mockImplementation(failing as unknown as typeof read);
  vi.spyOn(fs.promises, "readFile").mockImplementation((file, options) =>
    file === path ? Promise.reject(eio) : readFile(file, options),
  );
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
}
