/** `quorate kv commit`: checks and writes of several keys, as one atomic commit. */
import type { Command } from "commander";
import type { Atomic } from "#machines/protocol/public-types";
import { type Terminal, table } from "../output.ts";
import { type Connect, findTarget, type TargetOptions, withClient, within, withTargetOptions } from "../target.ts";
import { showText, valueJson } from "../value-text.ts";
import { commitExample, type CommitInput, readCommitInput } from "./commit-input.ts";
import { checkUserEnsemble } from "./user-data.ts";

const help = `
Standard input is one JSON object with the arrays "checks" and "writes":
  {"key":K,"version":V}            a check: the key must have this version, or must not exist if V is null
  {"key":K,"value":X,"ttlMs":MS}   a write; "ttlMs" is optional
  {"key":K,"delete":true}          a delete

Examples:
  echo '${commitExample}' | quorate kv commit demo
  quorate kv commit demo --json < commit.json
`;

export function addKvCommit(kv: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(kv.command("commit"))
    .description("apply several writes if all checks hold, or else none; reads JSON from standard input")
    .argument("<ensemble>", "name of the ensemble")
    .addHelpText("after", help)
    .action(async (ensemble: string, options: TargetOptions) => {
      checkUserEnsemble(ensemble);
      // The configuration is read first, so that `readCommitInput` can detect `--config -`.
      findTarget(options, terminal.env);
      const input = readCommitInput();
      const { versions } = await withClient(connect, options, terminal.env, (client) =>
        addParts(client.ensemble(ensemble).atomic(), input).commit(within(options.timeout)),
      );
      terminal.out(
        options.json === true
          ? `${valueJson({ versions: Object.fromEntries(versions) })}\n`
          : formatResult(input, versions),
      );
    });
}

function addParts(atomic: Atomic, { checks, writes }: CommitInput): Atomic {
  for (const { key, version } of checks) atomic.check(key, version);
  for (const write of writes)
    if (write.isDelete) atomic.delete(write.key);
    else atomic.put(write.key, write.value, write.ttlMs === undefined ? {} : { ttlMs: write.ttlMs });
  return atomic;
}

function formatResult({ writes }: CommitInput, versions: ReadonlyMap<string, string>): string {
  if (writes.length === 0) return "all checks hold\n";
  return table(writes.map(({ key }) => [showText(key), versions.get(key) ?? "deleted"]));
}
