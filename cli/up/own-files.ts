/** Tells the files of `quorate up` from others in its directory, which can be a project's own, as with `--data .`. */
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { QuorateError } from "#common/errors";
import { readClusterFile } from "../input/up-file.ts";
import { upDirectory } from "../input/target.ts";
import { heldName } from "./up-lock.ts";

/** These are the names that `up` uses in each of its folders. */
const ownNames = { nodes: /^n\d+(\.deleted)?$/, logs: /^n\d+\.log$/ };
const clusterFiles = ["up.json", "cluster.json"];

/** Returns the existing paths that a cluster uses. `cluster.json` is the last, because it vouches for the others. */
function dataIn(directory: string): string[] {
  const inFolders = Object.entries(ownNames).flatMap(([folder, pattern]) => {
    const path = join(directory, folder);
    const names = existsSync(path) ? readdirSync(path) : [];
    return names.filter((name) => pattern.test(name)).map((name) => join(path, name));
  });
  return [...inFolders, ...clusterFiles.map((name) => join(directory, name)).filter((path) => existsSync(path))];
}

/** @throws QuorateError CONFIG if a path that a cluster would overwrite, or `--fresh` delete, is not from `up`. */
export function refuseForeignData(directory: string): void {
  if (basename(directory) === upDirectory || readClusterFile(directory) !== undefined) return;
  const [found] = dataIn(directory);
  if (found !== undefined)
    throw new QuorateError(
      "CONFIG",
      `${found} is not from "quorate up": remove it, or name another directory with --data`,
    );
}

export function removeData(directory: string): void {
  for (const path of dataIn(directory)) rmSync(path, { recursive: true, force: true });
}

/** A directory with other files is left alone, because git would then ignore the user's work. */
export function ignoreInGit(directory: string): void {
  const own = [...Object.keys(ownNames), ...clusterFiles, "up.lock", heldName, "shell-history"];
  const names = readdirSync(directory);
  if (names.includes(".gitignore")) return;
  if (basename(directory) === upDirectory || names.every((name) => own.includes(name)))
    writeFileSync(join(directory, ".gitignore"), "*\n", { mode: 0o600 });
}
