/** `quorate shell`: a session with history and completion, over one client. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import type { Command } from "commander";
import { UsageError } from "#common/coded-error";
import { maxPartitions } from "#protocol/ring/ring";
import { redact } from "#common/secrets";
import type { QuorateClient } from "#services/types/public-types";
import { type ErrorCode, QuorateError } from "#common/errors";
import { isRetryable } from "#services/rpc/call-errors";
import { escapeControls } from "#common/control-characters";
import { commandGroups, withCommandFirst } from "../input/leading-options.ts";
import { CommandEnded, exitCodes, printError, type Terminal } from "../terminal/output.ts";
import { wholeNumber } from "../input/parse.ts";
import { ShellSession, type ShellCommands } from "../shell/session.ts";
import {
  type Connect,
  findTarget,
  type TargetOptions,
  upDirectory,
  withClient,
  within,
  withTargetOptions,
} from "../input/target.ts";
import { isStdinDrained } from "#common/input/input-files";
import { readLines } from "#common/input/lines";
import { localServer } from "#api/wiring/nats-target";
import { parseServers, formatCommandLine } from "#api/wiring/nats-urls";

/** Where lines come from: a person's terminal, or a file. */
export interface ShellInput {
  readonly stream: NodeJS.ReadableStream;
  /** Prompts, history and completion are for people. */
  readonly isTerminal: boolean;
  /** Where the prompt and what is typed are shown. */
  readonly echo: NodeJS.WritableStream;
}

/** Runs a command line, with another client and other places for its output; its exit code. */
export type RunLine = (args: readonly string[], terminal: Terminal, connect: Connect) => Promise<number>;

interface ShellOptions extends TargetOptions {
  readonly n: number;
  readonly r: number;
  readonly w: number;
}

const keptLines = 1000;

export function addShellCommand(
  program: Command,
  terminal: Terminal,
  connect: Connect,
  run: RunLine,
  input: ShellInput,
): void {
  const command = program
    .command("shell")
    .description("a session with history and completion; help lists what it takes");
  const count = wholeNumber(1, maxPartitions);
  withTargetOptions(command)
    .option("--n <count>", "vnodes that a call to the ring asks", count, 3)
    .option("--r <count>", "of which so many must answer a read", count, 3)
    .option("--w <count>", "and so many a write", count, 3);
  command.addHelpText("after", "\nExamples:\n  quorate shell\n  echo 'ring:get({ns, k1}).' | quorate shell\n");
  command.action(async () => {
    const options = command.opts<ShellOptions>();
    const failures = await withClient(connect, options, terminal.env, (client) =>
      converse(client, commandsOf(program), options, terminal, run, input),
    );
    if (failures.length === 0 || input.isTerminal) return;
    printError(terminal, failureOfScript(failures), options.json === true);
    // The exit code is the same for every error, because the other lines have run.
    throw new CommandEnded(exitCodes.failed);
  });
}

/** These commands need nothing but the shell's connection. */
const offered = new Set(["kv", "counter", "ring", "cluster", "locks"]);

function commandsOf(program: Command): ShellCommands {
  const groups = program.commands.filter((command) => offered.has(command.name()));
  return Object.fromEntries(groups.map((group) => [group.name(), group.commands.map((command) => command.name())]));
}

/** A script's error is retryable only if that of every failed line is. An unknown outcome counts before the other retryable errors. */
function failureOfScript(codes: readonly ErrorCode[]): QuorateError {
  const lasting = codes.find((code) => !isRetryable(new QuorateError(code, "")));
  const code = lasting ?? (codes.includes("UNKNOWN_OUTCOME") ? "UNKNOWN_OUTCOME" : (codes[0] as ErrorCode));
  return new QuorateError(code, `${codes.length} of the lines failed; what they said is above`);
}

/** @returns the error codes of the lines that failed. */
async function converse(
  client: QuorateClient,
  commands: ShellCommands,
  options: ShellOptions,
  terminal: Terminal,
  run: RunLine,
  input: ShellInput,
): Promise<ErrorCode[]> {
  if (isStdinDrained()) throw new UsageError("the shell reads its lines from standard input, so --config cannot");
  const { cluster, target, shared } = sharedConnection(client, options, terminal);
  // In a script, a complaint names the line in which its statement begins.
  let lineNumber = 0;
  let firstLine = 0;
  const complain = (text: string): void =>
    input.isTerminal ? terminal.out(shown(text)) : terminal.err(withLine(firstLine, shown(text)));
  const session = new ShellSession({
    commands,
    client,
    counts: { n: options.n, r: options.r, w: options.w },
    ...within(options.timeout),
    run: async (typed) => {
      let text = "";
      const print = (more: string): void => void (text += more);
      // The shell's flags follow the command's name, so that what follows `--` stays a value.
      const words = withCommandFirst(typed);
      const args = words.toSpliced(commandGroups.has(words[0] ?? "") ? 2 : 1, 0, ...target);
      const flags = words.includes("--") ? words.slice(0, words.indexOf("--")) : words;
      if (flags.some((word) => /^--data(?:=|$)/.test(word)))
        return { text: "* a line cannot name another cluster with --data\n", code: "INVALID_ARGUMENT" };
      let notes = "";
      const note = (more: string): void => void (notes += more);
      let code: ErrorCode | undefined;
      const inner: Terminal = {
        onError: (printed) => void (code = printed),
        env: terminal.env,
        out: print,
        err: note,
        stdin: "shell",
        ask: editor && (async (question) => (isClosed ? "" : askIn(editor, question))),
      };
      const exitCode = await run(args, inner, shared);
      // Two failures print no code: a mistyped command, and `cluster health` with a problem.
      if (exitCode !== exitCodes.ok)
        return {
          text: text + notes,
          code: code ?? (exitCode === exitCodes.usage ? "INVALID_ARGUMENT" : "UNAVAILABLE"),
        };
      if (notes !== "") complain(notes);
      return { text };
    },
  });
  const editor: Interface | undefined = input.isTerminal ? openEditor(session, options, input) : undefined;
  // Ctrl-D closes the editor at once, while the lines before it still run. Node.js 24 throws if it is used after that.
  let isClosed = false;
  editor?.once("close", () => (isClosed = true));
  const prompt = { count: 1, text: (): string => (session.isOpen ? "... " : `(${cluster})${prompt.count}> `) };
  const failures: ErrorCode[] = [];
  const ask = (): void => {
    if (isClosed) return;
    editor?.setPrompt(prompt.text());
    editor?.prompt();
  };
  ask();
  for await (const line of editor ?? readLines("standard input", input.stream)) {
    lineNumber += 1;
    if (!session.isOpen) firstLine = lineNumber;
    const evaluated = await session.evaluate(line);
    if (evaluated.kind === "quit") break;
    if (evaluated.kind !== "more") {
      prompt.count += line.trim() === "" ? 0 : 1;
      if (evaluated.kind === "failed") complain(evaluated.text);
      else terminal.out(evaluated.text);
      if (evaluated.kind === "failed") failures.push(evaluated.code);
    }
    ask();
  }
  if (isClosed) input.echo.write("\n");
  editor?.close();
  if (!session.isOpen) return failures;
  complain("* the input ends inside a statement, which was not run: a statement ends with a dot\n");
  return [...failures, "INVALID_ARGUMENT"];
}

/** Returns the flags that each line gets, and the `connect` that gives it the shell's client. */
function sharedConnection(
  client: QuorateClient,
  options: ShellOptions,
  terminal: Terminal,
): { readonly cluster: string; readonly target: readonly string[]; readonly shared: Connect } {
  const { servers = localServer, cluster } = findTarget(options, terminal.env);
  const urls = parseServers(servers).urls.join(",");
  const timeout = options.timeout === undefined ? [] : ["--timeout", String(options.timeout)];
  const target = ["--nats", urls, "--cluster", cluster, ...timeout, ...(options.json === true ? ["--json"] : [])];
  // Every line runs on the shell's connection, so a line that names another one must not run.
  const shared: Connect = async (wanted) => {
    if (wanted.servers !== urls || wanted.cluster !== cluster || (wanted.user ?? wanted.config) !== undefined)
      throw new UsageError(
        `this shell is connected to cluster ${cluster} at ${urls}: a line cannot name another connection`,
      );
    return { ...client, close: async () => undefined };
  };
  return { cluster, target, shared };
}

function shown(complaint: string): string {
  return escapeControls(redact(complaint));
}

/** An error of `--json` stays one JSON object. */
function withLine(line: number, text: string): string {
  return text.startsWith('{"error":') ? `{"line":${line},${text.slice(1)}` : `line ${line}: ${text}`;
}

function askIn(editor: Interface, question: string): Promise<string> {
  return new Promise((resolve) => {
    const end = (answer = ""): void => {
      editor.off("close", end);
      resolve(answer);
    };
    editor.once("close", end).question(question, end);
  });
}

/** The line is masked as a whole first, because a configuration may contain spaces. */
function withoutSecrets(line: string): string {
  const closedUp = redact(line).replaceAll(/(--(?:source-)?nats)\s+/g, "$1 ");
  return formatCommandLine(closedUp.split(" "));
}

/** History is kept beside `up.json`, where there is such a directory. */
function openEditor(session: ShellSession, { data = upDirectory }: ShellOptions, input: ShellInput): Interface {
  const file = join(data, "shell-history");
  const isKept = existsSync(data);
  const history = isKept && existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n").slice(-keptLines) : [];
  const lines = createInterface({
    input: input.stream,
    output: input.echo,
    terminal: true,
    history: history.reverse(),
    historySize: keptLines,
    completer: (line: string) => session.complete(line),
  });
  const keep = (line: string): void => appendFileSync(file, `${withoutSecrets(line)}\n`, { mode: 0o600 });
  if (isKept) lines.on("line", (line) => line.trim() !== "" && keep(line));
  // Ctrl-C leaves the statement, twice on an empty line the shell.
  lines.on("SIGINT", () => {
    if (lines.line === "" && !session.isOpen) return lines.close();
    session.abandon();
    input.echo.write("\n");
    // As Ctrl-E and Ctrl-U: an empty line.
    lines.write(null, { ctrl: true, name: "e" });
    lines.write(null, { ctrl: true, name: "u" });
    return lines.prompt();
  });
  return lines;
}
