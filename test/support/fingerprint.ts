import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/**
 * Name, inode, length, times of change and content of a directory and of everything in it. Empty files are not opened: closing
 * a lock file would release this process's lock.
 */
export function fingerprint(dir: string): string {
  const lines = ["", ...readdirSync(dir, { recursive: true, encoding: "utf8" })].map((name) => {
    const path = join(dir, name);
    const stats = statSync(path);
    const content =
      stats.isFile() && stats.size > 0 ? createHash("sha256").update(readFileSync(path)).digest("hex") : "";
    return [name, stats.ino, stats.size, stats.mtimeMs, stats.ctimeMs, content].join(" ");
  });
  return lines.toSorted().join("\n");
}
