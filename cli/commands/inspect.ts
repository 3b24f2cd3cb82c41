/** `quorate inspect`: its options; cli/inspect/inspect.ts does the work. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { Terminal } from "../terminal/output.ts";
import { listItems, name, wholeNumber } from "../input/parse.ts";
import { withNatsFlags } from "../input/target.ts";
import { refuseFlags, warnOfFlags } from "../input/unused-flags.ts";
import type { InspectOptions } from "../inspect/options.ts";

/** Resolves when it was told to stop. */
export type Inspect = (options: InspectOptions, terminal: Terminal) => Promise<void>;

export function addInspectCommand(program: Command, terminal: Terminal, inspect: Inspect | undefined): void {
  const command = program
    .command("inspect")
    .description("show a running cluster, a recording or your own statecharts in the browser")
    .argument("[file]", "FILE or FILE#EXPORT: try its machine in the browser, without a program");
  withNatsFlags(command)
    .option("--cluster <name>", "the cluster (else: that of --config, QUORATE_CLUSTER or quorate up, else demo)", name)
    .option("--data <dir>", 'the directory of a cluster that "quorate up" runs (else: .quorate)')
    .option(
      "--port <port>",
      "the page's port; 0 takes a free one (default: 7070 if it is free)",
      wholeNumber(0, 65_535),
    )
    .option("--host <address>", "the interface to listen on", "127.0.0.1")
    .addOption(
      new Option("--recording <file>", "play a recording that the page saved or that simulate --out wrote").conflicts([
        "nats",
        "cluster",
        "controls",
      ]),
    )
    .addOption(
      new Option("--app", "show the XState actors of browser tabs that connect").conflicts([
        "nats",
        "cluster",
        "recording",
        "counts",
      ]),
    )
    .option("--new-key", "with --app: replace the key in the server address, which otherwise stays the same")
    .option("--counts <file>", "show the counts of coverage --counts as heat on the charts")
    .option("--controls", "let the page write keys, operate and delete actors, and step leaders down")
    .option("--show-values", "show the values of keys, not only their length")
    .option("--finding <id>", "with FILE: play this finding of quorate check", findingId)
    .option("--out <dir>", "with FILE: where a saved path is written as a test (else: beside FILE)")
    .addOption(
      new Option("--runner <name>", "with FILE: the runner of saved tests (else: the project's)").choices([
        "vitest",
        "jest",
        "node:test",
      ]),
    )
    .option("--conditions <list>", "with FILE: conditions of package imports, for TypeScript files", listItems)
    .option("--allow-side-effects", "with FILE: let its code write files, start processes and reach the network")
    .option("--json", "print JSON lines, errors too");
  command.addHelpText(
    "after",
    `
Examples:
  quorate inspect src/door.ts                      click through a machine; it is redrawn when you save
  quorate inspect                                  the cluster that "quorate up" runs here
  quorate inspect --nats nats://127.0.0.1:4222 --cluster demo --port 7071
  quorate inspect --recording failure/seed-17.ndjson
  quorate inspect --app                            for quorate/inspector/browser, or Stately's createWebSocketInspector
  quorate inspect --counts all.json                what the recordings of "quorate coverage --counts all.json" never did

Prints the page's address, which carries its key. Ctrl-C ends it.
`,
  );
  command.action(async (file: string | undefined) => {
    if (inspect === undefined) throw new QuorateError("CONFIG", "this build cannot inspect");
    const options = command.opts<InspectOptions>();
    if (options.app !== true) refuseFlags(command, ["newKey"], "without --app");
    if (file === undefined) refuseFlags(command, ["finding"], "without FILE");
    if (file === undefined)
      warnOfFlags(command, ["out", "runner", "conditions", "allowSideEffects"], "without FILE", terminal);
    else refuseFlags(command, ["app", "recording", "counts", "nats", "cluster"], "with FILE");
    if (file !== undefined || options.app === true || options.recording !== undefined)
      warnOfFlags(command, ["config", "user", "data", "controls", "showValues"], "without a cluster", terminal);
    await inspect(file === undefined ? options : { ...options, file: await onlyChart(file) }, terminal);
  });
}

async function onlyChart(pattern: string): Promise<string> {
  const { expandCharts } = await import("#coverage/project/globs");
  const [file = pattern, ...others] = expandCharts([pattern], () => undefined);
  if (others.length > 0)
    throw new UsageError(`inspect takes one file, and ${pattern} matches ${others.length + 1}, such as ${file}`);
  return file;
}

function findingId(text: string): string {
  if (!/^[\da-f]{8}(@\d{1,4}(\.\d+)?)?$/.test(text))
    throw new InvalidArgumentError("an id that quorate check has printed is wanted.");
  return text;
}
