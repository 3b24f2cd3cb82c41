/**
 * The files that `quorate up` keeps in its data directory. `up.json` tells other commands where the running cluster is.
 * `cluster.json` describes the cluster for the next `up`. `up.lock` names the process that runs it.
 */
import { chmodSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, unlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QuorateError } from "#common/errors";
import { draftOf } from "#services/backup/replaced-files";
import { isName } from "#protocol/identifiers";
import { processIdentity } from "./process-identity.ts";

export interface UpFile {
  /** The process that runs `quorate up`. */
  readonly pid: number;
  /** `url` is null with --embedded, which uses no NATS. `pid` is set if `up` has started the server. */
  readonly nats: { readonly url: string | null; readonly pid?: number };
  readonly cluster: string;
  readonly nodes: readonly UpNode[];
  readonly inspector?: { readonly url: string };
}

export interface UpNode {
  readonly name: string;
  readonly pid: number;
  readonly dataDir: string;
}

/** The description of the cluster that owns the data. It is fixed at the first start. */
export interface ClusterFile {
  readonly cluster: string;
  /** The first members. */
  readonly nodes: readonly string[];
  /** The nodes that the page has added since. */
  readonly added?: readonly string[];
}

const upName = "up.json";
const clusterName = "cluster.json";
const lockName = "up.lock";
const startOver = "name another directory with --data, or in .quorate start over with --fresh";

/** @throws QuorateError CONFIG when the file is there but is not one that `up` writes. */
export function readUpFile(directory: string): UpFile | undefined {
  const path = join(directory, upName);
  const data = readJson(path);
  if (data === undefined) return undefined;
  if (!isUpFile(data)) throw new QuorateError("CONFIG", `${path} is not a file of "quorate up"; remove it`);
  return data;
}

export function writeUpFile(directory: string, content: UpFile): void {
  writeWhole(join(directory, upName), content);
}

export function removeUpFile(directory: string): void {
  rmSync(join(directory, upName), { force: true });
}

/** @throws QuorateError CONFIG when the file is there but is not one that `up` writes. */
export function readClusterFile(directory: string): ClusterFile | undefined {
  const path = join(directory, clusterName);
  const data = readJson(path) as Partial<ClusterFile> | undefined | null;
  if (data === undefined) return undefined;
  if (!isName(data?.cluster) || !Array.isArray(data.nodes) || data.nodes.length === 0 || !data.nodes.every(isName))
    throw new QuorateError("CONFIG", `${path} does not name a cluster and its nodes: ${startOver}`);
  const { cluster, nodes, added } = data;
  if (added === undefined) return { cluster, nodes };
  if (!Array.isArray(added) || !added.every(isName) || new Set([...nodes, ...added]).size < nodes.length + added.length)
    throw new QuorateError("CONFIG", `"added" in ${path} is no list of further nodes: ${startOver}`);
  return { cluster, nodes, added };
}

export function writeClusterFile(directory: string, content: ClusterFile): void {
  writeWhole(join(directory, clusterName), content);
}

/**
 * Takes the directory for this process; the lock of a process that is gone is taken over.
 * @returns a function that gives it back.
 * @throws QuorateError LOCKED with the pid of the process that has it.
 */
export function lockDirectory(directory: string): () => void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // An existing directory may be readable by others, although it holds all data and the inspector's key.
  try {
    chmodSync(directory, 0o700);
  } catch {
    // The directory belongs to another user, who decides on its permissions.
  }
  const path = join(directory, lockName);
  const mine = `${JSON.stringify({ pid: process.pid, identity: processIdentity(process.pid) })}\n`;
  for (let attempt = 0; attempt < 10; attempt += 1) {
    try {
      writeFileSync(path, mine, { flag: "wx" });
      return () => {
        if (readText(path) === mine) rmSync(path, { force: true });
      };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    const theirs = readText(path);
    if (theirs === undefined) continue;
    const holder = holderOf(theirs);
    if (holder !== undefined) throw locked(directory, holder, ": remove that file if this is another program");
    takeAway(path, theirs);
  }
  throw new QuorateError("LOCKED", `${directory} is being locked and unlocked by others; try again`);
}

/** Whether `up.lock` exists. If its process no longer runs, that process was killed. */
export function wasLeftLocked(directory: string): boolean {
  return readText(join(directory, lockName)) !== undefined;
}

/**
 * Removes a lock whose pid may have passed to another program.
 * @param confirm rejects if the directory is in use. The lock then stays.
 */
export async function removeDoubtfulLock(directory: string, confirm: () => Promise<void>): Promise<void> {
  const path = join(directory, lockName);
  const text = readText(path) ?? "";
  if (holderOf(text)?.isIdentified !== false) return;
  await confirm();
  takeAway(path, text);
}

/** The error for a directory that somebody else holds, with the pid if `up.lock` has one. */
export function lockedByOther(directory: string): QuorateError {
  const holder = holderOf(readText(join(directory, lockName)) ?? "");
  if (holder !== undefined) return locked(directory, holder);
  return new QuorateError("LOCKED", `${directory} is in use by another process; name another directory with --data`);
}

function locked(directory: string, { pid, isIdentified }: Holder, ifStale = ""): QuorateError {
  const text = isIdentified
    ? `a cluster already runs on ${directory} (process ${pid}); use it, stop it with "kill ${pid}"`
    : `a cluster already runs on ${directory} (${lockName} names process ${pid}${ifStale}); use it, stop it with Ctrl-C in its terminal`;
  return new QuorateError("LOCKED", `${text}, or name another directory with --data`);
}

interface Holder {
  readonly pid: number;
  /** Whether the process is known to have written the lock. Otherwise it only has the same pid. */
  readonly isIdentified: boolean;
}

/**
 * The process that a lock names, if it may still run. An unreadable lock was left by a crash while it was written.
 */
function holderOf(text: string): Holder | undefined {
  try {
    const { pid, identity } = JSON.parse(text) as { pid?: unknown; identity?: unknown };
    if (typeof pid !== "number" || !Number.isSafeInteger(pid) || pid <= 0) return undefined;
    const now = processIdentity(pid);
    if (now === undefined || (identity !== undefined && now !== identity)) return undefined;
    return { pid, isIdentified: identity !== undefined && now !== String(pid) };
  } catch {
    return undefined;
  }
}

/** Removes a stale lock, unless another process has just replaced it by its own. */
function takeAway(path: string, stale: string): void {
  const aside = draftOf(path);
  try {
    renameSync(path, aside);
  } catch {
    return;
  }
  if (readText(aside) !== stale) {
    try {
      linkSync(aside, path);
    } catch {
      // Another process has taken the lock meanwhile, and keeps it.
    }
  }
  unlinkSync(aside);
}

function readText(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

function readJson(path: string): unknown {
  const text = readText(path);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as unknown;
  } catch (cause) {
    throw new QuorateError("CONFIG", `${path} is not JSON; remove it`, { cause });
  }
}

/** Readers see the old file or the new one, never half of one. */
function writeWhole(path: string, content: object): void {
  const next = draftOf(path);
  // Only the owner may read the file, because the inspector's URL contains its token.
  writeFileSync(next, `${JSON.stringify(content, null, 2)}\n`, { mode: 0o600 });
  renameSync(next, path);
}

function isUpFile(data: unknown): data is UpFile {
  const file = data as Partial<UpFile> | null;
  const url: unknown = file?.nats?.url;
  return isName(file?.cluster) && (url === null || typeof url === "string") && Array.isArray(file.nodes);
}
