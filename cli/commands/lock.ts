/** `quorate lock` and `quorate elect`: run another command only while this machine holds a lock, or leads. */
import { type ChildProcess, spawn } from "node:child_process";
import { constants, hostname } from "node:os";
import process from "node:process";
import type { Command } from "commander";
import { QuorateError } from "#machines/protocol/errors";
import { isPassing } from "#services/client/call-errors";
import type { EnsembleClient, Lock, Term } from "#services/client/public-types";
import { CommandEnded, type Terminal, UsageError } from "../output.ts";
import { jsonOrText, wholeNumber } from "../parse.ts";
import { endTree } from "./process-tree.ts";
import { type Connect, type TargetOptions, withClient, withTargetOptions } from "../target.ts";

interface LockFlags extends TargetOptions {
  readonly ensemble: string;
  readonly ttl: number;
  readonly wait?: number;
  readonly shared?: true;
  readonly value?: unknown;
}

/** A command that does not end on SIGTERM is killed then. */
const killTimeoutMs = 10_000;
/** Who waits for longer is told what for. */
const quietMs = 1000;
/** Before a machine that could not campaign tries again. */
const retryMs = 1000;

const lockHelp = `
The command runs while the lock is held. Its number is in QUORATE_FENCING_TOKEN, and grows each time. If the lock is lost, the command gets
SIGTERM, and SIGKILL 10 seconds later. On Linux, so does all that it has started. The exit code is that of the command.

Examples:
  quorate lock nightly -- node report.js
  quorate lock nightly --wait 0 -- node report.js      does nothing if somebody else holds it
`;

const electHelp = `
All machines run this, and one of them runs the command. If it stops, another one takes over.

Example:
  quorate elect scheduler -- node scheduler.js
`;

export function addLockCommands(program: Command, terminal: Terminal, connect: Connect): void {
  common(program.command("lock"), "run a command while a lock is held")
    .option(
      "--wait <ms>",
      "give up after this time; 0 does not wait (else: as long as it takes)",
      wholeNumber(0, 2 ** 31 - 1),
    )
    .option("--shared", "keep out only those who want the lock for themselves")
    .addHelpText("after", lockHelp)
    .action(async (name: string, command: string[], options: LockFlags) =>
      withClient(connect, options, terminal.env, async (client) =>
        runLocked(client.ensemble(options.ensemble), name, command, options, terminal),
      ),
    );
  common(program.command("elect"), "run a command while this machine leads")
    .option("--value <value>", "what others see of this leader; default the name of the machine", jsonOrText)
    .addHelpText("after", electHelp)
    .action(async (name: string, command: string[], options: LockFlags) =>
      withClient(connect, options, terminal.env, async (client) =>
        runElected(client.ensemble(options.ensemble), name, command, options, terminal),
      ),
    );
}

function common(command: Command, does: string): Command {
  return withTargetOptions(command)
    .description(does)
    .argument("<name>", "of the lock, or of the election")
    .argument("<command...>", "after --: what is run, with its arguments")
    .option("--ensemble <name>", "where the lock is kept", "demo")
    .option("--ttl <ms>", "how long it is kept for a machine that is gone", wholeNumber(3000, 86_400_000), 10_000);
}

async function runLocked(
  ensemble: EnsembleClient,
  name: string,
  command: readonly string[],
  { ttl, wait, shared }: LockFlags,
  terminal: Terminal,
): Promise<never> {
  const lock = await untilSignal(async (signal) => {
    const session = await ensemble.session({ ttlMs: ttl, signal });
    const noticeTimer = setTimeout(() => terminal.err(`waiting for the lock ${name}\n`), quietMs);
    return ensemble
      .acquire(name, {
        session,
        signal,
        mode: shared === true ? "shared" : "exclusive",
        ...(wait === undefined ? {} : wait === 0 ? { ifAvailable: true } : { timeoutMs: wait }),
      })
      .finally(() => clearTimeout(noticeTimer));
  });
  if (lock === undefined)
    throw new QuorateError("TIMEOUT", `somebody else holds the lock ${name}: the command was not run`);
  const code = await runWhile(lock, command);
  if (code === null) throw new QuorateError("LOCK_LOST", `the lock ${name} was lost, and the command was ended`);
  await lock.release();
  throw new CommandEnded(code);
}

async function runElected(
  ensemble: EnsembleClient,
  name: string,
  command: readonly string[],
  { ttl, value = `${hostname()} ${process.pid}` }: LockFlags,
  terminal: Terminal,
): Promise<never> {
  const campaign = async (signal: AbortSignal): Promise<Term> => {
    const session = await ensemble.session({ ttlMs: ttl, signal });
    return ensemble.election(name).campaign({ session, value, signal });
  };
  for (;;) {
    const term = await untilSignal(campaign).catch(async (error: unknown) => {
      if (!isPassing(error)) throw error;
      terminal.err(`not elected: ${(error as Error).message}; trying again\n`);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    });
    if (term === undefined) continue;
    terminal.err(`elected: term ${term.fencingToken}\n`);
    const code = await runWhile(term, command);
    if (code !== null) {
      await term.release();
      throw new CommandEnded(code);
    }
    terminal.err("the term was lost, and the command was ended\n");
  }
}

/** Who is stopped while it waits leaves the queue: otherwise the lock would be granted to nobody. @throws CommandEnded */
async function untilSignal<T>(wait: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const stopping = new AbortController();
  const stop = (name: NodeJS.Signals): void => stopping.abort(new CommandEnded(codeOf(name)));
  process.on("SIGTERM", stop).on("SIGHUP", stop).on("SIGINT", stop);
  try {
    return await wait(stopping.signal);
  } catch (error) {
    stopping.signal.throwIfAborted();
    throw error;
  } finally {
    process.off("SIGTERM", stop).off("SIGHUP", stop).off("SIGINT", stop);
  }
}

/** @returns its exit code; null when the lock was lost. @throws UsageError when it cannot be run. */
async function runWhile(lock: Lock, [file = "", ...args]: readonly string[]): Promise<number | null> {
  const child = spawn(file, args, {
    stdio: "inherit",
    env: { ...process.env, QUORATE_FENCING_TOKEN: lock.fencingToken.toString() },
  });
  let ending: Promise<void> | undefined;
  const end = (): void => {
    if (child.pid !== undefined) ending = endTree(child.pid, killTimeoutMs);
  };
  const pass = (signal: NodeJS.Signals): void => void child.kill(signal);
  // A terminal sends Ctrl-C to both.
  const interrupt = (): void => void (process.stdin.isTTY === true || child.kill("SIGINT"));
  lock.signal.addEventListener("abort", end, { once: true });
  process.on("SIGTERM", pass).on("SIGHUP", pass).on("SIGINT", interrupt);
  try {
    const code = await exitOf(child, file);
    await ending;
    return ending === undefined ? code : null;
  } finally {
    lock.signal.removeEventListener("abort", end);
    process.off("SIGTERM", pass).off("SIGHUP", pass).off("SIGINT", interrupt);
  }
}

/** As a shell says it. */
function codeOf(signal: NodeJS.Signals | null): number {
  return 128 + (signal === null ? 0 : constants.signals[signal]);
}

function exitOf(child: ChildProcess, file: string): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once("error", (error) =>
      reject(
        new UsageError(
          `${file} cannot be run: ${error.message}. The command follows the name; an ensemble needs --ensemble`,
        ),
      ),
    );
    child.once("exit", (code, signal) => resolve(code ?? codeOf(signal)));
  });
}
