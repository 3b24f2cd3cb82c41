/** Lets Node.js 22.8 and later keep the command's compiled code between runs. */
import { existsSync, mkdirSync, statSync } from "node:fs";
import module from "node:module";
import { dirname, isAbsolute, join } from "node:path";
import process from "node:process";
import { cacheDirOf } from "./cache-dir.ts";

/** Scripts run these commands often. None of them loads a user's code, which the cache would copy. */
const cachedCommands = new Set(["kv", "counter", "lock", "locks", "cluster", "ring"]);
const writableByAll = 0o002;

function isOwn(folder: string): boolean {
  const { uid, mode } = statSync(folder);
  return process.geteuid === undefined || (uid === process.geteuid() && (mode & writableByAll) === 0);
}

/**
 * Returns a folder of this user alone, or undefined. Node.js runs what it finds in the cache, and its default is in the
 * temporary directory, which all users share. Under `sudo`, the home may be another user's too.
 */
export function makeCompileCacheDir(env: NodeJS.ProcessEnv): string | undefined {
  try {
    const parent = cacheDirOf(env);
    if (!isAbsolute(parent)) return undefined;
    const cache = join(parent, "compiled");
    for (const folder of [dirname(parent), parent, cache]) {
      if (!existsSync(folder) && isOwn(dirname(folder))) mkdirSync(folder, { mode: 0o700 });
      if (!isOwn(folder)) return undefined;
    }
    return cache;
  } catch {
    // The home is missing or read-only, and the command works without a cache.
    return undefined;
  }
}

/** The cache applies to the modules that load afterwards, and to no child process. */
export function useCompileCache(command: string): void {
  const { enableCompileCache } = module as { enableCompileCache?: (folder: string) => unknown };
  if (enableCompileCache === undefined || !cachedCommands.has(command)) return;
  // The user's own choice stands, and cached code would make V8's coverage less precise.
  const overrides = ["NODE_COMPILE_CACHE", "NODE_DISABLE_COMPILE_CACHE", "NODE_V8_COVERAGE"];
  if (overrides.some((name) => process.env[name] !== undefined)) return;
  const folder = makeCompileCacheDir(process.env);
  if (folder !== undefined) enableCompileCache(folder);
}
