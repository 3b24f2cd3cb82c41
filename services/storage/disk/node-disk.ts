/**
 * A store's disk in a directory, with LevelDB or with the user's backend. docs/operations/OPERATIONS.md lists the
 * directory's content.
 */
import { QuorateError } from "#common/errors";
import type { Storage } from "#protocol/ports";
import { backendFolder, openBackend, type OwnBackend } from "../database/user-backend.ts";
import type { Disk, OpenedDatabase } from "./disk.ts";
import type { Files } from "./files.ts";
import { migrate } from "../format-2/migrate.ts";
import { isChainKey } from "../format-3/commit-chain.ts";
import { LevelDatabase } from "../database/abstract-level-adapter.ts";
import { clearDamageMarker, openDb } from "../leveldb/open.ts";
import { describeTableDamage, readLiveTables } from "../leveldb/salvage.ts";
import { type DirectoryLock, readOwner } from "../lock/directory-lock.ts";
import { objectLevelSizesFor } from "../space/sizes.ts";
import type { StorageOptions } from "../storage-options.ts";

/** LevelDB's tables are verified before each open if they are within these limits, which takes a few dozen milliseconds. */
const tablesAtOnce = 8;
const tableBytesAtOnce = 16 * 2 ** 20;

async function hasManyTables(files: Files, path: string): Promise<boolean> {
  const tables = [...((await readLiveTables(files, path)) ?? [])];
  if (tables.length > tablesAtOnce) return true;
  const sizes = await Promise.all(tables.map((table) => files.size(`${path}/${String(table).padStart(6, "0")}.ldb`)));
  return sizes.reduce((sum, bytes) => sum + bytes, 0) > tableBytesAtOnce;
}

export interface NodeDiskOptions extends StorageOptions {
  readonly dir: string;
  readonly files: Files;
  readonly lock: DirectoryLock;
  readonly backend: OwnBackend | undefined;
  /** For a migration: the maximum duration of a lease that a peer may have granted. */
  readonly restartWaitMs: number;
  /** For a migration: creates a store in an empty directory. */
  makeStore(dir: string): Storage;
}

export class NodeDisk implements Disk {
  readonly dir: string;
  readonly files: Files;
  readonly #options: NodeDiskOptions;

  constructor(options: NodeDiskOptions) {
    ({ dir: this.dir, files: this.files } = options);
    this.#options = options;
  }

  lock(): Promise<() => Promise<void>> {
    return this.#options.lock.hold();
  }

  /** Also refuses the directory of another backend, whose data would otherwise count as lost. */
  async migrate(): Promise<ReadonlyMap<string, string>> {
    const { dir, files, backend } = this.#options;
    if ((await files.list(`${dir}/${backend === undefined ? backendFolder : "objects"}`)).length > 0)
      throw new QuorateError(
        "CONFIG",
        `${dir} was written with ${backend === undefined ? "a backend of your own" : "the default backend"}: start the node with that ` +
          "backend. To change it, let the node join again with an empty directory",
      );
    return migrate(this.#options);
  }

  async openDatabase(isKnown: boolean, wasClosed: boolean): Promise<OpenedDatabase> {
    const { dir, files, backend, space, memorySpace } = this.#options;
    if (backend !== undefined) return { db: await openBackend(backend, dir, isKnown) };
    const path = `${dir}/objects`;
    const isDeferred = wasClosed && (await hasManyTables(files, path));
    const owner = (): Promise<string> => readOwner(dir);
    const { db, ...damage } = await openDb(
      files,
      path,
      isKnown,
      owner,
      isChainKey,
      !isDeferred,
      objectLevelSizesFor(space, memorySpace),
    );
    return {
      ...damage,
      db: new LevelDatabase(db, path),
      acknowledge: () => clearDamageMarker(files, path),
      recheck: (isCancelled) => describeTableDamage(files, path, isCancelled),
      check: isDeferred ? (isCancelled) => describeTableDamage(files, path, isCancelled) : undefined,
    };
  }
}
