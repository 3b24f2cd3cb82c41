/** Protects a command from the side effects of the source files that it loads. */
import type { Terminal } from "../terminal/output.ts";
import { blocked } from "#coverage/side-effects/block";

/** The exit code of Node.js when a top-level `await` never settles. */
const unsettledCode = 13;

function ignore(): void {
  // Errors in the timers and promises of a user's file do not concern the command.
}

/**
 * Like `withUserCode`, but also blocks files, processes and the network, unless `flags` allow them.
 */
export function withBlockedUserCode<T>(
  target: string,
  flags: { readonly allowSideEffects?: true },
  terminal: Terminal,
  work: () => Promise<T>,
): Promise<T> {
  return withUserCode(target, terminal, flags.allowSideEffects === true ? work : () => blocked(work));
}

/**
 * Runs `work` with a silent console. If the user's code ends the process first, the command fails instead of exiting
 * with 0.
 */
export async function withUserCode<T>(target: string, terminal: Terminal, work: () => Promise<T>): Promise<T> {
  const onExit = (code: number): void => {
    if (code !== 0 && code !== unsettledCode) return;
    terminal.err(
      `error: ${target} has ended this process, or waits for something that never comes: ` +
        "export the machine from a file that only declares it\n",
    );
    process.exitCode = 1;
  };
  const names = ["log", "info", "debug", "warn", "error", "trace", "table", "group", "dir"] as const;
  const originals = names.map((name) => [name, console[name]] as const);
  for (const name of names) console[name] = () => undefined;
  if (!process.listeners("unhandledRejection").includes(ignore)) {
    process.on("unhandledRejection", ignore);
    process.on("uncaughtException", ignore);
  }
  process.on("exit", onExit);
  try {
    return await work();
  } finally {
    process.off("exit", onExit);
    for (const [name, original] of originals) console[name] = original as never;
  }
}
