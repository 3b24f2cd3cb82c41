/**
 * Files and a database in memory, for the backend `memory`, the test cluster and the simulator. The disk outlives the
 * stores that use it, so that they can restart. The simulator overrides the protected methods with delays and faults.
 */
import { QuorateError } from "#common/errors";
import type { Database, Range } from "../database/database.ts";
import type { Disk } from "./disk.ts";
import type { Files } from "./files.ts";

export class MemoryFile {
  /** The content, followed by zeros into which the file can grow. */
  #bytes = Buffer.alloc(0);
  #length = 0;

  /** A view of the content, valid until the next write. */
  get content(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  set content(bytes: Uint8Array) {
    [this.#bytes, this.#length] = [Buffer.from(bytes), bytes.length];
  }

  write(bytes: Uint8Array, position: number): void {
    this.#length = Math.max(this.#length, position + bytes.length);
    if (this.#length > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#length);
    this.#bytes.set(bytes, position);
  }
}

/** The writes of a database batch. A key has one character for each of its bytes, and null deletes the record. */
export type RecordWrites = readonly (readonly [key: string, record: Buffer | null])[];

export interface AttachedDisk extends Disk {
  /** Simulates a kill: every later write of this store fails, and it cannot open again. */
  cutOff(): void;
}

const done = Promise.resolve();

export class MemoryDisk {
  readonly files = new Map<string, MemoryFile>();
  /** The database, with keys as in `RecordWrites`. A record is never changed in place. */
  readonly records = new Map<string, Buffer>();
  /** The disk that `attach` returned to the store that has the lock. */
  #user: AttachedDisk | undefined;

  /** Kills the store that has the lock. */
  cutOff(): void {
    this.#user?.cutOff();
  }

  /**
   * Returns the disk for one store.
   * @param sync delays each sync of a file.
   * @param db replaces the database in memory.
   */
  attach(sync: (path: string) => Promise<void> = () => done, db?: Database): AttachedDisk {
    let isKilled = false;
    const release = (): void => void (this.#user === disk && (this.#user = undefined));
    const check = (): void => {
      if (this.#user !== disk) throw new QuorateError("CLOSED", "the store is not open: it was cut off from its disk");
    };
    const disk: AttachedDisk = {
      dir: "memory",
      files: this.#filesFor(check, sync),
      lock: async () => {
        if (isKilled) check();
        if (this.#user !== undefined)
          throw new QuorateError("LOCKED", "another store uses this memory: close it first");
        this.#user = disk;
        return async () => release();
      },
      cutOff: () => {
        isKilled = true;
        release();
      },
      openDatabase: async () => ({ db: db ?? this.#databaseFor(check) }),
    };
    return disk;
  }

  /** Called by each operation, except for reads of single records and values. */
  protected accessed(): void {}

  protected writeFile(_path: string, file: MemoryFile, bytes: Uint8Array, position: number): void {
    file.write(bytes, position);
  }

  /**
   * Called when a file was created, renamed or removed, and with `isSync` when the entries of the directory `path` are
   * made durable.
   */
  protected linked(_path: string, _isSync: boolean): void {}

  protected async writeRecords(writes: RecordWrites): Promise<void> {
    for (const [key, record] of writes) {
      if (record === null) this.records.delete(key);
      else this.records.set(key, record);
    }
  }

  #filesFor(check: () => void, sync: (path: string) => Promise<void>): Files {
    const run = async <T>(operation: () => T): Promise<T> => {
      check();
      this.accessed();
      return operation();
    };
    const below = (path: string): string[] => [...this.files.keys()].filter((one) => one.startsWith(`${path}/`));
    const link = (path: string, file: MemoryFile | undefined): void => {
      this.linked(path, false);
      if (file === undefined) this.files.delete(path);
      else this.files.set(path, file);
    };
    const rename = (from: string, to: string): void => {
      for (const path of this.files.has(from) ? [from] : below(from)) {
        link(to + path.slice(from.length), this.files.get(path));
        link(path, undefined);
      }
    };
    const open = (path: string): Awaited<ReturnType<Files["open"]>> => {
      if (!this.files.has(path)) link(path, new MemoryFile());
      const file = this.files.get(path) as MemoryFile;
      const writeSync = (bytes: Uint8Array, position: number): void => {
        check();
        this.writeFile(path, file, bytes, position);
      };
      const write = (bytes: Uint8Array, position: number): Promise<void> => run(() => writeSync(bytes, position));
      return { writeSync, write, datasync: async () => (check(), await sync(path), check()), close: () => done };
    };
    return {
      makeDirectory: () => done,
      list: (path) => run(() => [...new Set(below(path).map((one) => one.slice(path.length + 1).split("/")[0] ?? ""))]),
      read: (path) => run(() => this.files.get(path)?.content),
      size: (path) => run(() => this.files.get(path)?.content.length ?? 0),
      openReadable: (path) => ({
        readAt: (position, length) => {
          const bytes = this.files.get(path)?.content.subarray(position, position + length);
          return bytes?.length === length ? Buffer.from(bytes) : undefined;
        },
        close: () => undefined,
      }),
      open: (path) => run(() => open(path)),
      rename: (from, to) => run(() => rename(from, to)),
      remove: (path) => run(() => [path, ...below(path)].forEach((one) => link(one, undefined))),
      syncDirectory: (path) => run(() => this.linked(path, true)),
    };
  }

  #databaseFor(check: () => void): Database {
    const { records } = this;
    const accessed = (): void => this.accessed();
    return {
      get: (key) => records.get(key.toString("latin1")),
      async *scan({ gte, lt }: Range) {
        const first = gte.toString("latin1");
        const end = lt.toString("latin1");
        const keys = [...records.keys()].filter((key) => key >= first && key < end).sort();
        const list = keys.map((key): [Buffer, Buffer] => [Buffer.from(key, "latin1"), records.get(key) as Buffer]);
        accessed();
        if (list.length > 0) yield list;
      },
      batch: () => {
        const writes: [string, Buffer | null][] = [];
        return {
          // The copy has its own memory, so that it pins no slab of Node.js's buffer pool.
          put: (key, record) => void writes.push([key.toString("latin1"), Buffer.from(new Uint8Array(record).buffer)]),
          del: (key) => void writes.push([key.toString("latin1"), null]),
          write: async () => (check(), await this.writeRecords(writes), check()),
        };
      },
      compact: () => done,
      pause: () => (accessed(), done),
      close: () => done,
    };
  }
}
