/** Creates the stores of a node, on disk or in memory. The caller must call `open` on each. */
import { defaultSettings, restartWaitMs } from "#protocol/settings";
import type { VnodeStore } from "#protocol/ring/vnode-store";
import type { OwnBackend } from "../storage/database/user-backend.ts";
import type { Database } from "../storage/database/database.ts";
import { DirectoryLock } from "../storage/lock/directory-lock.ts";
import { MemoryDisk } from "../storage/disk/memory-disk.ts";
import { NodeDisk } from "../storage/disk/node-disk.ts";
import { Store } from "../storage/store.ts";
import type { Files } from "../storage/disk/files.ts";
import { nodeFiles } from "../storage/disk/node-files.ts";
import type { StorageOptions } from "../storage/storage-options.ts";
import { LevelVnodeStore } from "../ring/store/vnode-level.ts";
import { MemoryVnodeStore } from "../ring/store/vnode-memory.ts";

export interface OpenStorageOptions extends StorageOptions {
  /** The data directory. It is created if it does not exist. */
  readonly dir: string;
  /**
   * `level` and a function store everything below `dir`. `memory` touches no file, and loses its data when the process
   * ends.
   */
  readonly backend: "level" | "memory" | OwnBackend;
  /** The file system. Defaults to the real one. */
  readonly files?: Files;
  /** The lock of `dir`, if other parts of the node use the directory too. */
  readonly lock?: DirectoryLock;
  /**
   * How long a restarted peer waits for a lease that it may have granted. The migration of format 2 writes this into
   * each peer's record.
   */
  readonly restartWaitMs?: number;
  /** For `memory`: the disk that lets another store reopen the data, and a database in place of the disk's own. */
  readonly memory?: { readonly disk?: MemoryDisk; readonly db?: Database | undefined };
}

/** Creates the store of a node's ensembles, without opening it. */
export function openStorage(options: OpenStorageOptions): Store {
  const { dir, cluster, node, backend, memory, files = nodeFiles, lock = new DirectoryLock(dir) } = options;
  if (backend === "memory") return new Store((memory?.disk ?? new MemoryDisk()).attach(undefined, memory?.db), options);
  const disk = new NodeDisk({
    ...options,
    files,
    lock,
    backend: backend === "level" ? undefined : backend,
    restartWaitMs: options.restartWaitMs ?? restartWaitMs(defaultSettings),
    makeStore: (at) => openStorage({ dir: at, cluster, node, files, backend: "level" }),
  });
  return new Store(disk, options);
}

export interface OpenVnodesOptions extends Pick<OpenStorageOptions, "backend" | "files" | "lock" | "space"> {
  /** The node's data directory. The `level` backend stores the vnodes in its subdirectory `ring/`. */
  readonly dir: string;
  readonly onLost: (what: string) => void;
}

/** Creates the store of a node's vnodes, without opening it. */
export function openVnodes({ backend, dir, files = nodeFiles, lock, space, onLost }: OpenVnodesOptions): VnodeStore {
  if (backend === "memory") return new MemoryVnodeStore();
  return new LevelVnodeStore({ dir: `${dir}/ring`, files, lock, space, onLost });
}
