/** Creates the stores of a node, on disk or in memory. The caller must call `open` on each. */
import type { Storage } from "#machines/protocol/ports";
import type { VnodeStore } from "#machines/protocol/vnode-store";
import { LevelStorage } from "./level-storage.ts";
import type { DirectoryLock } from "./lock/directory-lock.ts";
import { MemoryDisk, MemoryStorage } from "./memory-storage.ts";
import type { Files } from "./files.ts";
import { nodeFiles } from "./node-files.ts";
import type { StorageOptions } from "./storage-options.ts";
import { LevelVnodeStore } from "./vnode-level.ts";
import { MemoryVnodeStore } from "./vnode-memory.ts";

export interface OpenStorageOptions extends StorageOptions {
  /** `level` stores everything below `dir`. `memory` touches no file, and loses its data when the process ends. */
  readonly backend: "level" | "memory";
  /** For `level`: the file system. Defaults to the real one. */
  readonly files?: Files;
  /** For `level`: the lock of `dir`, if other parts of the node use the directory too. */
  readonly lock?: DirectoryLock;
  /** For `level`: how long a restarted peer waits for a lease that it may have granted. A migration writes this into each peer's record. */
  readonly restartWaitMs?: number;
  /** For `memory`: the disk that lets the store be reopened, and the function that delays a commit. */
  readonly memory?: { readonly disk?: MemoryDisk; readonly defer?: (callback: () => void) => void };
}

async function later(callback: () => void): Promise<void> {
  await Promise.resolve();
  callback();
}

/** Creates the store of a node's ensembles, without opening it. */
export function openStorage(options: OpenStorageOptions): Storage {
  const { dir, cluster, node, onEvent } = options;
  if (options.backend === "memory") {
    const disk = options.memory?.disk ?? new MemoryDisk();
    const defer = options.memory?.defer ?? ((callback) => void later(callback));
    return new MemoryStorage({ cluster, node, onEvent, disk, defer });
  }
  const { files = nodeFiles, lock, restartWaitMs, clock } = options;
  return new LevelStorage({ dir, cluster, node, onEvent, files, lock, restartWaitMs, clock, processId: process.pid });
}

export interface OpenVnodesOptions extends Pick<OpenStorageOptions, "backend" | "files" | "lock"> {
  /** The node's data directory. The `level` backend stores the vnodes in its subdirectory `ring/`. */
  readonly dir: string;
  readonly onLost: (what: string) => void;
}

/** Creates the store of a node's vnodes, without opening it. */
export function openVnodes({ backend, dir, files = nodeFiles, lock, onLost }: OpenVnodesOptions): VnodeStore {
  if (backend === "memory") return new MemoryVnodeStore();
  return new LevelVnodeStore({ dir: `${dir}/ring`, files, lock, onLost });
}
