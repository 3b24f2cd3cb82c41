/**
 * An exclusive lock on a file, of the kind that LevelDB takes on its LOCK. It works wherever the file system is shared.
 *
 * On POSIX systems this is an fcntl(2) lock, which belongs to the process: it excludes no other thread, and closing any descriptor
 * of the file releases it. So the caller must know that nothing in this process holds the file. Node.js has no fcntl, and LevelDB
 * rotates a store's LOG before it asks for the lock. So the lock is taken by an empty LevelDB in a temporary directory, whose LOCK
 * is a symbolic link to the file.
 */
import { closeSync, constants, fstatSync, openSync, readdirSync, statSync } from "node:fs";
import { access, mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadLevel } from "../load-level.ts";
import { explain } from "../level-db.ts";
import type { Attempt } from "./host-lock.ts";

/** UV_FS_O_EXLOCK of libuv on Windows: the file is opened with a sharing mode of none. */
const openUnshared = 0x1000_0000;

/**
 * Never makes or changes the file: one that is missing or read-only is `unsupported`.
 * @param path an absolute path.
 * @param spare where the temporary directory may be if the system has no place for it.
 */
export async function lockFile(path: string, spare?: string): Promise<Attempt> {
  try {
    await access(path, constants.R_OK | constants.W_OK);
  } catch {
    return "unsupported";
  }
  if (process.platform === "win32") return lockByHandle(path);
  // A container with a read-only root file system has /dev/shm.
  for (const parent of [tmpdir(), "/dev/shm", ...(spare === undefined ? [] : [spare])]) {
    const attempt = await lockByLevel(path, parent);
    if (attempt !== "unsupported") return attempt;
  }
  return "unsupported";
}

async function lockByLevel(path: string, parent: string): Promise<Attempt> {
  const dir = await mkdtemp(join(parent, "quorate-lock-")).catch(() => undefined);
  if (dir === undefined) return "unsupported";
  try {
    await symlink(path, join(dir, "LOCK"));
    const db = new (await loadLevel())(dir);
    await db.open();
    return () => db.close();
  } catch (error) {
    return explain(error).locked ? "busy" : "unsupported";
  } finally {
    // An idle LevelDB needs only its descriptors, and a killed process leaves nothing behind this way.
    await rm(dir, { recursive: true, force: true }).catch(() => undefined);
  }
}

function lockByHandle(path: string): Attempt {
  try {
    const descriptor = openSync(path, constants.O_RDWR | openUnshared);
    return async () => closeSync(descriptor);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EBUSY" ? "busy" : "unsupported";
  }
}

/** Whether any thread of this process has a descriptor of the file. The file is not opened. False where the system does not say. */
export function isOpenInProcess(path: string): boolean {
  const file = attempt(() => statSync(path, { bigint: true }));
  if (file === undefined) return false;
  const descriptors = attempt(() => readdirSync(process.platform === "linux" ? "/proc/self/fd" : "/dev/fd")) ?? [];
  return descriptors.some((name) => {
    const open = attempt(() => fstatSync(Number(name), { bigint: true }));
    return open?.ino === file.ino && open.dev === file.dev;
  });
}

function attempt<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
