/** The two paths that are needed to replace a file in one step: where the file really lies, and where its draft goes. */
import { randomBytes } from "node:crypto";
import { lstatSync, readlinkSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, sep } from "node:path";

/**
 * Returns the real path of the file that a write to `path` would change or create. A rename onto a symbolic link would
 * replace the link, so links are followed, also to a file that does not exist yet.
 * @throws the system's error, such as ENOENT for a missing directory, or ELOOP.
 */
export function fileBehind(path: string): string {
  try {
    return realpathSync.native(path);
  } catch (error) {
    const namesDirectory = path.endsWith("/") || path.endsWith(sep);
    if ((error as NodeJS.ErrnoException).code !== "ENOENT" || namesDirectory) throw error;
  }
  const directory = realpathSync.native(dirname(path));
  const file = join(directory, basename(path));
  if (lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return file;
  const target = readlinkSync(file);
  // `join` would cancel a `..` against the name before it, which may be a link too.
  return fileBehind(isAbsolute(target) ? target : `${directory}${sep}${target}`);
}

/** Returns an unused path beside `path`. A pid would not do: containers that share a volume have the same pids. */
export function draftOf(path: string): string {
  return `${path}.${randomBytes(6).toString("hex")}.unfinished`;
}
