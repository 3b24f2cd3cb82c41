/** Parses a command line, runs it, and turns every end into one exit code. */
import { Command, CommanderError } from "commander";
import { CommandEnded, exitCodeOf, exitCodes, printError, type Terminal, UsageError } from "./output.ts";

/** @returns the exit code; everything is printed by then. */
export async function runProgram(
  args: readonly string[],
  version: string,
  terminal: Terminal,
  addCommands: (program: Command) => Promise<void>,
): Promise<number> {
  const json = args.includes("--json");
  const usageErrors: string[] = [];
  const program = new Command("quorate");
  program
    .description("Linearizable key/value consensus for Node.js over NATS")
    .version(version, "--version", "print the version")
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({ writeOut: terminal.out, writeErr: (text) => void usageErrors.push(text) });
  await addCommands(program);
  try {
    await program.parseAsync(args, { from: "user" });
    return exitCodes.ok;
  } catch (error) {
    if (error instanceof CommandEnded) return error.exitCode;
    if (!(error instanceof CommanderError)) {
      printError(terminal, error, json);
      return exitCodeOf(error);
    }
    if (error.exitCode === 0) return exitCodes.ok;
    reportUsage(usageErrors.join(""), error, json, terminal);
    return exitCodes.usage;
  }
}

/** Commander has written its complaint, suggestion included, or the help of a command that needs a subcommand. */
function reportUsage(usageErrors: string, error: CommanderError, json: boolean, terminal: Terminal): void {
  const isHelp = error.code === "commander.help";
  if (!json) return terminal.err(isHelp ? usageErrors : `${usageErrors.trimEnd()}\n`);
  const message = isHelp
    ? "a subcommand is missing; see --help"
    : usageErrors
        .trim()
        .replace(/^error: /, "")
        .replaceAll("\n", " ");
  printError(terminal, new UsageError(message), true);
}
