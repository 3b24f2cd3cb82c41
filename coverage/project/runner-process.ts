/** Runs a test runner for a limited time, and leaves none of its workers behind. */
import { spawn, spawnSync } from "node:child_process";
import { allVariables } from "../engine/environment.ts";

export interface Ended {
  readonly code: number | null;
  readonly output: string;
  /** Whether the runner was killed because its time was over. */
  readonly isLate?: true;
}

const isWindows = process.platform === "win32";
export const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** A worker in an endless loop outlives its runner, so all of the runner's processes are killed. */
function killTree(pid: number | undefined): void {
  if (pid === undefined) return;
  try {
    if (isWindows) spawnSync("taskkill", ["/pid", String(pid), "/t", "/f"]);
    else process.kill(-pid, "SIGKILL");
  } catch {
    // The processes have ended meanwhile.
  }
}

/** Runs Node.js with `args`, and collects what it prints. */
export function execute(args: readonly string[], cwd: string, seconds: number): Promise<Ended> {
  return new Promise((done) => {
    // A run inside of another vitest must not think that it is that one.
    const env = Object.fromEntries(
      allVariables().filter(([name]) => !/^(VITEST|JEST_WORKER|NODE_TEST|NODE_V8)/.test(name)),
    );
    const child = spawn(process.execPath, args, {
      cwd,
      env: { ...env, NO_COLOR: "1" },
      stdio: ["ignore", "pipe", "pipe"],
      detached: !isWindows,
    });
    let output = "";
    const add = (text: Buffer): void => void (output += text.toString());
    const kill = (): void => killTree(child.pid);
    const end = (ended: Ended): void => {
      clearTimeout(timer);
      process.off("exit", kill);
      for (const signal of signals) process.off(signal, onSignal);
      done(ended);
    };
    // The runner has a process group of its own, which Ctrl-C does not reach.
    const onSignal = (signal: NodeJS.Signals): void => {
      kill();
      process.off(signal, onSignal);
      if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
    };
    const timer = setTimeout(() => {
      kill();
      end({ code: null, output, isLate: true });
    }, seconds * 1000);
    process.on("exit", kill);
    for (const signal of signals) process.on(signal, onSignal);
    child.stdout.on("data", add);
    child.stderr.on("data", add);
    child.on("error", (error) => end({ code: 1, output: error.message }));
    child.on("close", (code) => end({ code, output }));
  });
}
