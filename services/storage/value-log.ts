/**
 * The value log stores large values in separate files, and LevelDB holds only their locations. So LevelDB's compactions
 * do not rewrite them. The files contain only raw values, each verified by its object's content hash. See
 * docs/decisions/0025-value-log.md.
 */
import { closeSync, openSync, readSync } from "node:fs";
import type { Files, OpenFile } from "./files.ts";
import { orUndo } from "./run-all.ts";

export interface ValuePlace {
  readonly file: number;
  readonly offset: number;
  readonly length: number;
}

/** Reads a value. Returns undefined if the file is missing or too short, or on an I/O error. */
export type ReadValue = (place: ValuePlace) => Buffer | undefined;

const maxWriteBufferBytes = 4 * 2 ** 20;

function pathOf(dir: string, file: number): string {
  return `${dir}/values/${String(file).padStart(6, "0")}.vlog`;
}

/** @param dir the data directory that contains `values/`. */
export function valueReader(dir: string): ReadValue {
  return ({ file, offset, length }) => {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(pathOf(dir, file), "r");
      const value = Buffer.allocUnsafe(length);
      return readSync(descriptor, value, 0, length, offset) === length ? value : undefined;
    } catch (error) {
      if (["ENOENT", "EIO"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
      throw error;
    } finally {
      if (descriptor !== undefined) closeSync(descriptor);
    }
  };
}

/** Appends values to the log. Calls must not overlap. Each start of the node begins a new file. */
export class ValueLog {
  readonly #files: Files;
  readonly #dir: string;
  /** A file that has reached this size gets no more values. */
  readonly fileBytes: number;
  #current: { readonly file: number; readonly handle: OpenFile; size: number } | undefined;
  /**
   * A write buffer that is reused, because allocating new ones triggers a full garbage collection every few megabytes.
   */
  #writeBuffer = Buffer.alloc(0);

  constructor(files: Files, dir: string, fileBytes = 16 * 2 ** 20) {
    this.#files = files;
    this.#dir = dir;
    this.fileBytes = fileBytes;
  }

  /** Appends the values, and resolves with their locations when all are durable. */
  async append(values: readonly Uint8Array[]): Promise<ValuePlace[]> {
    if ((this.#current?.size ?? 0) >= this.fileBytes) await this.close();
    this.#current ??= await this.#begin();
    const { file, handle, size } = this.#current;
    const total = values.reduce((sum, { length }) => sum + length, 0);
    const bytes = total <= this.#writeBuffer.length ? this.#writeBuffer : Buffer.allocUnsafe(total);
    if (total <= maxWriteBufferBytes) this.#writeBuffer = bytes;
    let at = 0;
    const places = values.map((value) => {
      bytes.set(value, at);
      at += value.length;
      return { file, offset: size + at - value.length, length: value.length };
    });
    this.#current.size += total;
    await handle.write(bytes.subarray(0, total), size);
    await handle.datasync();
    return places;
  }

  /** Returns the numbers of all files except the one being appended to. */
  async sealed(): Promise<number[]> {
    const names = await this.#files.list(`${this.#dir}/values`);
    const files = names.filter((name) => /^\d{6,9}\.vlog$/.test(name)).map((name) => Number.parseInt(name, 10));
    return files.filter((file) => file !== this.#current?.file);
  }

  remove(file: number): Promise<void> {
    return this.#files.remove(pathOf(this.#dir, file));
  }

  async close(): Promise<void> {
    const current = this.#current;
    this.#current = undefined;
    await current?.handle.close();
  }

  async #begin() {
    await this.#files.makeDirectory(`${this.#dir}/values`);
    const file = (await this.sealed()).reduce((highest, one) => Math.max(highest, one), 0) + 1;
    const handle = await this.#files.open(pathOf(this.#dir, file));
    await orUndo(
      () => this.#files.syncDirectory(`${this.#dir}/values`),
      () => handle.close(),
    );
    return { file, handle, size: 0 };
  }
}
