/** `quorate kv clear`: deletes all keys with a prefix. */
import type { Command } from "commander";
import { bulkCallsOf } from "#services/client/bulk-calls";
import { type Terminal, toJson, UsageError } from "../output.ts";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../target.ts";
import { Progress } from "./progress-bar.ts";
import { checkUserEnsemble } from "./user-data.ts";

interface ClearOptions extends TargetOptions {
  readonly all?: true;
}

export function addKvClear(kv: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(kv.command("clear"))
    .description("delete all keys with a prefix, one by one")
    .argument("<ensemble>", "name of the ensemble")
    .argument("[prefix]", "what the keys begin with", "")
    .option("--all", "delete all keys of the ensemble")
    .addHelpText("after", "\nExamples:\n  quorate kv clear demo jobs/\n  quorate kv clear demo --all\n")
    .action(async (ensemble: string, prefix: string, options: ClearOptions) => {
      checkUserEnsemble(ensemble);
      // An empty prefix is what a shell passes for a variable that is not set.
      if ((prefix === "") !== (options.all === true))
        throw new UsageError("kv clear takes either a prefix that is not empty, or --all");
      const progress = new Progress(terminal, options);
      const deleted = await withClient(connect, options, terminal.env, (client) => {
        const calls = bulkCallsOf(client.ensemble(ensemble));
        progress.begin(`clearing ${ensemble}`);
        return progress.during(() => calls.clear({ prefix }, within(options.timeout), (count) => progress.add(count)));
      });
      terminal.out(options.json === true ? `${toJson({ deleted })}\n` : `deleted ${deleted} entries\n`);
    });
}
