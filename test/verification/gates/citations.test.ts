/** Every page, rule, fault and decision that a source file or a test cites exists. */
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, it } from "vitest";
import { projectFilesIn } from "#test/support/project-files";
import { sourceFolders } from "../../../scripts/manifest.mjs";

const root = join(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");

const folders = [...sourceFolders, "test"];
const sources = folders
  .flatMap(projectFilesIn)
  .filter((file) => /\.(?:tsx?|mjs)$/.test(file) && !/^test\/(?:fixtures|verification\/gates\/citations)/.test(file));
const pages = new Map(
  [...projectFilesIn("."), ...projectFilesIn("docs")]
    .filter((file) => file.endsWith(".md"))
    .map((file) => [basename(file, ".md"), read(file)]),
);

const hasNumber = (page: string, number: string): boolean => new RegExp(`\\b${number}\\b`).test(pages.get(page) ?? "");

/** Each form of a citation, with the check of its target. */
const forms: readonly (readonly [RegExp, (first: string, second: string) => boolean])[] = [
  // A name with a hyphen, such as THIRD-PARTY-LICENSES.md, is a file that the build writes.
  [/(?<!-)\b([A-Z][A-Z_]+)\.md\b/g, (page) => pages.has(page)],
  [/\b([A-Z]{5,}) "[A-Z][a-z][^"]*"/g, (page) => pages.has(page)],
  [
    /\b([A-Z]{5,})(?:\.md,?)? ([A-Z]\d+(?:(?:, | and |-)[A-Z]\d+)*)\b/g,
    (page, numbers) => numbers.split(/, | and |-/).every((number) => hasNumber(page, number)),
  ],
  [/\b[Dd]ecisions?[ /](\d{4})\b/g, (number) => [...pages.keys()].some((name) => name.startsWith(`${number}-`))],
];

/** Returns the citations without a target. The lines of a comment are joined first, because a citation may wrap. */
function brokenIn(source: string): string[] {
  const text = source.replaceAll(/\n *(?:\*|\/\/) /g, " ");
  return forms.flatMap(([form, exists]) =>
    [...text.matchAll(form)].filter(([, first = "", second = ""]) => !exists(first, second)).map(([cited]) => cited),
  );
}

it("every citation has its target", () => {
  expect(sources.length).toBeGreaterThan(500);
  expect(sources.flatMap((file) => brokenIn(read(file)).map((cited) => `${file}: ${cited}`))).toEqual([]);
});

it.each(["NOWHERE.md", "NOWHERE P4", 'NOWHERE "Rules"', "PROTOCOL R1, R99", "PROTOCOL\n * P99", "decision 0009"])(
  "notices %j",
  (citation) => {
    expect(brokenIn(citation)).toHaveLength(1);
  },
);
