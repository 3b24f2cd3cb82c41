/** Locates the files that the command keeps for its user, and can make or fetch again. */
import { homedir } from "node:os";
import { join } from "node:path";

/** Returns `quorate` in XDG_CACHE_HOME or ~/.cache. */
export function cacheDirOf(env: Readonly<Record<string, string | undefined>>): string {
  return join(env["XDG_CACHE_HOME"] || join(env["HOME"] || homedir(), ".cache"), "quorate");
}
