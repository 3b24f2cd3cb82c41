/** Parses a command line, runs it, and turns every end into one exit code. */
import { Command, CommanderError } from "commander";
import { UsageError } from "#common/coded-error";
import { objectionTo } from "../input/places.ts";
import { redact } from "#common/secrets";
import { escapeControls } from "#common/control-characters";
import { formWithEnsemble } from "../input/ensemble-form.ts";
import { CommandEnded, exitCodeOf, exitCodes, printError, type Terminal } from "../terminal/output.ts";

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
    .hook("preAction", (_, command) => checkArguments(command, args))
    .configureOutput({ writeOut: terminal.out, writeErr: (text) => void usageErrors.push(text) });
  await addCommands(program);
  ignoreCaseOfChoices(program);
  try {
    await program.parseAsync(args, { from: "user" });
    return exitCodes.ok;
  } catch (error) {
    if (error instanceof CommandEnded) return error.exitCode;
    if (!(error instanceof CommanderError)) {
      printError(terminal, error, json, args);
      return exitCodeOf(error);
    }
    if (error.exitCode === 0) return exitCodes.ok;
    if (error.code === "commander.excessArguments") usageErrors.push(excessHint(program));
    const complaint = usageErrors.join("");
    const hint =
      kvHint(args, complaint) ?? (error.code === "commander.unknownCommand" ? hintFor(program, args, complaint) : "");
    reportUsage(escapeControls(withoutValues(complaint)) + hint, error, json, terminal);
    return exitCodes.usage;
  }
}

function ignoreCaseOfChoices(command: Command): void {
  for (const option of command.options) {
    const { argChoices: choices, parseArg: check } = option;
    if (choices === undefined || check === undefined) continue;
    option.argParser((text, before) =>
      check(choices.find((choice) => choice.toLowerCase() === text.trim().toLowerCase()) ?? text, before),
    );
  }
  command.commands.forEach(ignoreCaseOfChoices);
}

/** Returns the command for a form of `kv` that other stores have, if Commander has refused that form. */
function kvHint([group, name]: readonly string[], complaint: string): string | undefined {
  if (group !== "kv") return undefined;
  if (name === "get" && /^error: unknown option '--(prefix|recurse)\b/.test(complaint))
    return "(To read all keys with a prefix, use quorate kv list ENSEMBLE PREFIX)\n";
  if (name?.toLowerCase() === "add")
    return "(Did you mean quorate kv put, or kv create for a key that must not exist?)\n";
  return undefined;
}

/** The names that other tools have for a command of `kv`. */
const foreignNames: ReadonlyMap<string, string> = new Map([
  ["set", "put"],
  ["remove", "delete"],
  ["keys", "list"],
  ["txn", "commit"],
]);

/**
 * Commander suggests only similar names on the same level. This also finds a subcommand that was typed without its
 * group.
 */
function hintFor(program: Command, [first = "", second = ""]: readonly string[], complaint: string): string {
  const typed = (first === "kv" ? second : first).toLowerCase();
  const name = foreignNames.get(typed) ?? typed;
  const group = program.commands.find(({ commands }) =>
    commands.some((command) => [command.name(), ...command.aliases()].includes(name)),
  );
  if (group === undefined) return "";
  return `(${complaint.includes("Did you mean") ? "Or" : "Did you mean"} quorate ${group.name()} ${name}?)\n`;
}

/** An excess argument is often an ensemble, because the commands of `kv` take one there. */
function excessHint(command: Command): string {
  const inner = command.commands.find((one) => one.name() === command.args[0]);
  if (inner !== undefined) return excessHint(inner);
  const usesDefault = command.getOptionValueSource("ensemble") === "default";
  return usesDefault ? `(To name an ensemble, use ${formWithEnsemble(command)})\n` : "";
}

/** These commands only read or remove what their arguments name, so a key that has U+FFFD stays within reach. */
const readersAndRemovers = /^(?:get|read|settle|list|keys|watch|export|locks|history|delete|safe-delete|clear)$/;

function checkArguments(command: Command, args: readonly string[]): void {
  // Node.js has decoded the arguments already, so this character is the only trace of other bytes.
  if (!readersAndRemovers.test(command.name()) && args.some((argument) => argument.includes("\ufffd")))
    throw new UsageError(
      "an argument is not valid UTF-8, or has U+FFFD: save the script as UTF-8. A value can also come from --file",
    );
  for (const option of command.options) {
    const objection = objectionTo(option, command.getOptionValue(option.attributeName()));
    if (objection !== undefined) throw new UsageError(`${option.long} ${objection}`);
  }
}

/**
 * Commander quotes what it does not understand, which may be a secret: `--password=x`, `-px`, or a token in the place
 * of another value.
 */
function withoutValues(complaint: string): string {
  return complaint
    .replace(/^(error: option '[^']*') argument '.*' is invalid\./s, "$1 has an invalid argument.")
    .replace(
      /^(error: unknown option) '(--[a-z][a-z-]{0,30}(?=[=' :])|-[a-z]|).*'(?=\n)/is,
      (_, start: string, flag: string) => (flag === "" ? start : `${start} '${flag}'`),
    )
    .replace(/^(error: unknown command) '(?![a-z-]{1,16}'\n).*'(?=\n)/s, "$1");
}

/** Commander has written its complaint, suggestion included, or the help of a command that needs a subcommand. */
function reportUsage(usageErrors: string, error: CommanderError, json: boolean, terminal: Terminal): void {
  const isHelp = error.code === "commander.help";
  if (!json) return terminal.err(isHelp ? usageErrors : `${redact(usageErrors.trimEnd())}\n`);
  const message = isHelp
    ? "a subcommand is missing; see --help"
    : usageErrors
        .trim()
        .replace(/^error: /, "")
        .replaceAll("\n", " ");
  printError(terminal, new UsageError(message), true);
}
