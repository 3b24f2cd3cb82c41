/**
 * `node test/coverage/table.mjs FOLDER`: what `quorate coverage` takes of each machine in a folder with nothing given, whether the tests
 * that it writes pass, and the CPU seconds of these tests and of the whole command.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

const root = join(import.meta.dirname, "../..");

/** Runs a Node.js program, and says how many CPU seconds it has used. */
function timed(cwd, ...command) {
  const args = ["-c", 'TIMEFORMAT="cpu %U %S"; time "$@"', "bash", process.execPath, ...command];
  const { stdout, stderr } = spawnSync("bash", args, { cwd, encoding: "utf8" });
  const parts = (/cpu ([\d.]+) ([\d.]+)/.exec(stderr) ?? []).slice(1);
  return { stdout, stderr, cpu: parts.reduce((sum, part) => sum + Number(part), 0).toFixed(1) };
}

/** @returns one line of the table */
function measure(folder, out, file) {
  const command = [join(root, "dist/cli/main.js"), "coverage", file, "--out", out, "--json"];
  const { stdout, stderr, cpu } = timed(folder, ...command);
  const line = { machine: file, declared: 0, taken: 0, tests: 0, pass: "no", cpu: `- / ${cpu}`, note: "" };
  let report;
  try {
    report = JSON.parse(stdout);
  } catch {
    return { ...line, note: stderr.split("\n")[0] };
  }
  const { transitions, written, criteria } = report;
  const vitest = join(folder, "node_modules/vitest/vitest.mjs");
  const alone = timed(folder, vitest, "run", resolve(folder, written.path), "--root", folder);
  return {
    ...line,
    machine: report.machine,
    declared: transitions,
    taken: criteria.find(({ criterion }) => criterion === "transitions").covered,
    tests: written.tests,
    pass: written.passed ? "yes" : "no",
    cpu: `${alone.cpu} / ${cpu}`,
    note: written.message,
  };
}

/** Our own machines in a project of their own: in this one, quorate is not installed. */
function ownProject(folder) {
  const project = mkdtempSync(join(tmpdir(), "quorate-table-"));
  cpSync(folder, project, { recursive: true });
  mkdirSync(join(project, "node_modules"));
  for (const name of readdirSync(join(root, "node_modules")))
    symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
  symlinkSync(root, join(project, "node_modules/quorate"));
  return project;
}

const folder =
  process.argv[2] === undefined ? ownProject(join(import.meta.dirname, "kinds")) : resolve(process.argv[2]);
const files = readdirSync(folder).filter((name) => /\.[cm]?[jt]sx?$/.test(name) && !/\.(test|config)\./.test(name));
const out = mkdtempSync(join(folder, "written-"));
try {
  console.log("| machine | transitions | taken | tests | pass | CPU seconds: tests / all |\n|---|---|---|---|---|---|");
  const lines = files.map((file) => {
    const line = measure(folder, out, file);
    const { machine, declared, taken, tests, pass, cpu, note } = line;
    console.log(`| ${machine} | ${declared} | ${taken} | ${tests} | ${pass} | ${cpu} | ${note}`);
    return line;
  });
  const sum = (name) => lines.reduce((all, line) => all + line[name], 0);
  const share = sum("taken") / Math.max(sum("declared"), 1);
  console.log(`\n${sum("taken")} of ${sum("declared")} transitions, ${Math.floor(share * 1000) / 10} %`);
  if (share < 0.85 || lines.some(({ pass }) => pass === "no")) process.exitCode = 1;
} finally {
  rmSync(out, { recursive: true });
}
