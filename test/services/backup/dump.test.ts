/** A dump has all data of a stopped node, or names what it has left out (docs/operations/BACKUPS.md). */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { encodeRingKey } from "#protocol/ring/ring-key";
import { dump } from "#services/backup/dump";
import * as ringDump from "#services/ring/ring-dump";
import * as storeDump from "#services/storage/check/dump";
import { openLevel } from "#services/storage/leveldb/open";
import { objectKeyOf } from "#services/storage/objects/object-codec";
import { flipObjects } from "#test/support/damage";
import { streamOf } from "../transfer/sources.ts";
import { entry, recordingJob } from "./jobs.ts";
import { scratch, Steps } from "./steps.ts";

const omits = ["locks", "sessions"];

async function run(dir: string) {
  const [out, job] = [join(scratch(), "dump"), recordingJob()];
  const { report, damage } = await dump(dir, out, job);
  const [head, ...lines] = readFileSync(out, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  expect(lines.pop()?.["lacks"]).toEqual(report.lacks);
  return { report, code: damage?.code, head, lines, job };
}

it("of a real directory leaves out a damaged key and names it, like one whose record has vanished", async () => {
  const dir = join(scratch(), "n1");
  cpSync(join(import.meta.dirname, "../../fixtures/releases/format-5/n1"), dir, { recursive: true });
  const whole = await run(dir);
  expect(whole).toMatchObject({
    code: undefined,
    head: { format: 2 },
    report: { ensembles: ["fixed", "main"], damaged: 0 },
  });
  expect(whole.lines).toContainEqual(entry("overwritten", "second"));
  await flipObjects(dir, "main", ["text"]);
  const db = await openLevel(join(dir, "objects"), false);
  await db.del(objectKeyOf("main", "overwritten"));
  await db.close();
  const rest = await run(dir);
  expect(rest.lines).toEqual(whole.lines.filter(({ key }) => key !== "text" && key !== "overwritten"));
  expect(rest).toMatchObject({ code: "CORRUPT", report: { entries: whole.report.entries - 2, damaged: 2 } });
  for (const key of ["text", "overwritten"])
    expect(rest.report.lacks).toContainEqual(expect.stringContaining(`main: key "${key}"`));
});

/** Lets the readers of a directory find exactly these items. */
function finding(items: storeDump.DumpItem[], ring: ringDump.RingDumpItem[] = [], losses: object[] = []): Steps {
  const steps = new Steps();
  const close = steps.of("close", async () => undefined);
  vi.spyOn(storeDump, "readDirectory").mockResolvedValue({
    cluster: "demo",
    access: [],
    hasHistories: async () => false,
    read: () => streamOf(items),
    close,
  });
  vi.spyOn(ringDump, "hasRingEntries").mockResolvedValue(ring.some((item) => "key" in item));
  vi.spyOn(ringDump, "readRingEntries").mockReturnValue(streamOf(ring));
  vi.spyOn(storeDump, "findLosses").mockImplementation(
    steps.of("check", async (_, options) => {
      for (const stage of ["tables", "objects"]) options?.onProgress?.(stage as never, 0.5);
      return losses as never;
    }),
  );
  return steps;
}

it("counts its lines, shows its progress, and closes the directory before it checks it", async () => {
  const [head, counter] = [
    { ensemble: "a", members: ["n1"], epoch: 1 },
    { counter: "c", count: 2 },
  ];
  const steps = finding([head, counter, { key: "key", value: Uint8Array.of(1), ttlMs: 5 }]);
  const { report, code, lines, job, head: header } = await run("dir");
  expect([report, code, header?.["format"]]).toEqual([
    { ensembles: ["a"], entries: 2, accessRules: [], damaged: 0, omits },
    undefined,
    1,
  ]);
  expect(lines).toEqual([head, counter, entry("key", 1, { ttlMs: 5 })]);
  expect(job.stages).toEqual([
    ["writing a", 2, 4, undefined],
    ["checking the directory", 0, 0, undefined],
  ]);
  expect([job.shares, steps.done]).toEqual([
    [0.25, 0.75],
    ["close", "check"],
  ]);
});

it("keeps the deletions of the ring", async () => {
  const write = { value: null, stamp: { ms: 1, count: 0, writer: "c" }, n: 3 };
  finding([], [{ key: Buffer.from(encodeRingKey({ bucket: "b", key: "k" })).toString("latin1"), ...write }]);
  const { report, lines } = await run("dir");
  expect([report, lines]).toEqual([
    { ensembles: [], entries: 0, ringEntries: 1, accessRules: [], damaged: 0, omits },
    [{ ring: ["b", "k"], ...write }],
  ]);
});

const leftOut = (what: string) => `left out, since it is damaged: ${what}`;
const general = "the data directory was damaged, so keys of the dump may be missing or old";
const lost = { part: "object", where: "k", what: "gone" };

it.each<[Parameters<typeof finding>, string[], number, string | undefined]>([
  [[[{ lacks: "x" }], [{ lacks: "y" }]], ["x", "y"], 0, undefined],
  [[[{ damaged: "k", what: "flipped" }], [], [lost]], [leftOut("k: flipped")], 1, "CORRUPT"],
  [[[], [{ damaged: "r" }]], [leftOut("r")], 1, "CORRUPT"],
  [[[], [], [{ ...lost, part: "log" }]], [general], 0, "CORRUPT"],
  [[[], [], [lost, { part: "log", where: "l" }]], [leftOut("k: gone"), general], 1, "CORRUPT"],
])("with the findings %j names %j", async (found, lacks, damaged, code) => {
  finding(...found);
  expect(await run("dir")).toMatchObject({ code, lines: [], report: { lacks, damaged } });
});

it("closes the directory if the file cannot be written", async () => {
  const steps = finding([]);
  await expect(dump("dir", join(scratch(), "missing/dump"), recordingJob())).rejects.toThrow("ENOENT");
  expect(steps.done).toEqual(["close"]);
});
