/** Makes the `import.meta` of a module, with the additions of Vite. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, posix, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { parseEnv } from "node:util";
import { allVariables, watchedVariables } from "../../engine/environment.ts";
import { noteVariables } from "../../engine/secrets.ts";

interface GlobOptions {
  readonly eager?: boolean;
  readonly import?: string;
  readonly query?: string | Readonly<Record<string, string | number | boolean>>;
  /** The older form of `{ query: "?raw", import: "default" }`, and of the same with `?url`. */
  readonly as?: string;
}

function queryOf({ as = "", query = as }: GlobOptions): string {
  const text =
    typeof query === "string" ? query.replace(/^\?/, "") : String(new URLSearchParams(query as Record<string, string>));
  return text && `?${text}`;
}

/** As in Vite, only the variables of the .env files whose names mark them as public are there. */
export function environmentOf(root: string, mode: string): object {
  const declared = [".env", ".env.local", `.env.${mode}`, `.env.${mode}.local`]
    .map((name) => join(root, name))
    .filter((path) => existsSync(path))
    .flatMap((path) => Object.entries(parseEnv(readFileSync(path, "utf8"))));
  const variables = [...declared, ...allVariables()].filter(([name]) => name.startsWith("VITE_"));
  noteVariables(variables);
  return Object.assign(watchedVariables(variables), { MODE: mode, DEV: true, PROD: false, SSR: true, BASE_URL: "/" });
}

export function importMeta(path: string, root: string, env: object, require: (name: string) => unknown): object {
  const url = pathToFileURL(path).href;
  const glob = (given: string | readonly string[], options: GlobOptions = {}): object => {
    const { eager, as, import: member = as === "raw" || as === "url" ? "default" : undefined } = options;
    const patterns = [given].flat();
    const unwanted = patterns.filter((one) => one.startsWith("!")).map((one) => one.slice(1));
    const fileOf = (name: string): string => join(name.startsWith("/") ? root : dirname(path), name);
    const load = (name: string): unknown => {
      const found = require(fileOf(name) + queryOf(options)) as Record<string, unknown>;
      return member === undefined ? found : found[member];
    };
    const names = patterns
      .flatMap((pattern) => filesMatching(pattern, fileOf))
      .filter((name) => fileOf(name) !== path && !unwanted.some((pattern) => matches(name, pattern)));
    return Object.fromEntries(names.map((name) => [name, eager === true ? load(name) : async () => load(name)]));
  };
  const resolve = (name: string): string =>
    name.startsWith(".") ? new URL(name, url).href : pathToFileURL(createRequire(path).resolve(name)).href;
  return { url, filename: path, dirname: dirname(path), env, glob, resolve };
}

function matches(name: string, pattern: string): boolean {
  const [plainName = "", plainPattern = ""] = [name, pattern].map((one) => one.replace(/^(\.{0,2}\/)+/, ""));
  return posix.matchesGlob(plainName, plainPattern);
}

function filesMatching(pattern: string, fileOf: (name: string) => string): string[] {
  const start = /^[^*?[{(!]*\//.exec(pattern)?.[0];
  if (start === undefined || !existsSync(fileOf(start))) return [];
  return readdirSync(fileOf(start), { recursive: pattern.includes("/", start.length), encoding: "utf8" })
    .map((name) => start + name.replaceAll(sep, "/"))
    .filter((name) => !name.includes("node_modules") && matches(name, pattern))
    .sort();
}
