/** Names the environment variables that a machine's files read and that are not set, as in a fresh clone. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { nameOf, nodesIn, parseFile } from "../engine/syntax.ts";
import { projectOf } from "./folders.ts";
import { environmentOf } from "./loader/import-meta.ts";

const access = /(import\.meta|process)\.env(?:\??\.|\[["'])(\w+)/g;
const alias = /\b(\w+)\s*=\s*(import\.meta|process)\.env(?![\w.?[])/g;
const destructuring = /\{([^{}]*)\}\s*=\s*(import\.meta|process)\.env\b/g;
/** A helper such as `setting("MAX_TRIES")` looks a variable up by its argument. */
const lookup = /(import\.meta|process)\.env\[\w/;
const namedArgument = /(?<![.\w])(\w+)\(["']([A-Z][A-Z\d_]+)["']/g;

/** Lists the names of such helpers in a file, each with the owner of its `env`. */
function helpersIn(text: string): [name: string, owner: string][] {
  return nodesIn(lookup.test(text) ? parseFile(text) : null).flatMap((node): [string, string][] => {
    if (node.type !== "FunctionDeclaration" && node.type !== "VariableDeclarator") return [];
    const [, owner] = lookup.exec(text.slice(node.start, node.end)) ?? [];
    return owner === undefined ? [] : [[nameOf(node.id) ?? "", owner]];
  });
}

/** Returns a sentence, or none if every variable is set. `path` is the machine's file, and `files` are all that it loads. */
export function unsetVariables(
  path: string,
  files: readonly string[],
  counts: (name: string) => boolean = () => true,
): string[] {
  const root = projectOf(dirname(path)) ?? dirname(path);
  const ofVite = environmentOf(root, "test");
  const names = new Set<string>();
  const note = (owner = "", name = ""): void => {
    const isSet = name in (owner === "process" ? process.env : ofVite);
    if (!isSet && name !== "" && name !== "NODE_ENV" && counts(name)) names.add(`${owner}.env.${name}`);
  };
  const texts = files
    .filter((one) => /\.[cm]?[jt]sx?$/.test(one) && existsSync(one))
    .map((file) => readFileSync(file, "utf8"));
  const helpers = new Map(texts.flatMap(helpersIn));
  for (const text of texts) {
    for (const [, helper = "", name] of text.matchAll(namedArgument))
      if (helpers.has(helper)) note(helpers.get(helper), name);
    for (const [, owner, name] of text.matchAll(access)) note(owner, name);
    for (const [, variable, owner] of text.matchAll(alias))
      for (const [, name] of text.matchAll(new RegExp(String.raw`(?<![\w.])${variable}\.([A-Z]\w*)`, "g")))
        note(owner, name);
    for (const [, list = "", owner] of text.matchAll(destructuring))
      for (const part of list.split(",")) note(owner, /^\s*(\w+)/.exec(part)?.[1]);
  }
  if (names.size === 0) return [];
  const example = [".env.example", ".env.sample", ".env.template"].find((name) => existsSync(join(root, name)));
  const advice = example === undefined ? "" : ` (${example} is not read)`;
  return [`the machine's files read variables that are not set: ${[...names].join(", ")}${advice}`];
}
