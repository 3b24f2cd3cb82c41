/**
 * One owner for a data directory: docs/decisions/0026-directory-lock.md. Whoever opens anything in the directory takes these
 * locks first, in this order. The kernel ends each with its holder, so none is ever stale.
 *
 *   1. the host lock    excludes threads and processes of this host, and so makes it safe to try the file locks
 *   2. owner.lock       excludes other containers and hosts
 *   3. objects/LOCK     is LevelDB's own, and the only one that versions without `owner.lock` know
 */
import { existsSync } from "node:fs";
import { readFile, realpath, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { QuorateError } from "#machines/protocol/errors";
import { nodeFiles } from "../node-files.ts";
import { checkFormat } from "../record-codec.ts";
import { orUndo, runAll } from "../run-all.ts";
import { inspectMetadataFile, noSoundCopy } from "../metadata-file.ts";
import { isOpenInProcess, lockFile } from "./file-lock.ts";
import { type Attempt, lockOnHost, type Release } from "./host-lock.ts";

const lockName = "owner.lock";
const levelLockName = "objects/LOCK";
/** This file holds the owner's process ID, for messages. It locks nothing. */
const ownerName = "owner";

/** The ownership of a data directory, which the parts of one node share. It lasts while any of them holds it. */
export class DirectoryLock {
  readonly #dir: string;
  readonly #processId: number;
  #holders = 0;
  #release: Release | undefined;
  /** Taking and releasing run one after the other. */
  #tail: Promise<unknown> = Promise.resolve();

  constructor(dir: string, processId: number = process.pid) {
    this.#dir = dir;
    this.#processId = processId;
  }

  /**
   * Makes the directory if it is missing. LevelDB's lock is left free for the store to take.
   * @returns a function that ends this hold; further calls of it do nothing.
   * @throws QuorateError LOCKED; CONFIG when the system refuses, or the directory has an unknown format; CORRUPT.
   */
  async hold(): Promise<Release> {
    await this.#inTurn(async () => {
      if (this.#holders === 0) this.#release = await orConfig(this.#dir, () => own(this.#dir, this.#processId));
      this.#holders += 1;
    });
    let released: Promise<void> | undefined;
    return () =>
      (released ??= this.#inTurn(async () => {
        this.#holders -= 1;
        if (this.#holders === 0) await this.#release?.();
      }));
  }

  #inTurn(step: () => Promise<void>): Promise<void> {
    const done = this.#tail.then(step);
    this.#tail = done.catch(() => undefined);
    return done;
  }
}

export interface ReadLock {
  /** False when the directory is read-only for us: an owner in another container would then go unnoticed. */
  readonly isComplete: boolean;
  readonly release: Release;
}

/**
 * Keeps every node out of a directory that exists, and changes nothing in it.
 * @throws QuorateError LOCKED; CONFIG when the system refuses.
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

async function own(dir: string, processId: number): Promise<Release> {
  if (!existsSync(dir)) await nodeFiles.makeDirectory(dir);
  const real = await realpath(dir);
  const locks = new Locks(dir, real);
  const [lockPath, ownerPath] = [join(real, lockName), join(real, ownerName)];
  const take = async (): Promise<void> => {
    await locks.takeHostLock();
    const isNew = !existsSync(lockPath);
    if (!isNew) await locks.takeFile(lockName, real);
    await locks.refuseIfHeld(levelLockName);
    // A directory that this version cannot read is refused before anything in it changes.
    const { newest, isMissing } = await inspectMetadataFile(nodeFiles, real);
    if (newest !== undefined) checkFormat(newest.blob);
    else if (!isMissing) throw noSoundCopy(dir);
    if (isNew) {
      // The file is never removed: two processes could then lock two files of one name.
      await writeFile(lockPath, "", { flag: "a", mode: 0o600 });
      await locks.takeFile(lockName, real);
    }
    await rm(ownerPath, { force: true });
    await writeFile(ownerPath, `${processId}\n`);
  };
  await orUndo(take, () => locks.release());
  // A disk that has turned read-only keeps the file, which is harmless.
  return () => runAll([() => rm(ownerPath, { force: true }).catch(() => undefined), () => locks.release()]);
}

/** The locks that one caller has taken so far. */
class Locks {
  /** The path as the user has spelled it. */
  readonly #dir: string;
  readonly #real: string;
  readonly #held: Release[] = [];

  constructor(dir: string, real: string) {
    this.#dir = dir;
    this.#real = real;
  }

  async takeHostLock(): Promise<void> {
    await this.#keep(await lockOnHost(this.#real));
    // An earlier version of the package in this process has no host lock, and trying its file lock would release that.
    // A descriptor alone proves nothing, because child processes inherit those of LevelDB.
    if ((await readOwner(this.#real)) !== String(process.pid)) return;
    if ([lockName, levelLockName].some((name) => isOpenInProcess(join(this.#real, name)))) await this.#keep("busy");
  }

  /** @returns whether the lock is held. */
  async takeFile(name: string, spare?: string): Promise<boolean> {
    return this.#keep(await lockFile(join(this.#real, name), spare));
  }

  async refuseIfHeld(name: string): Promise<void> {
    if (await this.takeFile(name)) await this.#held.pop()?.();
  }

  /** The host lock goes last. */
  release(): Promise<void> {
    return runAll(this.#held.splice(0).toReversed());
  }

  async #keep(attempt: Attempt): Promise<boolean> {
    if (attempt === "unsupported") return false;
    if (attempt !== "busy") return this.#held.push(attempt) > 0;
    const owner = await readOwner(this.#real);
    const who = owner === "" ? "another node or command" : `process ${owner}`;
    throw new QuorateError("LOCKED", `${this.#dir} is in use by ${who}: stop it first, or use another directory`);
  }
}

/** The process ID of the directory's owner, or "". */
export async function readOwner(dir: string): Promise<string> {
  const text = (await readFile(`${dir}/${ownerName}`, "utf8").catch(() => "")).trim();
  return /^\d{1,10}$/.test(text) ? text : "";
}

/** Turns an error of the system into CONFIG. */
export async function orConfig<T>(dir: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    const why = error instanceof Error ? error.message : String(error);
    throw new QuorateError("CONFIG", `the data directory ${dir} cannot be used: ${why}`, { cause: error });
  }
}
