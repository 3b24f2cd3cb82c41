/**
 * `node test/releases/previous/run.mjs [FOLDERS OR FILES]` runs the previous release's own tests against the current
 * build. A test that was edited along with a change can hide a break, but these come from git.
 */
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { readArguments } from "../../../scripts/gate/arguments.mjs";
import { commitOf, releases } from "../commits.mjs";
import { differences } from "./differences.mjs";
import { complaintsAbout } from "./judge.mjs";
import { followMoves, movedModuleOf, publicTestsIn, withoutRepeats } from "./selection.mjs";

const root = join(import.meta.dirname, "../../..");
/** The tests run the examples of the manual, which are programs of that release too. */
const ofTheRelease = ["test", "vitest.config.ts", "docs", "README.md"];
const git = (...args) => execFileSync("git", args, { cwd: root, maxBuffer: Infinity });

function assemble(tree, release) {
  const files = git("ls-files", "-z", "--cached", "--others", "--exclude-standard").toString().split("\0");
  for (const name of new Set(["dist", ...files.filter(Boolean).map((file) => file.split("/")[0])]))
    if (!ofTheRelease.includes(name)) cpSync(join(root, name), join(tree, name), { recursive: true });
  // Some pages are inputs of the build, so a test that installs this tree would rebuild it under the other tests.
  writeFileSync(join(tree, "scripts/build/build.mjs"), "");
  symlinkSync(join(root, "node_modules"), join(tree, "node_modules"), "junction");
  execFileSync("tar", ["-xf", "-"], { cwd: tree, input: git("archive", commitOf(release), ...ofTheRelease) });
}

/** Returns the current path of each file that git knows to have moved since `release`, by its former path. */
function movesSince(release) {
  const lines = git("diff", "--name-status", "--find-renames=30%", "-l0", "--diff-filter=R", commitOf(release));
  return new Map(Array.from(lines.toString().matchAll(/^R\d+\t(.+)\t(.+)$/gm), ([, from, to]) => [from, to]));
}

function select(tree, moves, paths) {
  const all = publicTestsIn(tree).filter((file) => {
    const moved = movedModuleOf(tree, file);
    if (moved !== undefined) console.log(`left out, because ${moved} has moved: ${file}`);
    return moved === undefined;
  });
  if (paths.length === 0) {
    const chosen = withoutRepeats(all, tree, root, moves);
    console.log(`${chosen.length} of ${all.length} files run; the other stages have the rest in the same form`);
    return chosen;
  }
  return paths.flatMap((path) => {
    const found = all.filter((file) => file.startsWith(relative(root, resolve(path)).replaceAll("\\", "/")));
    if (found.length === 0) throw new Error(`the release has no test of public entries or commands in ${path}`);
    return found;
  });
}

const usage = "usage: node test/releases/previous/run.mjs [FOLDERS OR FILES] [--release COMMIT]";
const { values, positionals } = readArguments(usage, { release: { type: "string", default: releases.at(-1) } });
// vitest cuts the tree's length off its own path, and takes the modules below the rest, such as /dist, for its own.
const prefix = join(tmpdir(), "quorate-previous-").padEnd(join(root, "node_modules/vitest/dist").length, "-");
const tree = realpathSync(mkdtempSync(prefix));
try {
  assemble(tree, values.release);
  const moves = movesSince(values.release);
  followMoves(tree, moves);
  const reporters = ["--reporter=default", `--reporter=${join(import.meta.dirname, "reporter.mjs")}`];
  const args = [join(root, "node_modules/vitest/vitest.mjs"), "run", ...reporters, ...select(tree, moves, positionals)];
  spawnSync(process.execPath, args, { cwd: tree, stdio: "inherit" });
  if (!existsSync(join(tree, "results.json"))) throw new Error("vitest has ended without results");
  const results = JSON.parse(readFileSync(join(tree, "results.json"), "utf8"));
  const complaints = complaintsAbout(results, values.release === releases.at(-1) ? differences : []);
  if (complaints.length > 0)
    throw new Error(`mend these, or correct test/releases/previous/differences.mjs:\n${complaints.join("\n")}`);
  const passed = results.filter(({ state }) => state === "passed").length;
  console.log(`${passed} tests of ${String(values.release)} pass, and ${results.length - passed} differ as listed`);
} catch (error) {
  console.error(`the tests of the previous release have failed: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(tree, { recursive: true, force: true });
}
