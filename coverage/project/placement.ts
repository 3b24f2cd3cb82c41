/** Chooses the folder and the name of a test file, so that the project's runner finds it. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import type { Runner } from "../suite/imports.ts";
import { foldersAbove, projectOf } from "./folders.ts";
import type { GenerateOptions } from "./job.ts";
import { hasOwnModel, safeFileName } from "./load.ts";
import { reserve, undoIfStopped } from "./provisional-files.ts";
import type { Target } from "./targets.ts";
import { listTests } from "./written.ts";
import { readSuite, type Suite } from "../suite/suite.ts";

const testEnding = /(?:\.(?:unit|node|dom|server|client))?[._-](?:test|spec)\.[cm]?[jt]sx?$/;
const maxFolders = 12;

const toAscii = (name: string): string => name.replaceAll(/[^\w.-]+/g, "-");
const currentName = ({ title, model }: Target): string => safeFileName(title ?? model.name);
/** An existing file can have this name, which it keeps when it is written again. */
const earlierName = ({ model }: Target): string => toAscii(model.name);

/** A file is named after its machine. Machines that share a name also get their source path, and then a number. */
function stemOf(target: Target, all: readonly Target[], nameOf: (one: Target) => string): string {
  const name = nameOf(target);
  const twins = all.filter((one) => nameOf(one).toLowerCase() === name.toLowerCase());
  if (twins.length === 1) return `${name}.coverage`;
  const source = (one: Target): string => toAscii(relative(".", one.path).replaceAll(/^[./\\]+|\.\w+$/g, ""));
  const count = twins.filter((one) => source(one) === source(target)).indexOf(target);
  return `${source(target)}-${name}${count === 0 ? "" : count + 1}.coverage`;
}

/** In a package of CommonJS modules, only the extension .mjs makes a file an ES module. Node.js 20 runs no TypeScript. */
export function extensionOf(source: string, runner: Runner): string {
  if (/tsx?$/.test(source)) return runner === "node:test" ? "mjs" : "ts";
  return source.endsWith(".mjs") ? "mjs" : "js";
}

/** Returns the specifier with which a test file imports its machine. */
export function importPath(source: string, testPath: string, isUrl: boolean): string {
  const from = relative(dirname(resolve(testPath)), source).replaceAll("\\", "/");
  const escaped = isUrl ? from.replaceAll(/[%?#\p{Cc}]/gu, encodeURIComponent) : from;
  return escaped.startsWith("../") ? escaped : `./${escaped}`;
}

/** Like `importPath`, for a TypeScript file. Only some projects may name a `.ts` file, and some must name a `.js` one. */
export function typedImportPath(source: string, testPath: string): string {
  const path = importPath(source, testPath, false);
  const needsExtension = foldersAbove(dirname(source))
    .flatMap((folder) => ["", ".app", ".base"].map((part) => join(folder, `tsconfig${part}.json`)))
    .some(
      (file) =>
        existsSync(file) &&
        /"module(Resolution)?"\s*:\s*"node(1[68]|2\d|next)"|@tsconfig\/node/i.test(readFileSync(file, "utf8")),
    );
  // An import without `.ts` would find a compiled copy first.
  if (["js", "mjs"].some((end) => existsSync(source.replace(/\w+$/, end)))) return path;
  return path.replace(/\.([cm])ts$/, ".$1js").replace(/\.tsx?$/, needsExtension ? ".js" : "");
}

/** Whether a test file imports this source file. */
export function importsFile(suite: Suite, source: string, testPath: string): boolean {
  const url = importPath(source, testPath, true);
  const path = importPath(source, testPath, false);
  return suite.imports([url, path, path.replace(/\.tsx?$/, ""), path.replace(/tsx?$/, "js")]);
}

export const suiteAt = (path: string): Suite => readSuite(readFileSync(path, "utf8"));

function testsBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return /^(\..*|node_modules|dist|build)$/.test(entry.name) ? [] : testsBelow(path);
    return testEnding.test(entry.name) ? [path] : [];
  });
}

function rootOf({ path }: Target): string {
  return projectOf(dirname(path)) ?? dirname(path);
}

/** Whether a generated file tests the target's export under an id that no machine of its source file has any more. */
function hasFormerName(path: string, target: Target, all: readonly Target[]): boolean {
  if (!testEnding.test(path) || !path.replace(testEnding, "").endsWith(".coverage")) return false;
  const suite = suiteAt(path);
  if (!suite.isGenerated) return false;
  const name = suite.machineName(target.from);
  const neighbours = all.filter((one) => one.path === target.path);
  if (name === undefined || neighbours.some(({ model }) => model.name === name)) return false;
  // One export can hold several machines, and then nothing says which of them was renamed.
  return neighbours.every((one) => one === target || suite.machineName(one.from) === undefined);
}

/** Returns the path of a machine's existing test file, or else the first choice for a new one. */
export function testPathOf(target: Target, all: readonly Target[], out: string | true, runner: Runner): string {
  const stem = stemOf(target, all, currentName);
  const folder = out === true ? relative(".", dirname(target.path)) : out;
  const usual = join(folder, `${stem}.test.${extensionOf(target.path, runner)}`);
  if (existsSync(usual) || (out !== true && !existsSync(out))) return usual;
  const others = out === true ? testsBelow(rootOf(target)) : readdirSync(out).map((name) => join(out, name));
  const earlierStem = stemOf(target, all, earlierName);
  // A model takes over the tests of its machine, which do not import the model's file.
  const earlier = join(folder, `${earlierStem}.test.${extensionOf(target.path, runner)}`);
  if (hasOwnModel(target) && existsSync(earlier)) return earlier;
  // Node.js 20 cannot run the TypeScript that was written for another runner.
  const canRun = (path: string): boolean =>
    runner !== "node:test" || !/tsx?$/.test(path) || suiteAt(path).isForNodeTest;
  const isAbout = (path: string): boolean => importsFile(suiteAt(path), target.path, path) && canRun(path);
  const own =
    others.find((path) => [stem, earlierStem].includes(basename(path).replace(testEnding, "")) && isAbout(path)) ??
    others.find((path) => hasFormerName(path, target, all) && isAbout(path));
  return own === undefined ? usual : out === true ? relative(".", own) : own;
}

/**
 * Lists the paths at which the runner would find the test file, the best first. Only the runner knows what its
 * configuration matches, so it is asked while an empty file lies at each candidate.
 * @param path the first choice, which the runner has not found
 */
export async function pathsThatRun(
  target: Target,
  path: string,
  { runner, out, timeout }: GenerateOptions,
): Promise<string[]> {
  const root = rootOf(target);
  const tests = testsBelow(root).sort();
  const stem = basename(path).replace(testEnding, "");
  const usual = [extensionOf(target.path, runner), "ts", "js"].flatMap((end) => [`.test.${end}`, `.spec.${end}`]);
  const endings = new Set([...usual, ...tests.map((test) => testEnding.exec(test)?.[0] ?? "")]);
  const used = [...new Set(tests.map((test) => dirname(test)))].sort((a, b) => a.length - b.length);
  const folders = new Set([
    ...(typeof out === "string" ? [resolve(out)] : []),
    dirname(target.path),
    join(dirname(target.path), "__tests__"),
    ...used.slice(0, maxFolders),
    ...["test", "tests", "__tests__", "test/unit", "tests/unit", "src"].map((name) => join(root, name)),
  ]);
  const candidates = [...folders]
    .flatMap((folder) => [...endings].map((ending) => join(folder, stem + ending)))
    .filter((one) => !existsSync(one));
  const removals: (() => void)[] = [];
  const removeAll = (): void => {
    for (const remove of removals.splice(0).toReversed()) remove();
  };
  return undoIfStopped(removeAll, async () => {
    try {
      for (const one of candidates) removals.push(reserve(one, true));
      const found = await listTests(runner, resolve(path), dirname(target.path), timeout);
      return candidates.filter((one) => found.has(realpathSync.native(one)));
    } finally {
      removeAll();
    }
  });
}

/** Lists the empty files with the name of this test, which `pathsThatRun` leaves behind if its process is killed. */
export function leftoversOf(target: Target, path: string): string[] {
  const stem = basename(path).replace(testEnding, "");
  return testsBelow(rootOf(target))
    .filter((one) => basename(one).replace(testEnding, "") === stem)
    .filter((one) => statSync(one, { throwIfNoEntry: false })?.size === 0)
    .map((one) => relative(".", one));
}
