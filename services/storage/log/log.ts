/** The files of the log, which hold all objects. New frames go to the newest file. An older one stays while the index refers to it. */
import { invariant } from "#common/errors";
import type { Files, OpenFile, ReadableFile } from "../disk/files.ts";
import type { ReadValue } from "../objects/object-codec.ts";
import { writeParts } from "../disk/write-parts.ts";
import { type ChainPosition, encodeStartFrame, headerBytes, type LogPlace, type NewFrame } from "./frame.ts";

const nameOf = (file: number): string => String(file).padStart(6, "0");

export const logFolder = "log";
/** At most this many files are kept open for reads. With full files, that covers 4 GiB. */
export const maxOpenFiles = 128;

/** An operation on the log's files. The caller runs the steps one at a time, in the order in which it got them. */
export type LogStep = () => Promise<void>;

export class Log {
  /** The length of each file but the newest. */
  readonly sizes = new Map<number, number>();
  /** The place of the next frame. It includes the steps that have not run yet. */
  end: LogPlace = { file: 0, offset: 0 };
  readonly #files: Files;
  readonly #folder: string;
  readonly #paths = new Map<number, string>();
  readonly #zeros: Buffer;
  /** The files that are open for reads, in the order in which they were opened. */
  readonly #readable = new Map<number, ReadableFile>();
  #handle: OpenFile | undefined;
  /** The length of the newest file, with the zeros after its frames. */
  #allocated = 0;
  /** The end of the frames that were written through `#handle`. Unlike `end`, it leaves out the steps that have not run. */
  readonly #written = { file: 0, offset: 0 };
  #isClosed = false;

  /** @param aheadBytes how far the file is filled with zeros ahead of its frames. */
  constructor(files: Files, folder: string, aheadBytes = 0) {
    this.#files = files;
    this.#folder = folder;
    this.#zeros = Buffer.alloc(aheadBytes);
  }

  /** Finds the existing files. @param others further folders, such as the one in which format 3 had its large values. */
  async list(...others: string[]): Promise<this> {
    for (const folder of [this.#folder, ...others])
      for (const name of await this.#files.list(folder))
        if (/^\d{6,10}\.(wal|vlog)$/.test(name)) this.#paths.set(Number.parseInt(name, 10), `${folder}/${name}`);
    for (const file of this.numbers) {
      if (this.end.file > 0) this.sizes.set(this.end.file, this.end.offset);
      this.end = { file, offset: await this.#files.size(this.pathOf(file)) };
    }
    return this;
  }

  /** The numbers of the files, in ascending order. */
  get numbers(): number[] {
    return [...this.#paths.keys()].sort((a, b) => a - b);
  }

  pathOf(file: number): string {
    return this.#paths.get(file) ?? `${this.#folder}/${nameOf(file)}.wal`;
  }

  /** Synchronously reads a record or a value. Returns undefined if it is lost, or was not written yet. */
  readonly read: ReadValue = ({ file, offset, length }) =>
    (this.#readable.get(file) ?? this.#openReadable(file))?.readAt(offset, length);

  /** See `Files.check`. */
  checkDirectory(): Promise<void> | undefined {
    return this.#files.check?.();
  }

  /** Continues the newest file at `offset`, after which it has no frame. */
  async resume(offset: number): Promise<void> {
    invariant(this.#handle === undefined && offset <= this.end.offset, "a log resumes before its first write");
    this.#handle = await this.#files.open(this.pathOf(this.end.file));
    this.#allocated = this.end.offset;
    this.end = { file: this.end.file, offset };
    Object.assign(this.#written, this.end);
  }

  /**
   * Durably begins a new file after the frame at `position`.
   * @param after the highest number that any file has had, if that file may be lost.
   */
  roll(position: ChainPosition, after = 0): LogStep {
    const file = Math.max(this.end.file, after) + 1;
    const left = this.end;
    if (left.file > 0) this.sizes.set(left.file, left.offset);
    this.end = { file, offset: headerBytes };
    return async () => {
      invariant(!this.#paths.has(file), "a new log file replaces no other");
      invariant(
        this.#handle === undefined || this.#isWrittenTo(left.file, left.offset),
        "a file ends with all its frames",
      );
      // The zeros after the frames are garbage too.
      if (this.#allocated > left.offset) this.sizes.set(left.file, this.#allocated);
      await this.#closeNewest();
      this.#paths.set(file, this.pathOf(file));
      this.#handle = await this.#files.open(this.pathOf(file));
      this.#handle.writeSync(encodeStartFrame(position, file), 0);
      this.#written.file = file;
      this.#allocated = this.#written.offset = headerBytes;
      await Promise.all([this.#handle.datasync(), this.#files.syncDirectory(this.#folder)]);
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
      invariant(this.#isWrittenTo(file, offset), "the log has no gap, at which a replay would end");
      const at = writeParts(handle, [frame.head, ...frame.values], offset);
      invariant(at === offset + frame.length, "a frame ends where the next one begins");
      this.#written.offset = at;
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

  async remove(file: number): Promise<void> {
    invariant(file < this.end.file, "the newest log file stays");
    const path = this.pathOf(file);
    this.#paths.delete(file);
    this.sizes.delete(file);
    // An open descriptor would keep the file's space in use.
    this.#closeReadable(file);
    await this.#files.remove(path);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const file of this.#readable.keys()) this.#closeReadable(file);
    await this.#closeNewest();
  }

  #isWrittenTo(file: number, offset: number): boolean {
    return this.#written.file === file && this.#written.offset === offset;
  }

  async #closeNewest(): Promise<void> {
    const handle = this.#handle;
    this.#handle = undefined;
    await handle?.close();
  }

  #openReadable(file: number): ReadableFile | undefined {
    if (this.#isClosed || !this.#paths.has(file)) return undefined;
    const [oldest] = this.#readable.keys();
    if (oldest !== undefined && this.#readable.size === maxOpenFiles) this.#closeReadable(oldest);
    const readable = this.#files.openReadable(this.pathOf(file));
    if (readable !== undefined) this.#readable.set(file, readable);
    return readable;
  }

  #closeReadable(file: number): void {
    const readable = this.#readable.get(file);
    this.#readable.delete(file);
    readable?.close();
  }
}
