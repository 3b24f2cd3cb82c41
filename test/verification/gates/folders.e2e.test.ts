/** The first table of docs/internals/ARCHITECTURE.md, "Folders", names the top-level folders that git tracks, and no others. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { git, root } from "../../../scripts/gate/commands.mjs";

const files = git("ls-files").split("\n");
const page = readFileSync(join(root, "docs/internals/ARCHITECTURE.md"), "utf8");

it("the table has each top-level folder", () => {
  const [, rows = ""] = /^\| Folder \|.*\n.*\n((?:\|.*\n)+)/m.exec(page) ?? [];
  const listed = [...rows.matchAll(/^\|(.*?)\|/gm)].flatMap(([, names = ""]) => names.match(/(?<=`)[\w-]+/g) ?? []);
  expect(new Set(listed)).toEqual(new Set(files.flatMap((file) => /^[^./]+(?=\/)/.exec(file) ?? [])));
});
