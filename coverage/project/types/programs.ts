/** Keeps one program for all machines of a tsconfig.json. The compiler loads when the first type is asked for. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beat } from "../../engine/heartbeat.ts";
import { attempt } from "../../engine/recording-proxy.ts";
import { tsconfigsAround } from "../folders.ts";
import { loadTypeScript, manifestFor, openFiles, type Program, type TypeScript } from "./typescript.ts";

export const isTypeScript = (file: string): boolean => /\.[cm]?tsx?$/.test(file);

const compilers = new Map<string, TypeScript>();
/** The files that each tsconfig.json includes. */
const included = new Map<string, ReadonlySet<string>>();
const programs = new Map<string, Program>();
/** The text of each TypeScript file that has been loaded. */
const texts = new Map<string, string>();
let customConditions: readonly string[] | undefined;

/** Adds loaded files to the next program, so that a folder needs only one. An edited file outdates all programs. */
export function noteLoaded(files: Iterable<string>, conditions: readonly string[] | undefined): void {
  customConditions = conditions;
  for (const file of [...files].filter(isTypeScript)) {
    const text = attempt(() => readFileSync(file, "utf8")) ?? "";
    if ((texts.get(file) ?? text) !== text) for (const known of [compilers, included, programs, texts]) known.clear();
    texts.set(file, text);
  }
}

function remembered<T>(known: Map<string, T>, key: string, make: () => T): T {
  if (!known.has(key)) known.set(key, make());
  return known.get(key) as T;
}

/** @throws Error if there is no usable compiler */
export function programOf(file: string): Program {
  const manifest = manifestFor(file);
  if (manifest === undefined) throw new Error("the package is not installed");
  const ts = remembered(compilers, manifest, () => loadTypeScript(manifest));
  const filesOf = (config: string): ReadonlySet<string> =>
    remembered(included, config, () => new Set(attempt(() => ts.filesOf(config))?.map((one) => join(one))));
  const configOf = (path: string): string | undefined => {
    const configs = [...tsconfigsAround(dirname(path))].filter((one) => !one.endsWith("jsconfig.json"));
    const usualFirst = configs.toSorted(
      (a, b) => Number(b.endsWith("tsconfig.json")) - Number(a.endsWith("tsconfig.json")),
    );
    return configs.find((config) => filesOf(config).has(path)) ?? usualFirst[0];
  };
  const config = configOf(file);
  const key = `${manifest} ${config}`;
  const known = programs.get(key);
  if (known?.treeOf(file) !== undefined) return known;
  const globals = config === undefined ? [] : [...filesOf(config)].filter((one) => /\.d\.[cm]?ts$/.test(one));
  const others = [...texts.keys()].filter((one) => configOf(one) === config);
  beat();
  const program = openFiles(ts, config, [...new Set([file, ...others, ...globals])], { customConditions });
  beat();
  programs.set(key, program);
  return program;
}
