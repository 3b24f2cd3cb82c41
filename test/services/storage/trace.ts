/** Records the changes that code makes to real files and a real database, in their order, and makes chosen ones fail or wait. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import type { Database } from "#services/storage/database/database";
import type { Files } from "#services/storage/disk/files";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { nodeFiles } from "#services/storage/disk/node-files";

export class Trace {
  /** A step that begins before an earlier one has ended has the prefix `& `. A read is listed only in that case. */
  steps: string[] = [];
  /** The files and databases that are open. */
  handles = 0;
  /** Runs before each asynchronous step, and may throw or wait. */
  before: (step: string) => unknown = () => undefined;
  #running = 0;
  readonly #root: string;

  /** @param root the steps name paths relative to this directory. */
  constructor(root = "memory") {
    this.#root = root;
  }

  /** Returns the steps of `work`. It must not resolve before they have ended. */
  async of(work: () => unknown): Promise<string[]> {
    this.steps = [];
    await work();
    if (this.#running > 0) throw new Error(`a step has not ended among ${this.steps.join(", ")}`);
    return this.steps.splice(0);
  }

  /** Resolves when no step has run for two turns of the event loop. Code on a disk in memory then has nothing left to do. */
  async idle(): Promise<void> {
    for (let quiet = 0; quiet < 2; quiet = this.#running > 0 ? 0 : quiet + 1) await setImmediate();
  }

  failAt(pattern: RegExp, error: Error = new Error("the disk has failed")): void {
    this.before = (step) => (pattern.test(step) ? Promise.reject(error) : undefined);
  }

  /** Holds the next step that matches. @returns when it has begun, the function that lets it continue. */
  hold(pattern: RegExp): Promise<() => void> {
    return new Promise((reached) => {
      this.before = (step) => {
        if (!pattern.test(step)) return undefined;
        this.before = () => undefined;
        return new Promise<void>((resume) => reached(resume));
      };
    });
  }

  /** Each step takes a turn of the event loop, so a caller that does not wait for it overtakes it. */
  async step<T>(name: string, run: () => T | Promise<T>): Promise<T> {
    const step = this.#note(name);
    this.#running += 1;
    try {
      await setImmediate();
      await this.before(step);
      return await run();
    } finally {
      this.#running -= 1;
    }
  }

  files(real: Files): Files {
    const read = (path: string): void => void (this.#running > 0 && this.#note(`read ${path}`));
    return {
      ...real,
      list: (path) => (read(path), real.list(path)),
      read: (path, buffer) => (read(path), real.read(path, buffer)),
      makeDirectory: (path) => this.step(`mkdir ${path}`, () => real.makeDirectory(path)),
      rename: (from, to) => this.step(`rename ${from} ${to}`, () => real.rename(from, to)),
      remove: (path) => this.step(`remove ${path}`, () => real.remove(path)),
      syncDirectory: (path) => this.step(`syncdir ${path}`, () => real.syncDirectory(path)),
      open: async (path) => {
        const file = await this.step(`open ${path}`, () => real.open(path));
        this.handles += 1;
        return {
          write: (bytes, at) => this.step(`write ${path}`, () => file.write(bytes, at)),
          writeSync: (bytes, at) => (this.#note(`write ${path}`), file.writeSync(bytes, at)),
          datasync: () => this.step(`sync ${path}`, () => file.datasync()),
          close: () => ((this.handles -= 1), this.step(`close ${path}`, () => file.close())),
        };
      },
    };
  }

  database(real: Database): Database {
    this.handles += 1;
    return {
      get: (key) => real.get(key),
      scan: (range, values) => real.scan(range, values),
      batch: () => {
        const batch = real.batch();
        return { ...batch, write: () => this.step("batch", () => batch.write()) };
      },
      compact: (range) => this.step(`compact ${range.gte.toString("latin1", 0, 2)}`, () => real.compact(range)),
      compactAll: (limits) => this.step("compact all", () => limits.isWanted()),
      pause: () => this.step("pause", () => real.pause()),
      flush: () => this.step("flush", () => real.flush?.()),
      close: () => ((this.handles -= 1), this.step("close database", () => real.close())),
    };
  }

  #note(name: string): string {
    const step = name.replaceAll(`${this.#root}/`, "").replaceAll(this.#root, ".");
    this.steps.push(this.#running > 0 ? `& ${step}` : step);
    return step;
  }
}

/** The files and the database of a disk in memory, with a trace of their changes. */
export async function tracedMemory() {
  const [memory, trace] = [new MemoryDisk(), new Trace()];
  const disk = memory.attach();
  await disk.lock();
  const { db } = await disk.openDatabase(false, false);
  const bytesOf = (name: string): Buffer => memory.files.get(`memory/${name}`)?.content ?? expect.unreachable(name);
  const put = async (name: string, bytes: Uint8Array | string): Promise<void> => {
    await disk.files.remove(`memory/${name}`);
    await (await disk.files.open(`memory/${name}`)).write(Buffer.from(bytes), 0);
  };
  return { memory, trace, db, files: trace.files(disk.files), bytesOf, put };
}

/** A directory that is removed when the test ends. */
export function tempDir(): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), "quorate-store-")));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** Flips a bit in place. `at` counts from the end if it is negative. */
export function flip(bytes: Buffer, at: number): Buffer {
  const index = at < 0 ? bytes.length + at : at;
  bytes.writeUInt8(bytes.readUInt8(index) ^ 1, index);
  return bytes;
}

/** Whether the promise is still pending after some turns of the event loop. */
export async function isPending(promise: Promise<unknown> | undefined): Promise<boolean> {
  let isSettled = false;
  const settle = (): void => void (isSettled = true);
  void Promise.resolve(promise).then(settle, settle);
  for (let turn = 0; turn < 40; turn += 1) await setImmediate();
  return !isSettled;
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));

/** The real file system without its syncs, which only cost time in a test that has no power cut. */
export const unsyncedFiles: Files = {
  ...nodeFiles,
  syncDirectory: async () => undefined,
  open: async (path) => Object.assign(await nodeFiles.open(path), { datasync: async () => undefined }),
};
