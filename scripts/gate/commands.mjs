/** Runs the programs of the gate in the root of the checkout. Each function throws unless its program exits with 0. */
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";

export const root = join(import.meta.dirname, "../..");

/** @type {(program: string, args: readonly string[], env?: NodeJS.ProcessEnv) => void} */
export const run = (program, args, env) => {
  const { status, signal, error } = spawnSync(program, args, {
    cwd: root,
    stdio: ["ignore", "inherit", "inherit"],
    env: { ...process.env, ...env },
  });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(`a command has ended with ${signal ?? `exit code ${status}`}; its output is above`);
};

/** @type {(args: readonly string[], env?: NodeJS.ProcessEnv) => void} */
export const node = (args, env) => run(process.execPath, args, env);

/** @type {(args: readonly string[]) => void} */
export const npm = (args) => {
  const script = process.env["npm_execpath"];
  if (script === undefined) throw new Error('start the gate with "npm run gate"');
  node([script, ...args]);
};

/** @type {(...args: string[]) => string} */
export const git = (...args) => execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();

/** @returns {string} the commit that the gate's result is about. */
export function describeCheckout() {
  const isEdited = git("status", "--porcelain", "--untracked-files=no") !== "";
  return `commit ${git("rev-parse", "--short=8", "HEAD")}${isEdited ? " with uncommitted changes" : ""}`;
}
