/** Lists the names in a user's project, which reports must show as they are even if a secret is a part of them. */
import { readFileSync } from "node:fs";
import { basename, dirname, relative, resolve, sep } from "node:path";
import { attempt, isPlain } from "../engine/recording-proxy.ts";
import { isMachine, type Model } from "../engine/model.ts";
import type { Names } from "../engine/secrets.ts";

const stringsAndComments = /(["'])(?:\\.|(?!\1)[^\\\n])*\1|`(?:\\[^]|[^\\`])*`|\/\/.*|\/\*[^]*?\*\//g;
const identifiers = /[\p{ID_Start}_$][\p{ID_Continue}$]*/gu;
/** The strings below these keys of a machine's configuration are values. */
const valueKeys = new Set(["context", "input", "output", "params", "meta"]);

/** Returns the forms in which a path appears in reports. */
export function namesOfPath(path: string): string[] {
  const absolute = resolve(path);
  const folders = dirname(absolute).split(sep);
  return [path, absolute, relative(".", path), basename(path), ...folders.map((folder) => folder + sep)];
}

/** The files' paths and identifiers are written, and so are the models' names that stand in them. */
export function namesInSource(files: readonly string[], models: readonly Model[]): Required<Names> {
  const texts = files.map((file) => attempt(() => readFileSync(file, "utf8")) ?? "");
  const declared = models.flatMap((model) => [model.name, ...(attempt(() => namesIn(model, false, new Set())) ?? [])]);
  const isWritten = (name: string): boolean => [...files, ...texts].some((text) => text.includes(name));
  const names = [...new Set(declared)];
  const written = [
    ...files.flatMap(namesOfPath),
    ...texts.flatMap((text) => text.replaceAll(stringsAndComments, " ").match(identifiers) ?? []),
    ...names.filter(isWritten),
  ];
  return {
    written: [...new Set(written)],
    computed: names.filter((name) => !isWritten(name)),
  };
}

/** Every key but a delay is a name. A string is one only in the structure of a chart, such as an id, a tag or an action's type. */
function namesIn(value: unknown, isStructure: boolean, seen: Set<unknown>, parentKey = ""): string[] {
  if (typeof value === "string") return isStructure ? [value] : [];
  if (typeof value !== "object" || value === null || seen.has(value)) return [];
  seen.add(value);
  if (isMachine(value)) return namesIn([value.config, value.implementations], true, seen);
  if (!Array.isArray(value) && !isPlain(value)) return [];
  const isValue = (key: string): boolean => valueKeys.has(key) && parentKey !== "states" && parentKey !== "on";
  const isDelay = (key: string): boolean => parentKey === "after" && Number.isFinite(Number(key));
  return Object.entries(value).flatMap(([key, part]) => [
    ...(isDelay(key) ? [] : [key]),
    ...namesIn(part, isStructure && !isValue(key), seen, key),
  ]);
}
