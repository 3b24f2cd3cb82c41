/** Pages that list what the code has are held to it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { errorCatalogue } from "#common/errors";
import { defaultSettings, makeSettings, settingRelations } from "#protocol/settings";

const root = join(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");

/** Rows of the page's tables whose first cell is code: the cells, the first without its marks. */
function rows(page: string): string[][] {
  return [...page.matchAll(/^\| `([^`]+)` \|(.*)\|$/gm)].map(([, first = "", rest = ""]) => [
    first,
    ...rest.split(" | ").map((cell) => cell.trim()),
  ]);
}

describe("docs/reference/ERRORS.md", () => {
  it("lists the catalogue, with its words", () => {
    const listed = rows(read("docs/reference/ERRORS.md")).map(([code = "", meaning = ""]) => [code, meaning]);
    expect(listed).toHaveLength(Object.keys(errorCatalogue).length);
    expect(Object.fromEntries(listed)).toEqual(errorCatalogue);
  });
});

describe("docs/reference/SETTINGS.md", () => {
  it("lists the settings with their defaults", () => {
    const listed = rows(read("docs/reference/SETTINGS.md")).map(([name = "", value = ""]) => [name, value]);
    expect(listed).toHaveLength(Object.keys(defaultSettings).length);
    const defaults = Object.entries(defaultSettings).map(([name, value]) => [name, String(value)]);
    expect(Object.fromEntries(listed)).toEqual(Object.fromEntries(defaults));
  });

  it("lists the relations", () => {
    const listed = [...read("docs/reference/SETTINGS.md").matchAll(/^- `(.+)`$/gm)].map(([, text]) => text);
    expect(listed).toEqual(settingRelations.map(({ text }) => text));
  });
});

it("CONTRIBUTING.md gives a reason for each dependency of the package, and names no other", () => {
  const manifest = JSON.parse(read("package.json")) as Record<string, object>;
  const expected = Object.keys({ ...manifest["dependencies"], ...manifest["peerDependencies"] });
  const sections = read("CONTRIBUTING.md").split(/^## /m);
  const section = sections.find((text) => text.startsWith("Dependencies\n")) ?? "";
  const listed = [...section.matchAll(/^\| (`[^|]+) \|/gm)].flatMap(([, cell = ""]) =>
    cell.split(", ").map((name) => name.replaceAll("`", "")),
  );
  expect(listed.toSorted()).toEqual(expected.toSorted());
});

it.each(["docs/reference/SETTINGS.md", "docs/reference/CLI.md"])(
  "a node accepts the settings in the examples of %s",
  (page) => {
    const setting = /(?:settings: \{ |"set": \{ "|--set )([a-z]\w+)(?:"?: |=)(\d+)/g;
    // The settings of one line are one example, because they may depend on each other.
    const examples = read(page)
      .split("\n")
      .map((line) => Array.from(line.matchAll(setting), ([, name = "", value]) => [name, Number(value)] as const))
      .filter((settings) => settings.length > 0);
    expect(examples.length).toBeGreaterThan(0);
    for (const settings of examples) expect(() => makeSettings(Object.fromEntries(settings))).not.toThrow();
  },
);

it("docs/reference/API.md links the reference of every entry of the package", () => {
  const { exports } = JSON.parse(read("package.json")) as { exports: object };
  const entries = Object.keys(exports).filter((path) => path !== "./package.json");
  const page = read("docs/reference/API.md");
  expect(entries.filter((path) => !page.includes(`[\`quorate${path.slice(1)}\`](api/`))).toEqual([]);
});

it.each(["README.md", "docs/reference/PLATFORMS.md", "docs/operations/OPERATIONS.md"])(
  "%s installs the tarball of this version",
  (page) => {
    const { version } = JSON.parse(read("package.json")) as { version: string };
    expect(new Set(read(page).match(/quorate-[\d.]+tgz/g))).toEqual(new Set([`quorate-${version}.tgz`]));
  },
);
