/** The commits that are released, the oldest first. */
import { execFileSync } from "node:child_process";

export const releases = ["5ade1a5", "b3d3653", "f145fb24", "996bc727", "19643699", "153b2fae", "580f914e"];

/**
 * Returns the full hash of a commit.
 * @param {string} name
 */
export function commitOf(name) {
  try {
    /** @type {import("node:child_process").ExecFileSyncOptionsWithStringEncoding} */
    const options = { cwd: import.meta.dirname, stdio: "pipe", encoding: "utf8" };
    return execFileSync("git", ["rev-parse", "--verify", "--quiet", `${name}^{commit}`], options).trim();
  } catch {
    throw new Error(`this clone has no commit ${name}; if it is shallow, run "git fetch --unshallow"`);
  }
}
