/** Every page is two steps from the README: one to the index, and one from there. */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, it } from "vitest";
import { projectFilesIn } from "#test/support/project-files";

const root = join(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");
const index = read("docs/README.md");

/** The decisions and the generated API reference each have an index of their own. */
const pages = [
  ...projectFilesIn(".").filter((file) => file !== "README.md"),
  ...projectFilesIn("docs").filter((file) => file !== "docs/README.md" && !/\/decisions\/\d|\/api\/[a-z]/.test(file)),
].filter((file) => file.endsWith(".md"));

function unlinkedIn(text: string): string[] {
  const linked = [...text.matchAll(/\]\(([^)#]+)\)/g)].map(([, path = ""]) => posix.join("docs", path));
  return pages.filter((page) => !linked.includes(page));
}

it("the README links the index", () => {
  expect(read("README.md")).toContain("](docs/README.md)");
});

it("the index links every page", () => {
  expect(unlinkedIn(index)).toEqual([]);
});

it("the index of the decisions links each of them", () => {
  const decisions = projectFilesIn("docs/internals/decisions")
    .map((file) => posix.basename(file))
    .filter((file) => file !== "README.md");
  const text = read("docs/internals/decisions/README.md");
  expect(decisions.filter((file) => !text.includes(`](${file})`))).toEqual([]);
});

it("an index that lacks a page fails", () => {
  expect(unlinkedIn(index.replaceAll("(guides/LOCKS.md)", ""))).toEqual(["docs/guides/LOCKS.md"]);
});
