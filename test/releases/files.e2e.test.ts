/** The recordings and schedules of each release, and the generated tests of the last: see test/fixtures/releases/README.md. */
import { execFile } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { catalogue } from "#machines/catalogue";
import { chartDefinition } from "#visualizer/chart/definition";
import { readRecording } from "#visualizer/history/recording";
import { withoutProgress } from "../coverage/progress-lines.ts";
import { previousRelease, releases } from "./commits.mjs";
import { fixtures, installed, offline, scratch } from "./fixtures.ts";

function unpacked(release: string, name: string): string {
  const path = join(scratch(), name);
  writeFileSync(path, gunzipSync(readFileSync(join(fixtures, "files", release, `${name}.gz`))));
  return path;
}

const linesOf = (text: string) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));

/** A user's project with the generated tests of a release. `check` runs `coverage --check`, which also runs those tests. */
function projectOf(release: string) {
  const { dir, command } = installed();
  cpSync(join(fixtures, "files", release), dir, { recursive: true });
  const charts = readFileSync(join(fixtures, "charts.mjs"), "utf8");
  return (exported: string, [before, after] = ["", ""]) => {
    writeFileSync(join(dir, "charts.mjs"), charts.replace(before, after));
    const args = ["coverage", `charts.mjs#${exported}`, "--out", `of-${exported}`, "--runner", "node:test", "--check"];
    return new Promise<{ code: unknown; err: string }>((resolve) => {
      execFile(process.execPath, [command, ...args], { cwd: dir }, (error, _out, err) =>
        resolve({ code: error?.code ?? 0, err: withoutProgress(err) }),
      );
    });
  };
}

describe.each(releases)("release %s", (release) => {
  it.each(["simulator.ndjson", "page.ndjson"])(
    "the inspector opens %s with charts that have its transitions",
    async (name) => {
      const { live, definitions } = await readRecording(unpacked(release, name));
      const records = linesOf(readFileSync(unpacked(release, "simulator.ndjson"), "utf8"));
      expect([...live.retention.all()].flatMap(({ entries }) => entries).length).toBeGreaterThanOrEqual(records.length);
      const peer =
        definitions?.machines.find((one) => one.name === "peer")?.definition ?? chartDefinition(catalogue["peer"]!);
      const taken = records.filter(({ machine }) => machine === "peer").flatMap(({ transitions }) => transitions);
      expect(peer.transitions.map(({ id }) => id)).toEqual(expect.arrayContaining(taken));
    },
  );

  it("coverage --recording checks every step, and finds one that was altered", async () => {
    const path = unpacked(release, "simulator.ndjson");
    const records = linesOf(readFileSync(path, "utf8"));
    const steps = records.filter(({ kind, machine }) => kind === "step" && machine in catalogue);
    const { code, out } = await offline("coverage", "--recording", path, "--json");
    expect([code, JSON.parse(out).conformance]).toEqual([0, { steps: steps.length, gaps: 0, faults: [] }]);
    steps.at(-1).after = ["nowhere"];
    writeFileSync(path, JSON.stringify(records));
    expect(await offline("coverage", "--recording", path)).toMatchObject({
      code: 1,
      err: expect.stringContaining("none of the charts'"),
    });
  });

  it("coverage --recording reports the same for the page's file as for the simulator's", async () => {
    const report = (name: string) => offline("coverage", "--recording", unpacked(release, name), "--json");
    expect(await report("page.ndjson")).toEqual({ ...(await report("simulator.ndjson")), code: 0 });
  });
});

/** Several releases have written the same bytes, and a run is deterministic. */
const releasesBySchedule = new Map(
  releases.map((release) => [readFileSync(join(fixtures, "files", release, "schedule.json.gz"), "hex"), release]),
);

it.each([...releasesBySchedule.values()])(
  "the simulator runs the schedule of %s, and reports every field that the releases did",
  async (release) => {
    const path = unpacked(release, "schedule.json");
    const flags = "--seed 17 --nodes 3 --minutes 0.05 --no-shrink --json".split(" ");
    const [run, totals] = linesOf((await offline("simulate", ...flags, "--schedule", path)).out);
    expect(run.violations).toEqual([]);
    expect(run.stats.changes).toBeTypeOf("object");
    expect(totals.faults).toMatchObject({
      ...run.stats.faults,
      "frames lost": run.stats.network.lost,
      "false offline": run.stats.network.falseOffline,
    });
    // A restore stops the clients as soon as its backup is done, so the operations are counted in a run without one.
    const { schedule } = JSON.parse(readFileSync(path, "utf8"));
    const faults = schedule.faults.filter(({ kind }) => !["restore", "lostShard"].includes(kind));
    writeFileSync(path, JSON.stringify({ schedule: { ...schedule, faults } }));
    const counted =
      faults.length === schedule.faults.length
        ? totals
        : linesOf((await offline("simulate", ...flags, "--schedule", path)).out)[1];
    expect(counted.operations).toBeGreaterThan(100);
  },
);

describe("the test file of the last release", () => {
  it.each(["model", "door"])("passes --check for the unchanged %s", async (exported) => {
    const err = expect.stringMatching(/^note: .* is of an earlier release, .*: run `quorate coverage .* --force`\n$/);
    expect(await projectOf(previousRelease)(exported)).toEqual({ code: 0, err });
  });

  it.each([
    ["a new transition", "open: { after", 'open: { on: { slam: "shut" }, after', "is stale"],
    ["a renamed payload", "weak:", "gentle:", "is stale"],
    ["another delay", "500:", "400:", "does not pass"],
  ])("fails --check after %s", async (_change, before, after, message) => {
    expect(await projectOf(previousRelease)("model", [before, after])).toEqual({
      code: 1,
      err: expect.stringContaining(message),
    });
  });
});

it.each([
  ["of an application", '"machine":"', '"machine":"my-', "no recording of a cluster"],
  ["of a later version", '"version":2', '"version":3', "not of version 2"],
  ["with a line that is no frame", '{"type":"snapshot",', "{", "no frame of the inspector"],
])("coverage --recording refuses a page's file %s", async (_, before, after, message) => {
  const path = unpacked("153b2fae", "page.ndjson");
  writeFileSync(path, readFileSync(path, "utf8").replaceAll(before, after));
  expect(await offline("coverage", "--recording", path)).toMatchObject({
    code: 2,
    err: expect.stringContaining(message),
  });
});

it("coverage --recording refuses to add up recordings of different statecharts", async () => {
  const paths = ["5ade1a5", "b3d3653"].map((release) => unpacked(release, "simulator.ndjson"));
  expect(await offline("coverage", "--recording", ...paths)).toMatchObject({
    code: 2,
    err: expect.stringContaining("each release alone"),
  });
});
