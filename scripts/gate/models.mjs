/** Finds the models whose tests can only repeat the results that they had in a release. */
import { spawnSync } from "node:child_process";

/** These models import nothing of the product but its assertions, so no change of the product can fail them. */
export const independentModels = ["test/models/data", "test/models/commits", "test/models/clock"];
export const sharedByModels = "test/models/search";

/**
 * @param {string} checkout
 * @param {string} release A clone that lacks this commit has no unchanged model.
 * @returns {string[]} the folders of the independent models that have the same files as in `release`.
 */
export function unchangedModels(checkout, release) {
  /** @type {(...args: string[]) => boolean} */
  const listsNothing = (...args) => {
    const { status, stdout } = spawnSync("git", args, { cwd: checkout, encoding: "utf8" });
    return status === 0 && stdout === "";
  };
  return independentModels.filter(
    (model) =>
      listsNothing("diff", "--name-only", release, "--", model, sharedByModels) &&
      listsNothing("ls-files", "--others", "--exclude-standard", "--", model, sharedByModels),
  );
}
