/**
 * Notices that a running node's data directory, or a part of it, was removed or replaced. Writes to open files would
 * still succeed then, and the next file that the store opens by its path would begin another store.
 *
 * The guard remembers the device and inode of each part. A new directory cannot have the old inode of `owner.lock`,
 * because the node keeps that file open. The guard opens no file, because closing `owner.lock` would release its lock.
 */
import { stat } from "node:fs/promises";
import { QuorateError } from "#common/errors";
import { backendFolder } from "../database/user-backend.ts";
import type { Files } from "./files.ts";
import { metadataFileNames } from "../metadata/metadata-file.ts";

const parts = ["owner.lock", ...metadataFileNames, "high-water", "log", "objects", backendFolder, "ring"];
/** ESTALE is the error of NFS for a file that another host has removed. */
const goneCodes = new Set(["ENOENT", "ENOTDIR", "ESTALE"]);
const remedy = "Stop the node, and put it back if you can: a start without it counts as a lost disk";
/** The target of a link, a mount, or a file system with coarse times can change a part and not its directory. */
export const pollsPerCheck = 10;

export class DirectoryGuard {
  readonly #dir: string;
  readonly #paths: readonly string[];
  readonly #known = new Map<string, string>();
  /** The directory's inode and change time before the last check of `poll`. */
  #stamp: string | undefined;
  #polls = 0;
  #isPolling = false;
  #isArmed = false;
  #loss: QuorateError | undefined;
  /** Serializes checks with the store's own renames and removals. */
  #tail: Promise<unknown> = Promise.resolve();

  constructor(dir: string) {
    this.#dir = dir;
    this.#paths = parts.map((name) => `${dir}/${name}`);
  }

  /**
   * Takes the directory as it is now for the node's own. It is called when the stores have opened, because a migration
   * replaces parts.
   */
  async arm(): Promise<void> {
    this.#isArmed = true;
    await this.check();
  }

  /** @throws QuorateError CONFIG if a part is gone or is another file. After that, every call throws. */
  check(): Promise<void> {
    return this.#checked(async () => undefined);
  }

  /**
   * Does what `check` does, but mostly with one system call, because removing or replacing a part changes the directory
   * itself. On a disk that hangs, only one poll takes a thread of the pool.
   */
  async poll(): Promise<void> {
    if (this.#loss !== undefined) throw this.#loss;
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const found = await stat(this.#dir, { bigint: true }).catch(() => undefined);
      const stamp = found && `${found.dev}:${found.ino}:${found.ctimeNs}`;
      this.#polls += 1;
      if (stamp !== undefined && stamp === this.#stamp && this.#polls % pollsPerCheck !== 0) return;
      this.#stamp = stamp;
      await this.check();
    } finally {
      this.#isPolling = false;
    }
  }

  /**
   * Returns a file system that creates, renames and removes nothing once the directory is lost. Writes to open files
   * are not checked.
   */
  protect(files: Files): Files {
    const replacing = (paths: readonly string[], change: () => Promise<void>): Promise<void> =>
      this.#checked(async () => {
        for (const path of paths) this.#known.delete(path);
        await change();
      });
    return {
      ...files,
      check: () => this.check(),
      makeDirectory: (path) => this.check().then(() => files.makeDirectory(path)),
      open: (path) => this.check().then(() => files.open(path)),
      rename: (from, to) => replacing([from, to], () => files.rename(from, to)),
      remove: (path) => replacing([path], () => files.remove(path)),
    };
  }

  #checked(step: () => Promise<void>): Promise<void> {
    const done = this.#tail.then(() => this.#compare()).then(step);
    this.#tail = done.catch(() => undefined);
    return done;
  }

  async #compare(): Promise<void> {
    if (this.#isArmed && this.#loss === undefined) {
      const found = await Promise.all(this.#paths.map(identityOf));
      this.#paths.forEach((path, index) => this.#note(path, found[index]));
    }
    if (this.#loss !== undefined) throw this.#loss;
  }

  #note(path: string, identity: string | null | undefined): void {
    const known = this.#known.get(path);
    if (identity === undefined || identity === known) return;
    if (known === undefined) return void (identity !== null && this.#known.set(path, identity));
    const what = `${identity === null ? "removed" : "replaced"} while the node ran (${path})`;
    this.#loss ??= new QuorateError("CONFIG", `the data directory, or a part of it, was ${what}. ${remedy}`);
  }
}

/**
 * Returns null if the path does not exist, and undefined after another error, which the store's own calls will meet.
 */
async function identityOf(path: string): Promise<string | null | undefined> {
  try {
    const { dev, ino } = await stat(path, { bigint: true });
    return `${dev}:${ino}`;
  } catch (error) {
    return goneCodes.has((error as NodeJS.ErrnoException).code ?? "") ? null : undefined;
  }
}
