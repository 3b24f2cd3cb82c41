/** Runs test files once, in a process of their own, with a job of plugin.ts. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Job, nameOf } from "./plugin.ts";

/** A test of a run with probes, and the indices of the mutants that could change its course. */
export interface Reach {
  readonly file: string;
  readonly number: number;
  readonly cpuMs: number;
  readonly mutants: readonly number[];
}

export interface Run {
  /** What has failed first. It has `at` only if a test has failed, and not by its timeout. */
  readonly failure: { readonly text: string; readonly at?: Reach | undefined } | undefined;
  readonly tests: readonly Reach[];
  /** The errors of the failed tests, with their stacks. */
  readonly errors: readonly string[];
}

/** A mutant may wait or loop for ever. The load of the machine does not count towards `cpuSeconds`. */
export interface Limits {
  readonly testMs: number;
  readonly cpuSeconds: number;
}

interface TestResult {
  readonly status: string;
  readonly title: string;
  readonly duration?: number;
  readonly failureMessages: readonly string[];
  readonly meta: { readonly reach?: Reach };
}

interface FileResult {
  readonly name: string;
  readonly status: string;
  readonly assertionResults: readonly TestResult[];
}

export async function runVitest(job: Job, { testMs, cpuSeconds }: Limits): Promise<Run> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-mutant-"));
  const [jobFile, report] = [join(folder, "job.json"), join(folder, "report.json")];
  writeFileSync(jobFile, JSON.stringify(job));
  const command = [
    process.execPath,
    "node_modules/vitest/vitest.mjs",
    "run",
    "--config=test/verification/mutation/vitest.config.ts",
  ];
  const flags = ["--reporter=json", `--outputFile=${report}`, `--testTimeout=${testMs}`, `--hookTimeout=${testMs}`];
  const child = spawn("sh", ["-c", `ulimit -t ${cpuSeconds} && exec "$@"`, "sh", ...command, ...flags], {
    env: { ...process.env, QUORATE_MUTATION: jobFile, TMPDIR: folder, NODE_ENV: "test", NODE_EXTRA_CA_CERTS: "" },
    stdio: "ignore",
  });
  const abandon = (): void => {
    child.kill();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once("exit", abandon);
  const [code] = (await once(child, "exit")) as [number | null];
  process.off("exit", abandon);
  const files = existsSync(report) ? (JSON.parse(readFileSync(report, "utf8")).testResults as FileResult[]) : [];
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  const results = files.flatMap((file) => file.assertionResults);
  const tests = results.flatMap(({ meta }) => meta.reach ?? []);
  const errors = results.flatMap(({ failureMessages }) => failureMessages);
  return { failure: code === 0 ? undefined : failureOf(files, testMs), tests, errors };
}

function failureOf(files: readonly FileResult[], testMs: number): Run["failure"] {
  const file = files.find(({ status }) => status === "failed");
  if (file === undefined) return { text: "an unhandled error, or the limit of CPU time" };
  const test = file.assertionResults.find(({ status }) => status === "failed");
  const text = `${nameOf(file.name)}: ${test?.title ?? "outside its tests"}`;
  return (test?.duration ?? 0) >= testMs ? { text: `the timeout of ${text}` } : { text, at: test?.meta.reach };
}
