/** Walks up the folders of a project. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

/** Lists an absolute folder and those above it, up to the outermost one with a package.json or the repository's root. */
export function foldersAbove(folder: string): string[] {
  const all = [folder];
  for (let at = folder; dirname(at) !== at && !existsSync(join(at, ".git")); at = dirname(at)) all.push(dirname(at));
  const last = all.findLastIndex((at) => ["package.json", "tsconfig.json"].some((name) => existsSync(join(at, name))));
  return all.slice(0, Math.max(last, 0) + 1);
}

/** Returns the nearest folder with a package.json. */
export function projectOf(folder: string): string | null {
  return foldersAbove(folder).find((at) => existsSync(join(at, "package.json"))) ?? null;
}

/** Lists the configurations that may declare `paths`: those above a folder, and those that they reference. */
export function tsconfigsAround(folder: string): Set<string> {
  const near = foldersAbove(folder).flatMap((at) =>
    readdirSync(at)
      .filter((name) => /^[jt]sconfig.*\.json$/.test(name))
      .sort()
      .map((name) => join(at, name)),
  );
  const referenced = near.flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(/"path"\s*:\s*"([^"]+\.json)"/g)].map(([, path = ""]) =>
      resolve(dirname(file), path),
    ),
  );
  return new Set([...near, ...referenced].filter((file) => existsSync(file)));
}
