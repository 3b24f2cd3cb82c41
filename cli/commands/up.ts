/** `quorate up`: its options; cli/up/up.ts does the work. */
import { existsSync } from "node:fs";
import { type Command, Option } from "commander";
import { UsageError } from "#common/coded-error";
import { isName } from "#protocol/identifiers";
import { confirm, withYesFlag } from "../terminal/confirm.ts";
import type { Terminal } from "../terminal/output.ts";
import { name, oneOf, settingOption, wholeNumber } from "../input/parse.ts";
import { namedCluster, namedServers, upDirectory } from "../input/target.ts";
import { parseServers } from "#api/wiring/nats-urls";
import { showText } from "#services/rpc/values/value-text";
import { warnOfFlags } from "../input/unused-flags.ts";
import type { UpOptions } from "../up/options.ts";

/** Resolves when everything has stopped. */
export type Up = (options: UpOptions, terminal: Terminal) => Promise<void>;

export function addUpCommand(program: Command, terminal: Terminal, up: Up): void {
  const command = program
    .command("up")
    .description("run a cluster on this machine: NATS if none is named, one process a node, an ensemble demo")
    .option("--nodes <count>", "how many nodes (default: 3, or as many as the data holds)", wholeNumber(1, 16))
    .option("--cluster <name>", "the cluster's name (default: demo, or that of the data)", name)
    .option("--data <dir>", "where everything is kept", upDirectory)
    .option("--port <port>", "the inspector's port (default: 7070 if it is free)", wholeNumber(0, 65_535))
    .addOption(new Option("--nats <urls>", "use these NATS servers (also: NATS_URL)").conflicts("embedded"))
    .option("--config <file>", "a JSON file with servers and credentials (else QUORATE_CONFIG)")
    .option("--embedded", "no NATS: all nodes in this process, out of reach for other commands")
    .option("--fresh", "remove the data of the cluster before")
    .option("--no-inspector", "without the inspector page")
    .option("--controls", "the page may write keys, kill, pause and cut off nodes (default)")
    .option("--no-controls", "the page only reads")
    .option("--show-values", "the page shows the values of keys, not only their length")
    .option("--set <name=value>", "a setting of docs/reference/SETTINGS.md for all nodes; repeatable", settingOption)
    .option("--log-level <level>", "of the nodes' logs", oneOf(["debug", "info", "warn", "error", "silent"]), "info")
    .option("--json", "print JSON lines, errors too");
  withYesFlag(command);
  command.addHelpText(
    "after",
    `
Examples:
  quorate up                              three nodes on a NATS server of their own, data in .quorate
  quorate up --nodes 5 --data /tmp/five
  quorate up --nats nats://127.0.0.1:4222 --fresh

Prints "ready" when the ensemble demo serves. Ctrl-C stops everything; the data stays for the next "quorate up".
`,
  );
  command.action(async () => {
    const options = command.opts<UpOptions>();
    if (!options.inspector) warnOfFlags(command, ["port", "controls", "showValues"], "with --no-inspector", terminal);
    // A wrong configuration is refused before --fresh removes any data.
    const servers = options.embedded === true ? undefined : namedServers(options, terminal.env);
    if (servers !== undefined) parseServers(servers);
    const cluster = namedCluster(options, terminal.env);
    if (cluster !== undefined && !isName(cluster))
      throw new UsageError("the cluster of QUORATE_CLUSTER or of the configuration is not a name");
    if (options.fresh === true && existsSync(options.data))
      await confirm(terminal, options, `Delete the data of the cluster in ${showText(options.data)}?`);
    await up({ ...options, ...(cluster === undefined ? {} : { cluster }) }, terminal);
  });
}
