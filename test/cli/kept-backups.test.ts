// @module-tag slow
/** "A better file is kept" in docs/operations/BACKUPS.md, and `quorate verify FILE` in docs/reference/CLI.md. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import files from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { basename, dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import fc from "fast-check";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { writeBackup } from "#services/backup/file-format";
import { Gaps } from "#services/backup/gaps";
import { Replacement } from "#services/backup/replacement";
import { backupText, entry, recordingJob } from "#test/services/backup/jobs";
import { savedForms, useCommandLine } from "./in-process.ts";

const { cluster, quorate, path, save } = useCommandLine("orders");
const head = { ensemble: "orders", members: ["n1"], epoch: 1 };
const ringLine = { ring: ["b", "k"], value: "wA==", stamp: { ms: 1, count: 0, writer: "c" }, n: 3 };
const entries = (count: number) => Array.from({ length: count }, (_, n) => entry(`k${n}`, n));
const newFile = () => join(mkdtempSync(path("backups-")), "nightly.backup");

function beside(file: string): Record<string, string> {
  const others = readdirSync(dirname(file)).filter((name) => name !== basename(file));
  return Object.fromEntries(others.map((name) => [name, readFileSync(join(dirname(file), name), "utf8")]));
}

async function write(file: string, { count = 0, other = -1, ring = 0, hasRules = false, lacks = [] as string[] }) {
  const job = recordingJob();
  const gaps = new Gaps(job);
  for (const gap of lacks) gaps.add(gap);
  const access = hasRules ? { ada: { read: ["*"], write: [] } } : {};
  const replacement = new Replacement(gaps, job.progress, access);
  const lines = (async function* () {
    if (other >= 0) yield* [{ ...head, ensemble: "other" }, ...entries(other)];
    yield* [head, ...entries(count), ...Array.from({ length: ring }, () => ringLine)] as never[];
  })();
  await writeBackup(
    replacement.outputTo(file),
    "shop",
    gaps.notingMarks(lines),
    { omits: [], access },
    ring > 0,
    gaps.list,
  );
  return replacement.report().kept;
}

it("in any series of backups, exactly those before a worse one are kept, and stay as they are", async () => {
  const drawn = fc.record({
    count: fc.integer({ min: 5, max: 30 }),
    other: fc.integer({ min: -1, max: 5 }),
    ring: fc.nat(9),
    hasRules: fc.boolean(),
    lacks: fc.subarray(["one gap", "another gap"]),
  });
  const law = fc.asyncProperty(fc.array(drawn, { minLength: 2, maxLength: 6 }), async (series) => {
    const file = newFile();
    const expected: Record<string, string> = {};
    await write(file, series[0]);
    for (const [at, newer] of series.slice(1).entries()) {
      const [earlier, text] = [series[at], readFileSync(file, "utf8")];
      const hasFewer =
        (["count", "other", "ring"] as const).some((part) => Math.max(0, newer[part]) < earlier[part] / 2) ||
        (earlier.hasRules && !newer.hasRules);
      const kept = await write(file, newer);
      expect(kept !== undefined).toBe(hasFewer || newer.lacks.some((gap) => !earlier.lacks.includes(gap)));
      if (kept !== undefined) expected[basename(kept)] ??= text;
      expect(beside(file)).toEqual(expected);
    }
  });
  await fc.assert(law, { numRuns: 40 });
});

const whole = backupText([head, ...entries(50)]).text;

it.each([
  ["is cut off", whole.slice(0, -30), true],
  ["is of a later release", whole.replace('"format":2', '"format":4'), true],
  ["is compressed", gzipSync(whole), true],
  ["is empty", "", false],
  ["is no backup", "a note\n".repeat(1000), false],
])("an earlier file that %s is kept: %s", async (_, text, isKept) => {
  const file = newFile();
  writeFileSync(file, text);
  await write(file, { count: 50 });
  expect(Object.values(beside(file))).toEqual(isKept ? [text.toString()] : []);
});

it("keeps the file behind a link, also on a file system without hard links", async () => {
  const [file, link] = [newFile(), newFile()];
  writeFileSync(file, whole);
  symlinkSync(file, link);
  const refused = vi.spyOn(files, "link").mockRejectedValue(new Error("EPERM"));
  syncBuiltinESMExports();
  onTestFinished(() => (refused.mockRestore(), syncBuiltinESMExports()));
  await write(link, {});
  expect(refused).toHaveBeenCalled();
  expect(Object.values(beside(file))).toEqual([whole]);
  expect(readFileSync(link, "utf8")).not.toContain("k49");
});

describe("quorate backup", () => {
  beforeEach(async () => void (await (await cluster().connect()).ensemble("orders").clear({ prefix: "" })));

  it("names the kept file in a warning, and is silent the next time", async () => {
    const file = newFile();
    writeFileSync(file, whole);
    const { code, err } = await quorate("backup orders --strict --out", file);
    expect({ code, err }).toEqual({ code: 0, err: expect.stringContaining(Object.keys(beside(file))[0]) });
    expect(await quorate("backup orders --strict --out", file)).toMatchObject({ code: 0, err: "" });
    expect(Object.values(beside(file))).toEqual([whole]);
  });

  it("names it in the report of --json", async () => {
    const file = newFile();
    writeFileSync(file, whole);
    const { out, err } = await quorate("backup orders --json --out", file);
    expect(readFileSync(JSON.parse(out + err).kept, "utf8")).toBe(whole);
  });
});

describe("quorate verify FILE", () => {
  const releases = join(import.meta.dirname, "../fixtures/releases");
  const released = readdirSync(releases, { recursive: true, encoding: "utf8" }).filter((one) =>
    one.endsWith(".backup"),
  );

  it.each(released)("accepts %s", async (name) => {
    const { code, out } = await quorate("verify --json", join(releases, name));
    const lines = readFileSync(join(releases, name), "utf8").split("\n");
    const count = lines.filter((line) => /^\{"(key|counter)":(?!"-")/.test(line)).length;
    expect({ code, ...JSON.parse(out) }).toMatchObject({ code: 0, sound: true, entries: count });
  });

  it("takes the --config of the commands around it", async () => {
    const file = save("whole.backup", backupText([head, ...entries(2)]).text);
    expect(await quorate("verify", file, "--config", save("ops.json", "{}"))).toMatchObject({ code: 0 });
  });

  it("prints what a file holds and lacks, as text", async () => {
    const { text } = backupText([head, ...entries(2), ringLine], { omits: ["access"] }, ["a \u001b[2Jgap"]);
    const { code, out } = await quorate("verify", save("gaps.backup", text));
    expect(code).toBe(0);
    expect(out).toMatch(/2 of orders\nring +1 entries\nomits +access rules\ngap +.*gap.*\n\nsound, with gaps\n$/);
    expect(out).not.toContain("\u001b");
  });

  it.each(savedForms(whole))("reads a file %s as restore does", async (_, bytes) => {
    const file = save("saved.backup", bytes);
    // The unknown name fails a restore only after it has accepted the file.
    const isAccepted = (await quorate("restore --only none", file)).err.includes("has no ensemble none");
    expect((await quorate("verify", file)).code === 0).toBe(isAccepted);
  });

  it.each([
    ["cut off", whole.slice(0, -30), 1],
    ["changed", whole.replace("k49", "k94"), 1],
    ["with a key of another type", whole.replace('"k49"', "49"), 1],
    ["of text", "a note\n", 2],
    ["without content", "", 2],
    ["with only a BOM", "\ufeff", 2],
    ["compressed", gzipSync(whole), 2],
  ])("refuses a file %s", async (_, content, code) => {
    expect(await quorate("verify", save("bad.backup", content))).toMatchObject({ code, out: "" });
  });

  it("still refuses a directory that is no store", async () => {
    mkdirSync(path("empty"));
    expect(await quorate("verify", path("empty"))).toMatchObject({ code: 2 });
  });
});
