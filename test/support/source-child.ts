/** Runs a function of a TypeScript source file in a process of its own, so that whatever ends that process ends no test. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { buildSync } from "esbuild";
import { shortRunFlags } from "./short-run.ts";

const bundles = new Map<string, string>();

/** Returns a program that calls an export of `file`. A bundle starts much faster than sources that are transformed one by one. */
function programOf(file: string): string {
  const contents = `
    import * as exported from ${JSON.stringify(file)};
    const [name, ...args] = process.argv.slice(2);
    await exported[name](...args);`;
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: import.meta.dirname },
    conditions: ["quorate-source"],
    ...{ bundle: true, packages: "external", platform: "node", format: "esm", target: "node20", write: false },
  });
  return outputFiles[0]!.text;
}

export interface SourceChild {
  readonly process: ChildProcess;
  /** Resolves when it is gone, with its exit code or the signal that ended it. */
  readonly ended: Promise<number | NodeJS.Signals>;
}

/** Calls the export `name` of `file` with `args`. `onLine` hears what it prints; its stderr is this process's. */
export function spawnSource(
  file: string,
  name: string,
  args: readonly string[],
  onLine: (line: string) => void,
): SourceChild {
  if (!bundles.has(file)) bundles.set(file, programOf(file));
  // The program arrives on stdin, and resolves its packages from the working directory.
  const child = spawn(process.execPath, [...shortRunFlags, "--input-type=module", "-", name, ...args], {
    cwd: join(import.meta.dirname, "../.."),
    stdio: ["pipe", "pipe", "inherit"],
  });
  child.stdin.end(bundles.get(file));
  const lines = createInterface({ input: child.stdout });
  lines.on("line", onLine);
  const read = new Promise<void>((resolve) => void lines.once("close", resolve));
  const ended = new Promise<number | NodeJS.Signals>((resolve) => {
    child.once("exit", (code, signal) => void read.then(() => resolve(signal ?? code ?? 1)));
  });
  return { process: child, ended };
}
