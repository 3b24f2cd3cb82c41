/** Expands the files, folders and globs of `quorate check`. Node.js 20 has no glob of its own. */
import { existsSync, readFileSync } from "node:fs";
import { relative, sep } from "node:path";
import { UsageError } from "#common/coded-error";
import { namesAlong, nodesIn, parseFile } from "../infer/syntax.ts";
import { isFolder, machineFiles, sourceFile } from "./targets.ts";

const normalized = (path: string): string => relative(".", path).replaceAll(sep, "/");
const wildcards: Readonly<Record<string, string>> = { "**/": "(?:.*/)?", "**": ".*", "*": "[^/]*", "?": "[^/]" };

function sourceOf(glob: string): string {
  return glob.replaceAll(/\*\*\/?|\{([^{}]*)\}|[*?\\^$.+()[\]{}|]/g, (token, choices?: string) =>
    choices === undefined ? (wildcards[token] ?? `\\${token}`) : `(?:${choices.split(",").map(sourceOf).join("|")})`,
  );
}

/** Whether a glob matches a file, or a folder above it. */
function matches(glob: string, file: string): boolean {
  return new RegExp(`^${sourceOf(normalized(glob))}(?:/|$)`).test(normalized(file));
}

/** Counts the calls of a function in a file, without mere mentions. In a file with a syntax error, a mention counts. */
export function countCalls(file: string, name: string): number {
  const text = readFileSync(file, "utf8");
  if (!text.includes(name)) return 0;
  const tree = parseFile(text);
  if (tree === null) return 1;
  return nodesIn(tree).filter((node) => node.type === "CallExpression" && namesAlong(node.callee).at(-1) === name)
    .length;
}

export const declaresMachine = (file: string): boolean =>
  countCalls(file, "createMachine") + countCalls(file, "defineModel") > 0;

/** A shell expands a glob to all files of a folder, and its tests, components and assets must not be run. */
export function mayExportMachine(file: string): boolean {
  if (!sourceFile.test(file)) return false;
  const text = readFileSync(file, "utf8");
  return (
    declaresMachine(file) ||
    (!file.endsWith("x") && /machine|xstate|\.provide\(/i.test(text) && /\bexports?\b/.test(text))
  );
}

function filesOf(name: string): string[] {
  if (isFolder(name)) return machineFiles(name).filter(declaresMachine);
  const wildcard = name.search(/[*?{]/);
  if (wildcard === -1 || existsSync(name)) return [name];
  const folder = name.slice(0, wildcard).replace(/[^/\\]*$/, "") || ".";
  return isFolder(folder) ? filesOf(folder).filter((file) => matches(name, file)) : [];
}

/**
 * Lists the files that some names select. A name that begins with `!` excludes files.
 * @throws UsageError if a glob, or all names together, select no file.
 */
export function expandNames(names: readonly string[]): string[] {
  const excluded = names.filter((name) => name.startsWith("!"));
  const files = names
    .filter((name) => !excluded.includes(name))
    .flatMap((name) => {
      const found = filesOf(name);
      if (found.length === 0 && !isFolder(name))
        throw new UsageError(`no file with an XState 5 machine matches ${name}`);
      return found;
    })
    .filter((file) => !excluded.some((name) => matches(name.slice(1), file)));
  if (files.length === 0) throw new UsageError(`there is no XState 5 machine in ${names.join(", ")}`);
  return [...new Map(files.map((file) => [normalized(file), file])).values()];
}
