/** Lists the files of the repository for the gates. Under `npm test`, those that git does not track are left out. */
import { readdirSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { inject } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    untracked: string[];
  }
}

const root = join(import.meta.dirname, "../..");

/** Returns the paths of all that is below a folder, from the root. For the root itself, it lists only the top level. */
export function projectFilesIn(folder: string): string[] {
  const untracked = inject("untracked");
  return readdirSync(join(root, folder), { recursive: folder !== ".", encoding: "utf8" })
    .map((name) => posix.join(folder, name.replaceAll(sep, "/")))
    .filter((file) => !untracked.some((path) => `${file}/`.startsWith(`${path}/`)));
}
