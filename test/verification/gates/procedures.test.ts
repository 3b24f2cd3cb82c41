/** Each section of the operator's pages has a test in test/system/procedures, or a reason here why it needs none. */
import { describe, expect, it } from "vitest";
import { projectFilesIn } from "#test/support/project-files";
import { type Excuse, gapsIn, testedIn } from "#test/system/procedures/support/gate";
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

const excuses: Readonly<Record<string, Readonly<Record<string, Excuse>>>> = {
  [operations]: {
    Operations: {
      exempt: "It is no procedure. Every test of a procedure begins with its block, which names the server.",
    },
    "Run nodes as services": {
      exempt: "The tests have no systemd, Docker or Kubernetes. See test/verification/gates/deploy.e2e.test.ts.",
    },
    systemd: { reference: "It describes the unit. See test/verification/gates/deploy.e2e.test.ts." },
    Kubernetes: { reference: "It describes the manifest. See test/system/platforms/kubernetes.e2e.test.ts." },
    "What an ensemble survives": { reference: "It gives the sizes of majorities." },
    "Move to other NATS servers": { reference: "It introduces its two subsections, which have tests." },
    Upgrade: { reference: "It leads to docs/operations/UPGRADING.md." },
    "Ensembles in the options": { reference: "It explains an option." },
    "The data directory": { reference: "It lists files." },
    Limits: { reference: "It lists the resources of a node." },
    CPU: { reference: "It leads to the figures of docs/reference/PERFORMANCE.md." },
    Memory: { reference: "It states the limits of the indexes, which test/services/node/memory.test.ts checks." },
  },
  [backups]: {
    Backups: { reference: "It introduces the page." },
    "Access rules": { reference: "It lists options. See test/services/backup/killed-restore.sim.test.ts." },
    "Fencing tokens after a restore": { reference: "It explains when a restore needs one more flag." },
    "A better file is kept": { reference: "It lists what a backup does by itself. See test/cli/kept-backups.test.ts." },
    "What a backup can lack": { reference: "It lists the warnings of a backup." },
  },
  [recovery]: {
    Recovery: { reference: "It introduces the page." },
    Troubleshooting: { reference: "It leads from symptoms to the procedures." },
    "Memory fills up": { reference: "It explains warnings, which test/services/node/memory.test.ts causes." },
    "A damaged commit record": { reference: "It leads to a dump, a deletion and a restore, which have tests." },
    "A disk hangs": {
      reference: "It explains a finding, which test/verification/scenarios/lagging.sim.test.ts causes.",
    },
    "A replica lags": {
      reference: "It explains a finding, which test/verification/scenarios/lagging.sim.test.ts causes.",
    },
  },
  [monitoring]: {
    Monitoring: { reference: "It introduces the page." },
    "When a node is ready": { reference: "It defines a signal for which the procedures wait." },
    Health: { reference: "It defines a signal for which the procedures wait." },
    Lag: { reference: "It defines the numbers of a status." },
    "Why the leader changed": { reference: "It lists the fields of a status." },
    "Health and metrics": { reference: "It lists the paths of the HTTP server." },
    Metrics: { reference: "It lists metrics and alerts." },
    Sizes: { reference: "It defines the numbers of a status." },
  },
  [upgrading]: {
    Upgrading: { reference: "It leads from each release to its procedure." },
    "Fixed members": {
      reference: "It leads to a procedure. See test/system/procedures/releases/fixed-members.e2e.test.ts.",
    },
    "Until finalize": { reference: "It describes a state of the upgrade." },
    "The migration of a directory": { reference: "It lists what a node does. See test/releases/migration.test.ts." },
    "Steps for stored data": { reference: "It lists differences between the releases." },
    "Restoring children of 0.3.0": { reference: "It explains a report of the actors." },
    "Generated tests of earlier releases": { reference: "It leads to the command that a failure names." },
  },
};

const sources = projectFilesIn("test/system/procedures")
  .filter((file) => file.endsWith(".test.ts"))
  .map((file) => readPage(file));

function gapsOf(page: string, text = readPage(page)): string[] {
  const tested = sources.flatMap((source) => testedIn(source, page));
  return gapsIn(sectionsIn(text), tested, excuses[page] ?? {});
}

it.each(Object.keys(excuses))("%s has no section and no command block without a test", (page) => {
  expect(gapsOf(page)).toEqual([]);
});

it("docs/operations/UPGRADING.md names each release", () => {
  expect(readPage(upgrading).match(/(?<=^\| .*commit `)\w+/gm)).toEqual(releases.toReversed());
});

describe("the gate fails", () => {
  const block = "```sh\nquorate cluster status\n```\n";
  const planted = (printed: string, instead: string) =>
    gapsOf(operations, readPage(operations).replace(printed, instead));

  it.each([
    ["a section with commands", "## Limits\n", `## Rotate keys\n${block}## Limits\n`, '"Rotate keys" has no test'],
    ["a subsection in prose", "## Limits\n", "### Rotate keys\nDo it.\n## Limits\n", '"Rotate keys" has no test'],
    ["commands in a reference", "## Limits\n", `## Limits\n${block}`, '"Limits" has a command block'],
    ["commands as text", "## Limits\n", `## Limits\n${block.replace("sh", "text")}`, '"Limits" has a command block'],
    ["a block without a language", "## Limits\n", "## Limits\n```\nrm -r data\n```\n", '"Limits" has a command block'],
    ["an unknown step", "# Stop n1.\n", "# Reboot n1.\n", "without meaning: # Reboot n1."],
    ["a repeated heading", "## Limits\n", "## First start\n## Limits\n", '"First start" is the heading of two'],
    ["a section that is gone", "## Limits\n", "", '"Limits" is no section'],
  ])("for %s", (_, printed, instead, gap) => {
    expect(planted(printed, instead)).toEqual([expect.stringContaining(gap)]);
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
