/** The links and source paths in the Markdown pages, and the pages that source files cite, exist. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");
const git = (...args: string[]): string[] =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim().split("\n");

const files = git("ls-files", "--cached", "--others", "--exclude-standard").filter((file) =>
  existsSync(join(root, file)),
);
const pages = files.filter((file) => file.endsWith(".md"));
const folders = new Set(files.filter((file) => file.includes("/")).map((file) => file.split("/")[0]));

/** Code blocks are examples, whose paths and comments belong to the reader's project. */
const proseOf = (page: string): string => read(page).replaceAll(/^```[\s\S]*?^```$/gm, "");

/** Returns the anchors that GitHub gives to a page: those of its headings, numbered if they repeat, and explicit ones. */
function anchorsOf(page: string): Set<string> {
  const prose = proseOf(page);
  const anchors = new Set<string>();
  for (const [, heading = ""] of prose.matchAll(/^#+ (.+)$/gm)) {
    const slug = heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-");
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat += 1) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  for (const [, id = ""] of prose.matchAll(/<a id="([^"]+)">/g)) anchors.add(id);
  return anchors;
}

/** Returns the relative links and pictures in these files that lead to none of them, or to no heading. */
function deadLinksIn(among: readonly string[]): string[] {
  const anchors = new Map(among.filter((file) => file.endsWith(".md")).map((page) => [page, anchorsOf(page)]));
  const links = [...anchors.keys()].flatMap((page) =>
    [
      ...proseOf(page)
        .replaceAll(/`[^`\n]+`/g, "")
        .matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g),
    ].map(([link, path = "", anchor]) => ({
      where: `${page}: ${link.slice(1)}`,
      target: path === "" ? page : posix.join(page, "..", path),
      anchor,
    })),
  );
  expect(links.length).toBeGreaterThan(10);
  return links
    .filter(({ target, anchor }) =>
      anchor === undefined ? !among.includes(target) : anchors.get(target)?.has(anchor) !== true,
    )
    .map(({ where }) => where);
}

function packedFilesOf(folder: string): string[] {
  const args = ["pack", "--dry-run", "--json", "--ignore-scripts"];
  const output = execFileSync("npm", args, { cwd: join(root, folder), encoding: "utf8" });
  const [packed] = JSON.parse(output) as [{ files: { path: string }[] }];
  return packed.files.map(({ path }) => posix.join(folder, path));
}

/** A path may name a file, a folder, or a file without its extension, as in a filter of vitest. */
function exists(path: string): boolean {
  const name = path.replace(/\/$/, "");
  return files.some((file) => file === name || file.startsWith(`${name}/`) || file.startsWith(`${name}.`));
}

it("every relative link leads to a file, and to a heading if it names one", () => {
  expect(deadLinksIn(files)).toEqual([]);
});

it.each([".", "dist/quorate-coverage"])("no link is dead in the package that is packed from %s", (folder) => {
  expect(deadLinksIn(packedFilesOf(folder))).toEqual([]);
});

it("a package without the pictures has dead links", () => {
  const withoutPictures = files.filter((file) => !file.startsWith("docs/pictures/"));
  expect(deadLinksIn(withoutPictures)).toContain("README.md: (docs/pictures/page-cluster.png)");
});

it("every source path in a page exists", () => {
  const paths = pages.flatMap((page) =>
    [...proseOf(page).matchAll(/`([^`\n]+)`/g)]
      .flatMap(([, code = ""]) => code.split(" "))
      .filter((word) => /^[\w.-]+\/[\w./-]*$/.test(word) && folders.has(word.split("/")[0]))
      // `quorate coverage` writes such files into the reader's project.
      .filter((path) => !path.includes(".coverage.test."))

      .map((path) => ({ page, path })),
  );
  expect(paths.length).toBeGreaterThan(100);
  expect(paths.filter(({ path }) => !exists(path))).toEqual([]);
});

it("every page that a source file cites exists", () => {
  const pattern = String.raw`docs/([A-Za-z_/-]+\.md|decisions/[0-9]{4})`;
  const citations = git("grep", "-oE", pattern, "--", ":!*.md", ":!test/fixtures");
  expect(citations.length).toBeGreaterThan(100);
  const broken = citations.filter((citation) => !pages.some((page) => page.startsWith(citation.split(":")[1] ?? "")));
  expect(broken).toEqual([]);
});
