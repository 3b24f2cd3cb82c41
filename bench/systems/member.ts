/** One process of a system: it can be killed, told to stop, and started again. */
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

const setpriv = "/usr/bin/setpriv";
/** A process that does not stop within this time is killed. */
const killTimeoutMs = 30_000;

const running = new Set<ChildProcess>();
const stopping = new WeakSet<ChildProcess>();

/**
 * Says nothing, unless it ends by itself. In a process group of its own, so that Ctrl-C reaches the bench alone; the kernel
 * kills it with the process that started it, where there is `setpriv` (Linux).
 */
export function startProcess(bin: string, args: readonly string[]): ChildProcess {
  const [file, ...all] = existsSync(setpriv)
    ? ([setpriv, "--pdeathsig", "KILL", "--", bin, ...args] as const)
    : ([bin, ...args] as const);
  const child = spawn(file, all, { stdio: ["ignore", "pipe", "pipe"], detached: true });
  child.stdout?.resume();
  running.add(child);
  let output = "";
  child.stderr?.on("data", (chunk: Buffer) => {
    output = (output + chunk.toString()).slice(-2000);
  });
  child.once("error", (error) => void (output += error.message));
  child.once("exit", (code, signal) => {
    running.delete(child);
    if (!stopping.has(child)) process.stderr.write(`${bin} ended with ${code ?? signal}: ${output}\n`);
  });
  return child;
}

/** Returns the flags with which Node.js writes a CPU profile at its exit, if `BENCH_PROFILE` is set. */
export function profileFlags(name: string): string[] {
  const dir = process.env["BENCH_PROFILE"];
  return dir === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${join(dir, name)}`];
}

export async function endProcess(child: ChildProcess, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
  stopping.add(child);
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once("exit", resolve));
  child.kill(signal);
  const timer = setTimeout(() => child.kill("SIGKILL"), killTimeoutMs);
  await ended;
  clearTimeout(timer);
}

/** Kills whatever this process has started; waits for nothing. */
export function killAll(): void {
  for (const child of running) {
    stopping.add(child);
    child.kill("SIGKILL");
  }
}

export class Member {
  readonly name: string;
  readonly #start: () => ChildProcess;
  #child: ChildProcess;

  constructor(name: string, start: () => ChildProcess) {
    this.name = name;
    this.#start = start;
    this.#child = start();
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Resolves when the process is gone. The signal is sent before this returns. */
  end(signal: NodeJS.Signals): Promise<void> {
    return endProcess(this.#child, signal);
  }

  startAgain(): void {
    this.#child = this.#start();
  }
}
