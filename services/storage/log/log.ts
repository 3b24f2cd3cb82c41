/**
 * The files of the log. Each checkpoint begins a new one. An older file stays only while it holds a large value that a record refers to.
 * `values/` holds the files that a directory of format 3 had for large values. They are read and removed like the others.
 */
import { invariant } from "#common/errors";
import type { Files, OpenFile } from "../disk/files.ts";
import type { ReadValue } from "../objects/object-codec.ts";
import { writeParts } from "../disk/write-parts.ts";
import { type ChainPosition, encodeStartFrame, headerBytes, type LogPlace, type NewFrame } from "./frame.ts";

const nameOf = (file: number): string => String(file).padStart(6, "0");

/** An operation on the log's files. The caller runs the steps one at a time, in the order in which it got them. */
export type LogStep = () => Promise<void>;

export class Log {
  readonly #files: Files;
  readonly #dir: string;
  readonly #paths = new Map<number, string>();
  readonly #zeros: Buffer;
  #handle: OpenFile | undefined;
  /** The length of the newest file, with the zeros after its frames. */
  #allocated = 0;
  /** The place of the next frame. It includes the steps that have not run yet. */
  end: LogPlace = { file: 0, offset: 0 };

  /** @param aheadBytes how far the file is filled with zeros ahead of its frames. */
  constructor(files: Files, dir: string, aheadBytes = 0) {
    this.#files = files;
    this.#dir = dir;
    this.#zeros = Buffer.alloc(aheadBytes);
  }

  /** Finds the existing files. */
  async list(): Promise<this> {
    for (const folder of ["log", "values"])
      for (const name of await this.#files.list(`${this.#dir}/${folder}`))
        if (/^\d{6,10}\.(wal|vlog)$/.test(name))
          this.#paths.set(Number.parseInt(name, 10), `${this.#dir}/${folder}/${name}`);
    this.end = { file: this.numbers.at(-1) ?? 0, offset: headerBytes };
    return this;
  }

  /** The numbers of the files, in ascending order. */
  get numbers(): number[] {
    return [...this.#paths.keys()].sort((a, b) => a - b);
  }

  pathOf(file: number): string {
    return this.#paths.get(file) ?? `${this.#dir}/log/${nameOf(file)}.wal`;
  }

  readonly readValue: ReadValue = ({ file, offset, length }) => this.#files.readAt(this.pathOf(file), offset, length);

  /** Continues the newest file, which has nothing but its start frame. */
  async resume(): Promise<void> {
    invariant(this.#handle === undefined && this.end.offset === headerBytes, "a log resumes before its first write");
    this.#handle = await this.#files.open(this.pathOf(this.end.file));
    this.#allocated = headerBytes;
  }

  /** Durably begins a new file after the frame at `position`. */
  roll(position: ChainPosition): LogStep {
    const file = this.end.file + 1;
    this.end = { file, offset: headerBytes };
    return async () => {
      invariant(!this.#paths.has(file), "a new log file replaces no other");
      await this.close();
      this.#paths.set(file, this.pathOf(file));
      this.#handle = await this.#files.open(this.pathOf(file));
      this.#handle.writeSync(encodeStartFrame(position, file), 0);
      this.#allocated = headerBytes;
      await Promise.all([this.#handle.datasync(), this.#files.syncDirectory(`${this.#dir}/log`)]);
    };
  }

  /** Durably appends a frame that was encoded for the place `end`. */
  append(frame: NewFrame): LogStep {
    const { file, offset } = this.end;
    invariant(frame.place.file === file && frame.place.offset === offset, "a frame is encoded for the log's end");
    this.end = { file, offset: offset + frame.length };
    // The writes only reach the page cache, and take less time than a round trip to the thread pool. Only the sync waits for the disk.
    return () => {
      const handle = this.#handle;
      invariant(handle !== undefined, "a frame is appended to an open log");
      const at = writeParts(handle, [frame.head, ...frame.values], offset);
      invariant(at === offset + frame.length, "a frame ends where the next one begins");
      // A sync within written blocks needs no write to the journal of the file system. For a large frame, the zeros
      // would cost more than that write.
      if (at > this.#allocated && frame.length < this.#zeros.length / 8) {
        handle.writeSync(this.#zeros, at);
        this.#allocated = at + this.#zeros.length;
      }
      return handle.datasync();
    };
  }

  /** Writes a frame again that a start has read. After a kill or a failed sync, it may be in the page cache only. */
  async rewrite({ file, offset }: LogPlace, bytes: Buffer): Promise<void> {
    const handle = await this.#files.open(this.pathOf(file));
    try {
      handle.writeSync(bytes, offset);
      await handle.datasync();
    } finally {
      await handle.close();
    }
  }

  /** Removes the files before `file`, except for those that `isKept` selects. */
  async cut(file: number, isKept: (file: number) => boolean): Promise<void> {
    invariant(file <= this.end.file, "a cut leaves the newest log file");
    for (const number of this.numbers) {
      if (number >= file || isKept(number)) continue;
      await this.#files.remove(this.pathOf(number));
      this.#paths.delete(number);
    }
  }

  async close(): Promise<void> {
    const handle = this.#handle;
    this.#handle = undefined;
    await handle?.close();
  }
}
