import { execFileSync } from "node:child_process";

/**
 * The released commits with their versions, the oldest first. The tests and the gate derive their lists from these rows.
 * @type {Map<string, string>}
 */
export const versions = new Map([
  ["5ade1a5", "first-release"],
  ["b3d3653", "0.1.0"],
  ["f145fb24", "0.2.0"],
  ["996bc727", "0.3.0"],
  ["19643699", "0.4.0"],
  ["153b2fae", "0.5.0"],
  ["580f914e", "0.6.0"],
  ["47e683c4", "0.7.0"],
  ["e4225970", "0.8.0"],
  ["6883836b", "0.9.0"],
  ["0ed51b31", "0.10.0"],
]);
export const releases = [...versions.keys()];

/** @type {(first: string) => string[]} */
export const releasesSince = (first) => releases.slice(releases.indexOf(first));

/** The only release whose nodes and clients run beside the current build. */
export const previousRelease = releases.at(-1);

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
