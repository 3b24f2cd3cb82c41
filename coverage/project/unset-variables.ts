/** Names the environment variables that a machine's files read and that are not set, as in a fresh clone. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { projectOf } from "./folders.ts";
import { environmentOf } from "./loader/import-meta.ts";

const access = /(import\.meta|process)\.env(?:\??\.|\[["'])(\w+)/g;
const alias = /\b(\w+)\s*=\s*(import\.meta|process)\.env(?![\w.?[])/g;
const destructuring = /\{([^{}]*)\}\s*=\s*(import\.meta|process)\.env\b/g;

/** Returns a sentence, or none if every variable is set. `path` is the machine's file, and `files` are all that it loads. */
export function unsetVariables(path: string, files: readonly string[]): string[] {
  const root = projectOf(dirname(path)) ?? dirname(path);
  const ofVite = environmentOf(root, "test");
  const names = new Set<string>();
  const note = (owner = "", name = ""): void => {
    const isSet = name in (owner === "process" ? process.env : ofVite);
    if (!isSet && name !== "" && name !== "NODE_ENV") names.add(`${owner}.env.${name}`);
  };
  for (const file of files.filter((one) => /\.[cm]?[jt]sx?$/.test(one) && existsSync(one))) {
    const text = readFileSync(file, "utf8");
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
