/** Runs a command line as this process: its arguments, what it prints, and its exit code. */
import { readFileSync } from "node:fs";
import process from "node:process";
import { shownArguments } from "./wiring/nats-target.ts";
import type { Terminal } from "./output.ts";

/** From cli/ and from dist/cli/ alike. */
function packageVersion(): string {
  for (const path of ["../package.json", "../../package.json"]) {
    try {
      return (JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8")) as { version: string }).version;
    } catch {
      continue;
    }
  }
  return "unknown";
}

/** They run until they are told to stop, whoever reads what they print. */
const services = new Set(["node", "up", "inspect"]);

/** @param run gives the exit code */
export async function runProcess(
  run: (args: readonly string[], version: string, terminal: Terminal) => Promise<number>,
): Promise<void> {
  // Others can see the arguments of a process.
  const shown = shownArguments(process.argv);
  if (shown !== process.argv.join(" ")) process.title = shown;

  // A reader that went away (| head) is no reason for a stack trace; a full disk is one to fail.
  process.stdout.on("error", ({ code }: NodeJS.ErrnoException) => {
    if (!services.has(process.argv[2] ?? "")) process.exit(code === "EPIPE" ? 0 : 1);
  });
  process.stderr.on("error", () => undefined);

  process.exitCode = await run(process.argv.slice(2), packageVersion(), {
    out: (text) => void process.stdout.write(text),
    err: (text) => void process.stderr.write(text),
    env: process.env,
    isInteractive: process.stderr.isTTY === true,
  });

  // Nothing is left to do. Should a socket or timer still be open, it does not keep the process for long.
  setTimeout(() => process.exit(), 2000).unref();
}
