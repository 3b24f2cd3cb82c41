/** Runs the steps of a long check, and remembers for each commit which of them have passed. */
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";

/** Returns the file of the commit's results. There is none while the working tree differs from the commit. */
function journalOf(root) {
  const git = (...args) => execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
  if (git("status", "--porcelain") !== "") return undefined;
  return resolve(root, git("rev-parse", "--git-path", `release-runs/${git("rev-parse", "HEAD")}`));
}

/**
 * @param steps each has a `name`, and a function `run` that returns whether it has passed.
 * @returns whether no step is left.
 */
export function runSteps(steps, { root, isFresh, isListOnly, print }) {
  const journal = journalOf(root);
  if (journal === undefined) print("The working tree has uncommitted changes, so this run cannot be resumed.");
  else {
    mkdirSync(dirname(journal), { recursive: true });
    if (isFresh) rmSync(journal, { force: true });
  }
  const results = new Set(journal && existsSync(journal) ? readFileSync(journal, "utf8").split("\n") : []);
  const left = () => steps.filter(({ name }) => !results.has(`passed ${name}`));
  const printLeft = () => {
    const names = left().map(({ name }) => (results.has(`failed ${name}`) ? `${name} (failed)` : name));
    if (names.length === 0) print(`All ${steps.length} steps have passed.`);
    else print(`${names.length} of ${steps.length} steps are left: ${names.join(", ")}`);
  };

  for (const { name, run } of isListOnly ? [] : left()) {
    printLeft();
    const result = `${run() ? "passed" : "failed"} ${name}`;
    if (journal !== undefined && journalOf(root) !== journal) {
      print(`The working tree has changed during "${name}", so that step does not count.`);
      break;
    }
    results.add(result);
    if (journal !== undefined) appendFileSync(journal, `${result}\n`);
  }
  for (const { name } of steps)
    if (results.has(`passed ${name}`) && results.has(`failed ${name}`))
      print(`"${name}" has both failed and passed on this commit. Find out why before you release.`);
  printLeft();
  return left().length === 0;
}
