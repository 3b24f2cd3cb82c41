/**
 * Checks and opens the `abstract-level` database that a user passes as `backend`. docs/internals/STORAGE.md lists what
 * it must guarantee.
 */
import { existsSync } from "node:fs";
import { mkdtemp, rmdir } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { QuorateError } from "#common/errors";
import { type Database, hasRecords } from "./database.ts";
import { type AnyLevel, LevelDatabase } from "./abstract-level-adapter.ts";
import { withoutHeldSnapshots } from "../leveldb/open.ts";
import { orConfig } from "../lock/directory-lock.ts";
import { nodeFiles } from "../disk/node-files.ts";
import { orUndo } from "../../runtime/run-all.ts";

export type OwnBackend = (location: string) => object;

/** The folder of a user's backend in the data directory. */
export const backendFolder = "backend";

const allKeys = { gte: Buffer.of(0), lt: Buffer.of(0xff) };

const refusal = (why: string, cause?: unknown): QuorateError =>
  new QuorateError("CONFIG", `the backend ${why}`, cause === undefined ? {} : { cause });

/** Describes the first requirement that the database says it does not meet. */
function findUnmet(level: AnyLevel): string | undefined {
  const { getSync, implicitSnapshots, permanence, sync } = level.supports as unknown as Record<string, unknown>;
  if (!getSync || typeof level.getSync !== "function") return "has no getSync (supports.getSync)";
  if (!implicitSnapshots) return "does not iterate over a snapshot (supports.implicitSnapshots)";
  if (level.supports.encodings["buffer"] !== true) return "stores only text, and would change binary data";
  return sync === false && permanence ? "cannot sync a write (supports.sync)" : undefined;
}

/** Creates and opens the database. @throws QuorateError CONFIG. */
async function create(backend: OwnBackend, location: string): Promise<AnyLevel> {
  let level: AnyLevel | undefined;
  try {
    level = backend(location) as AnyLevel | undefined;
    if (typeof level?.supports !== "object" || typeof level.open !== "function")
      throw refusal("function must return an abstract-level database, not a promise or another value");
    const unmet = findUnmet(level);
    if (unmet !== undefined) throw refusal(unmet);
    await level.open();
    return level;
  } catch (error) {
    // The function may have returned a promise of a database, or anything else.
    await Promise.resolve(level)
      .then((returned) => returned?.close())
      .catch(() => undefined);
    if (error instanceof QuorateError) throw error;
    const { cause = error } = Object(error) as Error;
    throw refusal(`cannot be opened in ${location}: ${String(cause)}`, error);
  }
}

/** @throws QuorateError CONFIG, also if the folder has files, but the database has none of the store's data. */
export async function openBackend(backend: OwnBackend, dir: string, isKnown: boolean): Promise<Database> {
  const location = resolve(dir, backendFolder);
  const hasFiles = (await nodeFiles.list(location)).length > 0;
  await nodeFiles.makeDirectory(location);
  const level = await create(backend, location);
  if (isClassicLevel(level)) withoutHeldSnapshots(level);
  const db = new LevelDatabase(level, location);
  const check = async (): Promise<Database> => {
    if (!isKnown || !hasFiles || (await hasRecords(db, allKeys))) return db;
    throw refusal(
      `finds no data in ${location}: another backend wrote it, or it is damaged. Start the node with the first backend. ` +
        "Or remove that folder, and the node copies the data from the other replicas",
    );
  };
  return orUndo(check, () => level.close());
}

function isClassicLevel(level: object | null): boolean {
  return level !== null && (level.constructor.name === "ClassicLevel" || isClassicLevel(Object.getPrototypeOf(level)));
}

/**
 * Calls `backend` with a temporary folder, to learn whether its database is permanent. Leaves the data directory as it
 * was.
 * @returns the emptied database if it is not permanent.
 * @throws QuorateError CONFIG.
 */
export function openIfVolatile(backend: OwnBackend, dir: string): Promise<Database | undefined> {
  const created: string[] = [];
  for (let path = resolve(dir); !existsSync(path); path = dirname(path)) created.push(path);
  return orConfig(dir, async () => {
    if (created.length > 0) await nodeFiles.makeDirectory(dir);
    const location = await mkdtemp(resolve(dir, "probe-"));
    try {
      const level = await create(backend, location);
      await (level.supports.permanence ? level.close() : level.clear());
      return level.supports.permanence ? undefined : new LevelDatabase(level);
    } finally {
      await nodeFiles.remove(location);
      for (const path of created) await rmdir(path).catch(() => undefined);
    }
  });
}
