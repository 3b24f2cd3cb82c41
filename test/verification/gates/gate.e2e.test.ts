/** The gate runs what it is asked for, and passes only if all of that has run. Source: CONTRIBUTING.md, "The gate". */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { node, root } from "../../../scripts/gate/commands.mjs";
import { replayFailedSeeds } from "../../../scripts/gate/failed-seeds.mjs";
import { runStages, select } from "../../../scripts/gate/runner.mjs";
import { firstSeedOf, longFiles, stages } from "../../../scripts/gate/stages.mjs";
import { vitestStep } from "../../../scripts/gate/vitest-step.mjs";
import { testFiles } from "../../support/tiers.ts";

const read = (path: string): string => readFileSync(join(root, path), "utf8");

it("the projects that the gate names have every test file", () => {
  const list = (...flags: string[]) =>
    execFileSync(process.execPath, ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", ...flags], { cwd: root })
      .toString()
      .split("\n")
      .toSorted();
  const named = `${read("package.json")}${read("scripts/gate/stages.mjs")}`.match(/--project=[\w*]+/g) ?? [];
  expect(named).toContain("--project=quick*");
  expect(list(...named)).toEqual(list());
});

it("a single step is not reported as its whole stage", () => {
  expect(Object.keys(select(stages, ["seeds", "upgrades"]))).toEqual(["part of releases", "seeds"]);
});

it.each(["seed", "constructor", "", "--fresh"])("refuses the argument %j before any work", (name) => {
  const ran = spawnSync(process.execPath, ["scripts/gate.mjs", "check", name], { cwd: root, encoding: "utf8" });
  expect(ran).toMatchObject({ status: 2, stdout: "", stderr: expect.stringMatching(`^error: .*["']${name}["']`) });
});

it("goes on after a failure, and prints results, minutes, and the ten slowest files of a slow stage", () => {
  let nowMs = 0;
  let summary = "";
  const ports = { print: (text: string) => void (summary = text), now: () => nowMs };
  const taking = (minutes: number) => (durations: unknown[]) => {
    nowMs += minutes * 60_000;
    for (let n = 1; n <= 12; n += 1) durations.push({ file: `file-${n}`, ms: n });
  };
  const killed = () => node(["--eval", 'process.kill(process.pid, "SIGKILL")']);
  expect(runStages({ first: { killed, next: taking(30) }, second: { last: taking(31) } }, ports)).toBe(false);
  expect(summary).toMatch(
    /first +FAILED +30.0 min\n +killed +FAILED.*\n.*\n +next +passed.*\nsecond +passed +31.0 min/,
  );
  expect(summary.match(/(?<=file-)\d+/g)?.join()).toBe("12,11,10,9,8,7,6,5,4,3");
  expect(runStages({ only: { step: taking(1) } }, ports)).toBe(true);
});

it("commits get disjoint ranges of seeds that the simulator takes", () => {
  expect(["00000000", "00000001", "003d08ff", "003d0900"].map(firstSeedOf)).toEqual([1, 251, 999_999_751, 1]);
});

it("replays every listed seed, and names those that fail", () => {
  const [good, bad] = [
    "quorate simulate --seed 1 --nodes 3 --minutes 0.01",
    "node test/verification/availability/run.mjs --from 0",
  ];
  const list = `# A comment.\n${bad}  # Its reason.\n\n${good}\r\n${bad}0\n`;
  expect(() => replayFailedSeeds(list)).toThrow(new Error(`these fail:\n${bad}\n${bad}0`));
});

it("the stage long has each file that only a full run includes, and no test is defined under isFull alone", () => {
  const listed = testFiles([]).flatMap(({ step, path }) => (step === "long" ? path : []));
  expect(listed).toContain("test/system/acceptance/five-nodes.e2e.test.ts");
  expect(longFiles()).toEqual(expect.arrayContaining(listed));
  const untagged = String.raw`^ *if \(isFull\)($| \{| (it|test|describe|limit)[.(])`;
  expect(spawnSync("git", ["grep", "-lE", untagged, "test/*.test.ts"], { cwd: root }).stdout.toString()).toBe("");
});

describe("a step of vitest", () => {
  function runTests(source: string, tag?: string): void {
    const cwd = mkdtempSync(join(tmpdir(), "quorate-gate-test-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, "vitest.config.mjs"), 'export default { test: { globals: true, tags: [{ name: "t" }] } };');
    writeFileSync(join(cwd, "a.test.mjs"), `it("plain", () => {}); ${source}`);
    const args = [join(root, "node_modules/vitest/vitest.mjs"), "run", ...(tag ? [`--tagsFilter=${tag}`] : [])];
    vitestStep((report) => void execFileSync(process.execPath, [...args, ...report], { cwd, stdio: "pipe" }), tag)([]);
  }

  it("passes if only the filter has skipped tests", () => {
    expect(() => runTests('it("tagged", { tags: ["t"] }, () => {});', "t")).not.toThrow();
  });

  it.each([
    ['it.skip("one", () => {}); it.todo("two");', undefined, /skipped: .*a.test.mjs: one\ntodo: .*: two/],
    ['it.skip("one", { tags: ["t"] }, () => {});', "t", /skipped: .*: one/],
    ['afterAll(() => { throw new Error("hook"); });', undefined, /hook/],
    ["", "t", /no test has run/],
  ])("fails for %j with the filter %s", (source, tag, problem) => {
    expect(() => runTests(source, tag)).toThrow(problem);
  });

  it("fails if the command exits with 0 and has run nothing", () => {
    expect(() => vitestStep(() => node(["--eval", ""]))([])).toThrow("no test has run");
  });
});
