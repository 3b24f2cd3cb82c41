/** Fetches and runs the programs of the platform tests. All of them live in a directory that `workspace` removes. */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, onTestFinished } from "vitest";
import { eventually } from "#test/support/cluster";

export const root = join(import.meta.dirname, "../../..");
export const read = (path: string): string => readFileSync(join(root, path), "utf8");

export interface Place {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** The variables of `npm run` and of vitest describe this repository, and would mislead the installers. */
const environment = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|VITEST|NATS_URL)/.test(name))),
  // vitest.config.ts hides these certificates from tests, but the installers may need them.
  NODE_EXTRA_CA_CERTS: process.env["QUORATE_EXTRA_CA_CERTS"],
  DENO_NO_UPDATE_CHECK: "1",
  DO_NOT_TRACK: "1",
  NO_COLOR: "1",
  YARN_ENABLE_TELEMETRY: "0",
  npm_config_audit: "false",
  npm_config_update_notifier: "false",
  pnpm_config_update_notifier: "false",
};

export function workspace(): string {
  const dir = mkdtempSync(join(tmpdir(), "quorate-platforms-"));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

function launch([program = "", ...args]: readonly string[], { cwd, env }: Place) {
  const options = { cwd, env: { ...environment, ...env }, detached: true };
  const child = spawn(program, args, { ...options, stdio: ["ignore", "pipe", "pipe"] });
  const job = { pid: child.pid, output: "", hasEnded: false };
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (job.output += chunk));
  child.on("error", ({ message }) => (job.output += `${message}: see "Tests" in CONTRIBUTING.md`));
  const ended = new Promise((resolve) => child.on("close", resolve)).finally(() => (job.hasEnded = true));
  return { job, ended };
}

/** Returns all that a command prints. @throws unless it exits with 0. */
export async function run(command: readonly string[], place: Place = {}): Promise<string> {
  const { job, ended } = launch(command, place);
  const code = await ended;
  if (code !== 0) throw new Error(`${command.join(" ")} has ended with ${String(code)}:\n${job.output}`);
  return job.output.trim();
}

/** Starts a server. `stop` acts as Ctrl-C, and is also called when the test ends. */
export function start(command: readonly string[], place: Place = {}) {
  const { job, ended } = launch(command, place);
  const stop = async (): Promise<void> => {
    if (!job.hasEnded && job.pid !== undefined) process.kill(-job.pid, "SIGINT");
    await ended;
  };
  onTestFinished(stop);
  const until = <T>(what: string, check: () => T | Promise<T>) =>
    eventually(
      what,
      () => {
        if (job.hasEnded) throw new Error(`${command.join(" ")} has ended:\n${job.output.slice(-4000)}`);
        return check();
      },
      400_000,
    );
  const prints = (pattern: RegExp) => until(`it prints ${pattern}`, () => pattern.exec(job.output)?.[0]);
  return { stop, until, prints };
}

/** Installs packages of conda-forge, and returns the directory of their programs. */
export async function fromConda(dir: string, ...packages: string[]): Promise<string> {
  const prefix = join(mkdtempSync(join(dir, "conda-")), "prefix");
  await run(["micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", ...packages]);
  return join(prefix, "bin");
}
