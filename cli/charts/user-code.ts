/** Protects a command from the side effects of the source files that it loads. */
import { closeSync } from "node:fs";
import { QuorateError } from "#common/errors";
import { exitCodes, printError, type Terminal } from "../terminal/output.ts";
import { withOneCompiler } from "#coverage/project/loader/compiler";
import { watchForStalls } from "#coverage/project/watchdog";
import { blocked } from "#coverage/side-effects/block";
import { withoutCommands } from "#common/ci-commands";
import { withoutSecrets } from "#coverage/engine/secrets";

/** Whether the command has said why it ends the process. */
let isReported = false;

/** Makes a message safe that may quote the user's values. */
export const fitForLogs = (text: string): string => withoutCommands(withoutSecrets(text));

function ignore(): void {
  // Errors in the timers and promises of a user's file do not concern the command.
}

/**
 * Like `withUserCode`, but also blocks files, processes and the network, unless `flags` allow them. The command fails
 * if the user's code does not return.
 */
export async function withBlockedUserCode<T>(
  target: string,
  flags: { readonly allowSideEffects?: true; readonly json?: true },
  terminal: Terminal,
  work: () => Promise<T>,
): Promise<T> {
  terminal.reserveOut?.();
  const unwatch = watchForStalls((reason) => {
    printError(terminal, new QuorateError("CONFIG", fitForLogs(`${target}: ${reason}`)), flags.json === true);
    isReported = true;
    // Node.js would add that it waits for a debugger, by which it means the watchdog.
    closeSync(2);
    process.exit(exitCodes.failed);
  });
  try {
    return await withOneCompiler(() =>
      withUserCode(target, terminal, flags.allowSideEffects === true ? work : () => blocked(work)),
    );
  } finally {
    unwatch();
  }
}

/**
 * Runs `work` with a silent console. If the user's code ends the process first, the command says so, and exits
 * with 1.
 */
export async function withUserCode<T>(target: string, terminal: Terminal, work: () => Promise<T>): Promise<T> {
  const onExit = (): void => {
    if (isReported) return;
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
  } catch (error) {
    if (error instanceof Error) Reflect.set(error, "message", fitForLogs(String(error.message)));
    throw error;
  } finally {
    process.off("exit", onExit);
    for (const [name, original] of originals) console[name] = original as never;
  }
}
