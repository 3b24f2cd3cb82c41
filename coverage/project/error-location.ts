/** Finds the place in a user's source files at which loading them failed. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename, isAbsolute, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { locateInvalid } from "./locate-invalid.ts";
import { otherRuntime } from "./other-runtimes.ts";
import { unblocked } from "../side-effects/block.ts";

/**
 * @param files the absolute paths of the user's files that were being loaded.
 * @returns `file:line` relative to `cwd`, or an empty string if the error names no place in them.
 */
export function locateError(error: unknown, files: readonly string[], cwd: string): string {
  const { loc, stack = "", message = "" } = (error ?? {}) as Partial<Error> & CompilerFields;
  const format = (file: string, line: number | string): string => `${relative(cwd, file)}:${line}`;
  if (loc?.file !== undefined && loc.line !== undefined && files.includes(loc.file)) return format(loc.file, loc.line);
  const inText = (text: string): string | undefined => {
    for (const [, name = "", line = ""] of text.matchAll(/(?:^|[([]|at (?:async )?)\s*([^()[\]\n]+?):(\d+)\b/gm)) {
      const written = name.replace(/^at (async )?/, "");
      const path = written.startsWith("file:") ? fileURLToPath(written) : written;
      const file = isAbsolute(path) ? path : join(cwd, path);
      if (files.includes(file)) return format(file, line);
    }
    return undefined;
  };
  const found =
    locateInvalid(message, files, cwd) ??
    inText(stripVTControlCharacters(`${message}\n${stack}`)) ??
    locateImport(message, files, format);
  if (found !== undefined || !(error instanceof SyntaxError)) return found ?? "";
  // Other runtimes may run the file in spite of `--check`.
  if (otherRuntime !== undefined) return "";
  // Node.js attaches no place to the syntax error of an imported module, but its syntax check prints one.
  for (const file of files.filter((path) => /\.[cm]?js$/.test(path))) {
    const place = inText(unblocked(() => spawnSync(process.execPath, ["--check", file], { encoding: "utf8" })).stderr);
    if (place !== undefined) return place;
  }
  return "";
}

/** No stand-in replaces a missing `xstate`. Its error names the importing file, but not its line. */
function locateImport(
  message: string,
  files: readonly string[],
  format: (file: string, line: number) => string,
): string | undefined {
  const name = /Cannot find (?:module|package) ['"]?([^'"\s]+)/.exec(message)?.[1];
  if (name === undefined) return undefined;
  const importer = files.find((file) => message.includes(file));
  if (importer === undefined) return undefined;
  const ending = basename(name);
  const line = readFileSync(importer, "utf8")
    .split("\n")
    .findIndex((text) => text.includes(`${ending}"`) || text.includes(`${ending}'`));
  return line === -1 ? undefined : format(importer, line + 1);
}

/** The compiler attaches this place to a syntax error. */
interface CompilerFields {
  readonly loc?: { readonly file?: string; readonly line?: number };
}
