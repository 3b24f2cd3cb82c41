/** Tells regular files from pipes, sockets and devices. */
import { fstatSync, statSync } from "node:fs";

/**
 * Whether a descriptor or a path is a regular file, or undefined if the path does not exist.
 *
 * `bigint` keeps the result out of a buffer that `fs.realpathSync` reads. If that finds a pipe there, it stops resolving
 * symbolic links, and Node.js then loads the next linked package under a wrong path.
 */
export function isRegularFile(file: number | string): boolean | undefined {
  if (typeof file === "number") return fstatSync(file, { bigint: true }).isFile();
  return statSync(file, { bigint: true, throwIfNoEntry: false })?.isFile();
}
