/**
 * The file system port of the store. node-files.ts implements it with node:fs, memory-disk.ts in memory, and
 * tests with a recorder. Paths are joined with `/`.
 */

export interface OpenFile {
  /** Writes all of `bytes` at `position`, extending the file if needed. The data is not durable until `datasync`. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Like `write`, but synchronous. The bytes survive a crash of the process, but not necessarily a power loss. */
  writeSync(bytes: Uint8Array, position: number): void;
  /** Resolves when all earlier writes are durable. */
  datasync(): Promise<void>;
  close(): Promise<void>;
}

export interface ReadableFile {
  /** Synchronously reads a part of the file. Returns undefined if the file is too short, or on an I/O error. */
  readAt(position: number, length: number): Buffer | undefined;
  close(): void;
}

/** A reusable buffer for `Files.read`, which replaces `bytes` with a larger array when needed. */
export interface ReadBuffer {
  bytes: Uint8Array;
}

export interface Files {
  /** Rejects if the data directory was removed or replaced (directory-guard.ts). */
  check?(): Promise<void>;
  /** Durably creates a directory and its parents. */
  makeDirectory(path: string): Promise<void>;
  /** Returns the names in a directory, or an empty list if it does not exist. */
  list(path: string): Promise<string[]>;
  /**
   * Reads a whole file. Returns undefined if it does not exist. An unreadable sector reads as damaged bytes.
   * @param buffer avoids an allocation for each of many large files. The result is then valid only until the next read
   * into it.
   */
  read(path: string, buffer?: ReadBuffer): Promise<Uint8Array | undefined>;
  /** Synchronously opens a file for reads. Returns undefined if the file is missing, or on an I/O error. */
  openReadable(path: string): ReadableFile | undefined;
  /** The length of a file, or 0 if it does not exist. */
  size(path: string): Promise<number>;
  /** Opens a file for reading and writing, and creates it if it does not exist. */
  open(path: string): Promise<OpenFile>;
  /** Renames a file or directory, replacing `to`. The change is durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a whole directory. Does nothing if the path does not exist. */
  remove(path: string): Promise<void>;
  /** Makes the created, renamed and removed entries of a directory durable. */
  syncDirectory(path: string): Promise<void>;
}
