/**
 * `npm run bench`: three members each of Quorate, etcd and JetStream KV with and without fsync, one system at a time, beside what the machine allows: how
 * many operations they do, how long a killed or stopped leader and a start keep a writer waiting, what memory they take; and of
 * Quorate what more nodes, ensembles, keys and bytes cost. Ends with every goal, and whether it is met.
 *
 * Machines differ and drift: carry ratios from one run.
 */
import { execFile, fork, type ChildProcess } from "node:child_process";
import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { cpus, loadavg, tmpdir, totalmem } from "node:os";
import { join, resolve } from "node:path";
import { diskSync } from "./floor.ts";
import type { Measured } from "#cli/bench/load";
import { help, readOptions, type BenchOptions } from "./options.ts";
import { plan } from "./plan.ts";
import { bar, type Bar } from "./progress.ts";
import { checkPage, fillPage } from "./report/page.ts";
import { pictures } from "./report/pictures.ts";
import { reportOf, tables, type Circumstances } from "./report/report.ts";
import { systems } from "./systems/all.ts";
import type { System } from "./systems/system.ts";
import { isStep, stepsOf, type Sample, type Task, type WorkerReport } from "./tasks.ts";

let worker: ChildProcess | undefined;
let isGivenUp = false;

/** @throws when the worker did not come to its end. */
function work(task: Task, onReport: (what: WorkerReport) => void): Promise<void> {
  const child = fork(resolve(import.meta.dirname, "worker.js"), [JSON.stringify(task)], { stdio: "inherit" });
  worker = child;
  child.on("message", (what) => onReport(what as WorkerReport));
  return new Promise((done, failed) => {
    child.once("error", failed);
    child.once("exit", (code) =>
      code === 0 ? done() : failed(new Error(`${task.part} of ${task.system}: its worker ended with ${code}`)),
    );
  });
}

async function installed(names: readonly string[]): Promise<System[]> {
  const chosen = [];
  for (const system of systems.filter(({ name }) => names.includes(name))) {
    const missing = await system.missing();
    if (missing === null) chosen.push(system);
    else console.log(`${system.title} is skipped: ${missing}`);
  }
  return chosen;
}

interface Found {
  readonly samples: Sample[];
  readonly disk: Measured[];
  readonly failures: string[];
}

async function runAll(tasks: readonly Task[], ms: number, progress: Bar): Promise<Found> {
  const found: Found = { samples: [], disk: [], failures: [] };
  for (const task of tasks) {
    if (isGivenUp) break;
    let left = stepsOf(task);
    progress.print(`${task.part}: ${task.system} starts`);
    // The others are measured all the same.
    await work(task, (reported) => {
      if (isStep(reported)) progress.step(`${task.part}: ${task.system} ${words(reported)}`);
      else if (reported.kind === "says") progress.print(`${task.part}: ${task.system} ${reported.what}`);
      if (isStep(reported)) left -= 1;
      found.samples.push({ ...reported, system: task.system });
    }).catch((error: unknown) => found.failures.push(error instanceof Error ? error.message : String(error)));
    progress.skip(left);
    if (task.part === "throughput" && task.system === "quorate")
      found.disk.push(await diskSync(task.dir, Math.min(ms / 2, 500)));
  }
  progress.end();
  return found;
}

/** For the progress bar. */
function words(reported: WorkerReport): string {
  switch (reported.kind) {
    case "result":
      return `${reported.result.operation}, ${reported.result.concurrency} callers: ${reported.result.perSecond} a second`;
    case "outage":
      return `${reported.of}: first put after ${Math.round(reported.firstPutMs)} ms, gap ${Math.round(reported.gapMs)} ms`;
    case "quiet":
      return `p50 ${reported.p50Ms} ms, p99 ${reported.p99Ms} ms`;
    case "start":
      return `first put after ${reported.ms} ms with ${reported.keys} keys`;
    case "rest":
      return `at rest, ${reported.dimension} ${reported.size}`;
    case "point":
      return `${reported.dimension} ${reported.size}: ${reported.result.perSecond} ${reported.result.operation}s a second`;
    default:
      return "";
  }
}

function commit(): Promise<string> {
  return new Promise((done) => {
    execFile("git", ["rev-parse", "--short", "HEAD"], { cwd: import.meta.dirname }, (error, stdout) =>
      done(error === null ? stdout.trim() : "unknown"),
    );
  });
}

async function write(options: BenchOptions, circumstances: Circumstances, chosen: readonly System[], found: Found) {
  const { samples, disk, failures } = found;
  const report = reportOf(circumstances, chosen, samples, disk);
  console.log(tables(report));
  for (const failure of failures) console.log(`\nincomplete: ${failure}`);
  await writeFile(options.out, `${JSON.stringify({ ...report, failures, samples }, null, 2)}\n`);
  if (options.page !== null && failures.length === 0)
    await writeFile(options.page, fillPage(readFileSync(options.page, "utf8"), report));
  if (options.pictures === null) return;
  await mkdir(options.pictures, { recursive: true });
  for (const [name, svg] of pictures(report)) await writeFile(join(options.pictures, name), svg);
}

async function main(options: BenchOptions): Promise<void> {
  const chosen = await installed(options.systems);
  const dir = await mkdtemp(join(tmpdir(), "quorate-bench-"));
  const giveUp = () => {
    isGivenUp = true;
    worker?.kill("SIGTERM");
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, giveUp);
  try {
    const loadBefore = Math.round((loadavg()[0] ?? 0) * 10) / 10;
    const tasks = plan(options, chosen, dir);
    const began = performance.now();
    const found = await runAll(tasks, options.ms, bar(tasks.reduce((sum, task) => sum + stepsOf(task), 0)));
    if (isGivenUp) {
      process.exitCode = 130;
      return;
    }
    const [processor] = cpus();
    const machine = {
      ...{ cpus: cpus().length, model: processor?.model ?? "" },
      ...{ memoryGb: Math.round(totalmem() / 2 ** 30), node: process.version },
    };
    const circumstances = {
      ...{ at: new Date().toISOString(), machine, commit: await commit(), loadBefore },
      versions: [...new Set(await Promise.all(chosen.flatMap((system) => system.version?.() ?? [])))],
      took: Math.round((performance.now() - began) / 1000),
      ...{ seconds: options.ms / 1000, rounds: options.rounds },
    };
    await write(options, circumstances, chosen, found);
    if (found.failures.length > 0) process.exitCode = 1;
  } finally {
    await rm(dir, { recursive: true, force: true, maxRetries: 5 });
  }
}

function optionsOrExit(): BenchOptions | null {
  try {
    const options = readOptions(process.argv.slice(2));
    if (options !== null && options.page !== null) checkPage(readFileSync(options.page, "utf8"));
    return options;
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${help}`);
    process.exit(2);
  }
}

const options = optionsOrExit();
if (options === null) console.log(help);
else await main(options);
