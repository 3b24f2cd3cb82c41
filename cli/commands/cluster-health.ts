/** `quorate cluster health`: the verdict on a cluster, with one finding in each line. */
import type { Command } from "commander";
import { QuorateError } from "#common/errors";
import type { ClusterHealth } from "#protocol/cluster/health";
import { CommandEnded, exitCodes, type Terminal, toJson } from "../terminal/output.ts";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../input/target.ts";
import { showText } from "#services/rpc/values/value-text";

export function addClusterHealth(cluster: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(cluster.command("health"))
    .description("print a line for each problem and warning; the exit code is 0 only if there is no problem")
    .addHelpText("after", "\nExamples:\n  quorate cluster health\n  quorate cluster health --json\n")
    .action(async (options: TargetOptions) => {
      const health = await withClient(connect, options, terminal.env, (client) =>
        client.health(within(options.timeout)),
      );
      // Like every command, this one ends with UNAVAILABLE if no node answers.
      const silence = health.problems.find(({ kind }) => kind === "no-answer");
      if (silence !== undefined) throw new QuorateError("UNAVAILABLE", silence.message);
      if (options.json === true) terminal.out(`${toJson(health)}\n`);
      else {
        // Warnings go to stderr, so that scripts can compare the output with "healthy".
        terminal.out(
          verdictLines(health)
            .map((line) => `${line}\n`)
            .join(""),
        );
        for (const { message } of health.warnings) terminal.err(`warning: ${showText(message)}\n`);
      }
      if (!health.healthy) throw new CommandEnded(exitCodes.failed);
    });
}

/** Returns the word "healthy", or a line for each problem. */
export function verdictLines({ healthy, problems }: ClusterHealth): string[] {
  return healthy ? ["healthy"] : problems.map(({ message }) => showText(message));
}
