/** Runs `coverage` and `check` on the example and fixture charts with several builds, and compares the runs. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { isBroken, isSlower, maxRatio, problemOf } from "./tools-rule.mjs";

/** @typedef {{ name: string, dir: string }} Build */
/** @typedef {{ name: string, command: string, chart: string }} Work */
/** @typedef {import("./tools-rule.mjs").Run} Run */

const root = join(import.meta.dirname, "../../..");
const heapMib = 512;
/** A release that needs more CPU time counts as stalled. The growing charts are tiny, and 0.5.0 stalls on them. */
const limitsInSeconds = { growing: 8, other: 60 };
/** This ends a process that waits for ever, and so never reaches its limit of CPU time. */
const idleLimitMs = 15 * 60_000;
/** Noise only adds CPU time, so a slow run is repeated, and the fastest one counts. */
const repeats = 2;

const chartsIn = (folder) =>
  readdirSync(join(root, folder))
    .filter((name) => name.endsWith(".mjs"))
    .map((name) => `${folder}/${name}`);

const charts = [
  "docs/examples/billing/subscription.ts",
  "test/fixtures/platforms/turnstile.ts",
  "test/fixtures/releases/charts.mjs",
  "test/fixtures/releases/drawn.mjs",
  // The sheet would add minutes of CPU time, and catalogue.mjs has a large context too.
  ...chartsIn("test/coverage/kinds").filter((chart) => basename(chart) !== "sheet.mjs"),
  ...chartsIn("test/fixtures/growing"),
];

/** Each command has its flags for JSON, and a test of whether that JSON shows work on a machine. */
const commands = {
  coverage: { flags: ["--report", "json"], hasWorked: (report) => [report].flat()[0].criteria.length > 0 },
  check: { flags: ["--json"], hasWorked: ({ machines, errors }) => errors.length === 0 && machines[0].states > 0 },
};

/**
 * Prints the exit code and the CPU seconds of each run, and returns one entry for each work and old build.
 * @param {Build} candidate
 * @param {readonly Build[]} olds
 * @param {RegExp} only selects works by their names
 * @returns {Promise<{ work: string, release: string, problem: string | undefined }[]>}
 */
export async function compareTools(candidate, olds, only = /./) {
  const works = charts
    .flatMap((chart) =>
      Object.keys(commands).map((command) => ({ name: `${command} ${basename(chart)}`, command, chart })),
    )
    .filter(({ name }) => only.test(name));
  const builds = [candidate, ...olds];
  const scratch = mkdtempSync(join(tmpdir(), "quorate-same-work-"));
  try {
    const projects = builds.map((build, at) => makeProject(join(scratch, String(at)), build));
    printRow(
      "exit code, CPU time",
      builds.map(({ name }) => name),
    );
    const results = [];
    const queue = works.entries();
    const lane = async () => {
      for (const [at, work] of queue) results[at] = await runEverywhere(work, projects);
    };
    await Promise.all([lane(), lane()]);
    return olds.flatMap(({ name: release }, old) => {
      const isUseless = isBroken(results.map((runs) => runs[old + 1]));
      return results.map((runs, at) => ({
        work: works[at].name,
        release,
        problem: isUseless
          ? "The release fails on most charts, so too little was compared."
          : problemOf(runs[0], runs[old + 1]),
      }));
    });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * Makes a user's project, in which the charts import `quorate` from the build under test.
 * @type {(project: string, build: Build) => string}
 */
function makeProject(project, { dir }) {
  mkdirSync(join(project, "node_modules"), { recursive: true });
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  symlinkSync(resolve(dir), join(project, "node_modules/quorate"), "junction");
  symlinkSync(resolve(dir, "node_modules/xstate"), join(project, "node_modules/xstate"), "junction");
  for (const folder of new Set(charts.map(dirname)))
    cpSync(join(root, folder), join(project, folder), { recursive: true });
  return project;
}

/** @type {(work: Work, projects: readonly string[]) => Promise<Run[]>} */
async function runEverywhere(work, [project, ...oldProjects]) {
  const oldLimitSeconds = limitsInSeconds[work.chart.includes("/growing/") ? "growing" : "other"];
  const olds = [];
  for (const old of oldProjects) olds.push(await run(work, old, oldLimitSeconds));
  const runCandidate = () => run(work, project, maxRatio * oldLimitSeconds);
  let best = await runCandidate();
  for (let left = repeats; left > 0 && olds.some((old) => isSlower(best, old)); left -= 1) {
    const again = await runCandidate();
    if (again.seconds < best.seconds) best = again;
  }
  const runs = [best, ...olds];
  printRow(
    work.name,
    runs.map(({ end, code, seconds }) => (end === "done" ? `${code}, ${seconds.toFixed(1)} s` : end)),
  );
  return runs;
}

/** @type {(work: Work, project: string, limitSeconds: number) => Promise<Run>} */
async function run({ command, chart }, project, limitSeconds) {
  const node = [`--max-old-space-size=${heapMib}`, "--require", join(import.meta.dirname, "cpu-meter.cjs")];
  const args = [...node, "node_modules/quorate/dist/cli/main.js", command, chart, ...commands[command].flags];
  const child = spawn(process.execPath, args, {
    cwd: project,
    env: { ...process.env, CPU_LIMIT_SECONDS: String(limitSeconds) },
    stdio: ["ignore", "pipe", "pipe", "pipe"],
    timeout: idleLimitMs,
    killSignal: "SIGKILL",
  });
  const [[code], out, err, meter] = await Promise.all([
    once(child, "close"),
    ...child.stdio.slice(1).map((stream) => text(stream)),
  ]);
  const seconds = Number.parseFloat(meter);
  const ended = (end) => ({ end, code, seconds });
  if (child.killed || seconds >= limitSeconds) return ended("stalled");
  if (code === null || Number.isNaN(seconds) || /^Node\.js v\d|Maximum call stack/m.test(err)) return ended("crashed");
  if (err.includes(`unknown command '${command}'`)) return ended("absent");
  try {
    return ended(commands[command].hasWorked(JSON.parse(out)) ? "done" : "no report");
  } catch {
    return ended("no report");
  }
}

/** @type {(title: string, cells: readonly string[]) => void} */
function printRow(title, cells) {
  console.log(title.padEnd(32) + cells.map((cell) => cell.padStart(12)).join(""));
}
