/** Opens the source files around a machine for the search. */
import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import type { SourceFile } from "../infer/source-file.ts";

const endings = [".ts", ".tsx", ".d.ts", "", ".js", "/index.ts", "/index.tsx", "/index.d.ts", "/index.js"];
const maxBytes = 500_000;

function isSource(path: string): boolean {
  try {
    const stats = statSync(path);
    return /\.[cm]?[jt]sx?$/.test(path) && stats.isFile() && stats.size <= maxBytes;
  } catch {
    return false;
  }
}

/** Lists the places that an import can mean. Aliases and workspaces are guessed, because a miss only leaves a type unknown. */
function placesOf(specifier: string, from: string): string[] {
  if (specifier.startsWith(".")) return [join(from, specifier.replace(/\.js$/, ""))];
  const rest = specifier.replace(/^[@~#$]\/?|\.js$/g, "");
  const here = [join(from, rest), join(from, "src", rest), join(from, "node_modules", specifier, "src")];
  return dirname(from) === from ? [] : [...here, ...placesOf(specifier, dirname(from))];
}

export function openSource(path: string, opened = new Map<string, SourceFile>()): SourceFile {
  const open = (specifier: string): SourceFile | undefined => {
    const found = placesOf(specifier, dirname(path))
      .flatMap((place) => endings.map((ending) => place + ending))
      .find(isSource);
    const real = found === undefined ? undefined : realpathSync(found);
    return real === undefined || real.split(sep).includes("node_modules") ? undefined : openSource(real, opened);
  };
  const imports = new Map<string, SourceFile | undefined>();
  const file = opened.get(path) ?? {
    text: readFileSync(path, "utf8"),
    open: (specifier: string) =>
      (imports.has(specifier) ? imports : imports.set(specifier, open(specifier))).get(specifier),
  };
  opened.set(path, file);
  return file;
}
