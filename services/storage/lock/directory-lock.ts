/**
 * Gives a data directory a single owner (docs/internals/decisions/0026-directory-lock.md). These locks are taken, in this order,
 * before anything in the directory is opened. The kernel releases each one when its holder ends, so none can be stale.
 *
 *   1. the host lock    excludes threads and processes of this host, which makes it safe to try the file locks
 *   2. owner.lock       excludes other containers and hosts
 *   3. objects/LOCK     LevelDB's own lock, and the only one that versions without `owner.lock` respect
 */
import { existsSync } from "node:fs";
import { readFile, realpath, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { nodeFiles } from "../disk/node-files.ts";
import { checkFormat } from "../metadata/record-codec.ts";
import { orUndo, runAll } from "../../runtime/run-all.ts";
import { inspectMetadataFile, noValidCopyError } from "../metadata/metadata-file.ts";
import { isOpenInProcess, lockFile } from "./file-lock.ts";
import { type Attempt, lockOnHost, type Release } from "./host-lock.ts";

const lockName = "owner.lock";
const levelLockName = "objects/LOCK";
/** This file holds the owner's process ID for error messages. It is not a lock. */
const ownerName = "owner";

/** A reference-counted lock on a data directory, shared by the parts of one node. */
export class DirectoryLock {
  readonly #dir: string;
  readonly #processId: number;
  #holders = 0;
  #release: Release | undefined;
  /** Serializes acquiring and releasing. */
  #tail: Promise<unknown> = Promise.resolve();

  constructor(dir: string, processId: number = process.pid) {
    this.#dir = dir;
    this.#processId = processId;
  }

  /**
   * Acquires the lock, and creates the directory if it is missing. LevelDB's lock is left for the store to take.
   * @returns an idempotent function that releases this hold.
   * @throws QuorateError LOCKED; CORRUPT; CONFIG on an operating system error or an unknown directory format.
   */
  async hold(): Promise<Release> {
    await this.#serialize(async () => {
      if (this.#holders === 0) this.#release = await orConfig(this.#dir, () => acquire(this.#dir, this.#processId));
      this.#holders += 1;
    });
    let released: Promise<void> | undefined;
    return () =>
      (released ??= this.#serialize(async () => {
        this.#holders -= 1;
        if (this.#holders === 0) await this.#release?.();
      }));
  }

  #serialize(step: () => Promise<void>): Promise<void> {
    const done = this.#tail.then(step);
    this.#tail = done.catch(() => undefined);
    return done;
  }
}

export interface ReadLock {
  /**
   * False if no lock file could be locked, for example because the directory is read-only for this process. An owner in another container would then
   * go undetected.
   */
  readonly isComplete: boolean;
  readonly release: Release;
}

/**
 * Locks an existing directory against all nodes, without changing anything in it.
 * @throws QuorateError LOCKED, or CONFIG on an operating system error.
 */
export function lockForReading(dir: string): Promise<ReadLock> {
  return orConfig(dir, async () => {
    const locks = new Locks(dir, await realpath(dir));
    const take = async (): Promise<ReadLock> => {
      await locks.takeHostLock();
      const held = [await locks.takeFile(lockName), await locks.takeFile(levelLockName)];
      return { isComplete: held.includes(true), release: () => locks.release() };
    };
    return orUndo(take, () => locks.release());
  });
}

/** Takes LevelDB's lock without opening the store. The caller holds the DirectoryLock. @throws QuorateError LOCKED. */
export async function lockLevel(dir: string): Promise<Release> {
  const real = await realpath(dir);
  const locks = new Locks(dir, real);
  await locks.takeFile(levelLockName, real);
  return () => locks.release();
}

async function acquire(dir: string, processId: number): Promise<Release> {
  if (!existsSync(dir)) await nodeFiles.makeDirectory(dir);
  const real = await realpath(dir);
  const locks = new Locks(dir, real);
  const lockPath = join(real, lockName);
  const ownerPath = join(real, ownerName);
  const take = async (): Promise<void> => {
    await locks.takeHostLock();
    const isNew = !existsSync(lockPath);
    if (!isNew) await locks.takeFile(lockName, real);
    await locks.refuseIfHeld(levelLockName);
    // Refuse a directory that this version cannot read, before anything in it is changed.
    const { newest, isMissing } = await inspectMetadataFile(nodeFiles, real);
    if (newest !== undefined) checkFormat(newest.blob);
    else if (!isMissing) throw noValidCopyError(dir);
    if (isNew) {
      // The lock file is never removed, because two processes could then lock two different files with the same name.
      await writeFile(lockPath, "", { flag: "a", mode: 0o600 });
      await locks.takeFile(lockName, real);
    }
    await rm(ownerPath, { force: true });
    await writeFile(ownerPath, `${processId}\n`);
  };
  await orUndo(take, () => locks.release());
  // On a disk that has become read-only the owner file stays, which is harmless.
  return () => runAll([() => rm(ownerPath, { force: true }).catch(() => undefined), () => locks.release()]);
}

/** The locks that one caller has taken so far. */
class Locks {
  /** The path as the user gave it, for error messages. */
  readonly #dir: string;
  readonly #real: string;
  readonly #held: Release[] = [];

  constructor(dir: string, real: string) {
    this.#dir = dir;
    this.#real = real;
  }

  async takeHostLock(): Promise<void> {
    await this.#addHeld(await lockOnHost(this.#real));
    // Where the host lock is unsupported, another thread may hold the file lock. Trying it would release it, because
    // fcntl locks belong to the process. So this checks whether the process has a lock file open, and only if the owner
    // file names this process, because a child process inherits LevelDB's descriptors without holding the lock.
    if ((await readOwner(this.#real)) !== String(process.pid)) return;
    if ([lockName, levelLockName].some((name) => isOpenInProcess(join(this.#real, name)))) await this.#addHeld("busy");
  }

  /**
   * Locks the file `name`.
   * @returns true if the lock was taken, false if this file cannot be locked.
   * @throws QuorateError LOCKED if the lock has another holder.
   */
  async takeFile(name: string, fallbackDir?: string): Promise<boolean> {
    return this.#addHeld(await lockFile(join(this.#real, name), fallbackDir));
  }

  async refuseIfHeld(name: string): Promise<void> {
    if (await this.takeFile(name)) await this.#held.pop()?.();
  }

  /** Releases the locks in reverse order, so that the host lock is last. */
  release(): Promise<void> {
    return runAll(this.#held.splice(0).toReversed());
  }

  async #addHeld(attempt: Attempt): Promise<boolean> {
    if (attempt === "unsupported") return false;
    if (attempt !== "busy") return this.#held.push(attempt) > 0;
    const owner = await readOwner(this.#real);
    // A killed node leaves its owner file, and a pid of another container means nothing here.
    const holder = owner === "" ? "another node or command" : `process ${owner}, if its owner file is current`;
    throw new QuorateError(
      "LOCKED",
      `${this.#dir} is in use by ${holder}: stop what uses it, or use another directory`,
    );
  }
}

/** The process ID of the directory's owner, or "". */
export async function readOwner(dir: string): Promise<string> {
  const text = (await readFile(`${dir}/${ownerName}`, "utf8").catch(() => "")).trim();
  return /^\d{1,10}$/.test(text) ? text : "";
}

/** Runs `work`, and converts an operating system error to a CONFIG error. */
export async function orConfig<T>(dir: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    const why = messageOf(error);
    throw new QuorateError("CONFIG", `the data directory ${dir} cannot be used: ${why}`, { cause: error });
  }
}
