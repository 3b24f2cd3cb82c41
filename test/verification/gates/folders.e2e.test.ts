/** The tables of docs/internals/ARCHITECTURE.md, "Folders", name the folders that git tracks, and no others. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { git, root } from "../../../scripts/gate/commands.mjs";

const files = git("ls-files").split("\n");
const page = readFileSync(join(root, "docs/internals/ARCHITECTURE.md"), "utf8");
const tables = Array.from(page.matchAll(/^\| Folder \|.*\n.*\n((?:\|.*\n)+)/gm), ([, rows = ""]) =>
  Array.from(rows.matchAll(/^\|(.*?)\|(.*?)\|/gm), ([, names = "", content = ""]) => ({
    names: names.match(/(?<=`)[\w/-]+(?=`)/g) ?? [],
    content,
  })),
);

function foldersIn(parent: string): Set<string> {
  const below = files.filter((file) => file.startsWith(parent)).map((file) => file.slice(parent.length));
  return new Set(below.flatMap((file) => /^[^./]+(?=\/)/.exec(file) ?? []));
}

it.each([
  ["", 0],
  ["services/", 1],
  ["cli/", 2],
])("the table of ./%s has each folder, and each subfolder that it names exists", (parent, index) => {
  const rows = tables[index] ?? [];
  expect(new Set(rows.flatMap(({ names }) => names.map((name) => name.split("/")[0])))).toEqual(foldersIn(parent));
  const missing = rows.flatMap(({ names: [name], content }) =>
    (content.match(/(?<=`)[\w-]+\/(?=`)/g) ?? []).filter(
      (subfolder) => !files.some((file) => file.startsWith(`${parent}${name}/`) && file.includes(`/${subfolder}`)),
    ),
  );
  expect(missing).toEqual([]);
});

it.each([
  ["machines/", "machines"],
  ["services/features/", "features"],
])("the row of %s names each of its folders", (parent, name) => {
  const row = tables.flat().find(({ names }) => names[0] === name);
  const words = new Set(row?.content.match(/[\w-]+/g));
  expect([...foldersIn(parent)].filter((folder) => !words.has(folder))).toEqual([]);
});
