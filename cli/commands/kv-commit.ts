/** `quorate kv commit`: checks and writes of several keys, as one atomic commit. */
import type { Command } from "commander";
import { UsageError } from "#common/coded-error";
import { addParts, type CommitParts } from "#gateway/writes";
import { type Terminal, table } from "../terminal/output.ts";
import { storeNamed } from "#services/client/stores";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../input/target.ts";
import { showText, valueJson } from "#services/rpc/values/value-text";
import { commitExample, readCommitInput } from "../input/commit-input.ts";
import { checkUserEnsemble } from "../input/user-data.ts";

const help = `
The commit is one JSON object with the arrays "checks" and "writes":
  {"key":K,"version":V}            a check: the key must have this version, or must not exist if V is null
  {"key":K,"value":X,"ttlMs":MS}   a write; "ttlMs" is optional, and so are "keepTtl" and "type": json, text, bytes or tagged
  {"key":K,"delete":true}          a delete

Examples:
  echo '${commitExample}' | quorate kv commit demo
  quorate kv commit demo commit.json --json
`;

export function addKvCommit(kv: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(kv.command("commit"))
    .description("apply several writes if all checks hold, or else none; reads JSON from a file or standard input")
    .argument("<ensemble>", "name of the ensemble")
    .argument("[file]", "the commit; - or none is standard input")
    .option("--file <file>", "the same as the argument")
    .addHelpText("after", help)
    .action(async (ensemble: string, file: string | undefined, options: TargetOptions & { readonly file?: string }) => {
      checkUserEnsemble(ensemble);
      if (file !== undefined && options.file !== undefined) throw new UsageError("kv commit takes one file");
      if (file?.trimStart().startsWith("{") === true)
        throw new UsageError("kv commit takes the commit on standard input or as a file, not as an argument");
      const input = readCommitInput(file ?? options.file ?? "-", options, terminal);
      const { versions } = await withClient(connect, options, terminal.env, async (client) =>
        addParts((await storeNamed(client, ensemble, within(options.timeout))).atomic(), input).commit(
          within(options.timeout),
        ),
      );
      terminal.out(
        options.json === true
          ? `${valueJson({ versions: Object.fromEntries(versions) })}\n`
          : formatResult(input, versions),
      );
    });
}

function formatResult({ writes }: CommitParts, versions: ReadonlyMap<string, string>): string {
  if (writes.length === 0) return "all checks hold\n";
  return table(writes.map(({ key }) => [showText(key), versions.get(key) ?? "deleted"]));
}
