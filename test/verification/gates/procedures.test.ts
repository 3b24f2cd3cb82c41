/** Each command block of the operator's pages has a test in test/system/procedures. */
import { describe, expect, it } from "vitest";
import { projectFilesIn } from "#test/support/project-files";
import { gapsIn, testedIn } from "#test/system/procedures/support/gate";
import {
  backups,
  commandsOf,
  monitoring,
  operations,
  readPage,
  recovery,
  sectionsIn,
  upgrading,
} from "#test/system/procedures/support/pages";
import { follow } from "#test/system/procedures/support/procedure";
import { releases } from "../../releases/commits.mjs";

/** The sections whose commands no procedure runs. */
const exempt: Readonly<Record<string, readonly string[]>> = {
  [operations]: [
    // Every test of a procedure begins with this block, which names the server.
    "Operations",
    // The tests have no systemd, Docker or Kubernetes. See test/verification/gates/deploy.e2e.test.ts.
    "Run nodes as services",
  ],
};

const sources = projectFilesIn("test/system/procedures")
  .filter((file) => file.endsWith(".test.ts"))
  .map((file) => readPage(file));

function gapsOf(page: string, text = readPage(page)): string[] {
  const tested = sources.flatMap((source) => testedIn(source, page));
  return gapsIn(sectionsIn(text), tested, exempt[page] ?? []);
}

it.each([operations, backups, recovery, monitoring, upgrading])("%s has no command block without a test", (page) => {
  expect(gapsOf(page)).toEqual([]);
});

it("docs/operations/UPGRADING.md names each release", () => {
  expect(readPage(upgrading).match(/(?<=^\| .*commit `)\w+/gm)).toEqual(releases.toReversed());
});

describe("the gate fails", () => {
  const block = "```sh\nquorate cluster status\n```\n";

  it.each([
    ["a section with commands", `## Rotate keys\n${block}`, '"Rotate keys" has a command block'],
    ["commands as text", `## Rotate keys\n${block.replace("sh", "text")}`, '"Rotate keys" has a command block'],
    ["a block without a language", "## Rotate keys\n```\nrm -r data\n```\n", '"Rotate keys" has a command block'],
    ["an unknown step", "```sh\n# Reboot n1.\n```\n", "without meaning: # Reboot n1."],
    ["a repeated heading", "## First start\n", '"First start" is the heading of two'],
  ])("for %s", (_, added, gap) => {
    const sections = sectionsIn(`## First start\n${block}${added}`);
    expect(gapsIn(sections, ["First start"], [])).toEqual([expect.stringContaining(gap)]);
  });

  it("for a tested section that is gone", () => {
    expect(gapsIn([], ["First start"], [])).toEqual(['"First start" is no section of the page']);
  });

  it("for a test that is skipped, conditional or commented out", () => {
    const test = '("a", procedure(operations, "First start", work));';
    expect(testedIn(`it${test}`, operations)).toEqual(["First start"]);
    for (const start of ["it.skip", "if (isFull)\n  it", "// it"])
      expect(testedIn(start + test, operations)).toEqual([]);
  });

  it("for a test that leaves out a block of its section", async () => {
    const runsOnlyTheFirst = follow(commandsOf(operations, "First start"), async (blocks) => {
      for (const first of blocks.slice(0, 1)) first.hasRun = true;
    });
    await expect(runsOnlyTheFirst).rejects.toThrow(
      "no test has run the block that begins with: quorate cluster create",
    );
  });
});
