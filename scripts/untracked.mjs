/** Keeps a visitor's scratch files out of `npm ci`, `npm start` and `npm test`, which take only what git tracks. */
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

const root = join(import.meta.dirname, "..");

/**
 * Lists the untracked files and folders, ignored or not, from the root. Outside of a clone there are none.
 * @returns {string[]}
 */
export function untrackedPaths() {
  const args = ["--git-dir=.git", "ls-files", "-z", "--others", "--directory"];
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: Infinity });
  const paths = status === 0 ? stdout.split(/\/?\0/).slice(0, -1) : [];
  // A new repository around a copy of the sources does not tell which files are the project's.
  return paths.includes("package.json") ? [] : paths;
}

/**
 * Returns a glob that matches this path, whatever characters it has.
 * @type {(path: string) => string}
 */
export const globOf = (path) => path.replaceAll(/[\\*?[\]{}()!+@| ]/g, "\\$&");

/**
 * Runs `work` with a configuration of TypeScript that is like `config`, but compiles `paths` only if they are imported.
 * @template T
 * @param {string} config
 * @param {readonly string[]} paths
 * @param {(config: string) => Promise<T>} work
 * @returns {Promise<T>}
 */
export async function withConfigExcluding(config, paths, work) {
  const folder = join(root, dirname(config));
  /** @type {{ include: string[], exclude: string[] }} */
  const { include, exclude } = JSON.parse(readFileSync(join(root, config), "utf8"));
  const included = paths
    .map((path) => join(root, path))
    .filter((path) => include.some((name) => path.startsWith(join(folder, name, "/"))));
  if (included.length === 0) return work(config);
  const derived = join(dirname(config), `tsconfig.${process.pid}.json`);
  const settings = { extends: `./${basename(config)}`, exclude: [...exclude, ...included] };
  writeFileSync(join(root, derived), JSON.stringify(settings));
  try {
    return await work(derived);
  } finally {
    rmSync(join(root, derived));
  }
}
