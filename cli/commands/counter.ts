/** `quorate counter`: adds to, reads and deletes a counter. */
import type { Command } from "commander";
import { maxTtlMs } from "#protocol/operations/expiry";
import { storeNamed } from "#services/client/stores";
import { checkKey, checkOnce } from "#services/rpc/arguments";
import type { Counter } from "#services/types/public-types";
import { durationWithUnit, wholeNumber } from "../input/parse.ts";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../input/target.ts";
import { checkUserEnsemble } from "../input/user-data.ts";
import type { Terminal } from "../terminal/output.ts";

interface Flags extends TargetOptions {
  readonly by: number;
  readonly ttl?: number;
  readonly once?: string;
}

export function addCounterCommand(program: Command, terminal: Terminal, connect: Connect): void {
  const group = program.command("counter").description("add to, read and delete counters");
  group.addHelpText("after", "\nExample:\n  quorate counter add demo visits\n");
  const add = (verb: string, does: string, run: (counter: Counter, flags: Flags) => Promise<number | void>): Command =>
    withTargetOptions(group.command(verb))
      .description(does)
      .argument("<ensemble>", "name of the ensemble")
      .argument("<name>", "name of the counter")
      .addHelpText("after", `\nExample:\n  quorate counter ${verb} demo visits\n`)
      .action(async (ensemble: string, name: string, flags: Flags) => {
        checkUserEnsemble(ensemble);
        checkKey(name);
        checkOnce(flags.once);
        const count = await withClient(connect, flags, terminal.env, async (client) =>
          run((await storeNamed(client, ensemble, within(flags.timeout))).counter(name), flags),
        );
        const result = count === undefined ? { deleted: true } : { count };
        terminal.out(`${flags.json === true ? JSON.stringify(result) : (count ?? "deleted")}\n`);
      });
  add("add", "add to a counter, and print its new count", (counter, { by, ttl, once, timeout }) =>
    counter.add(by, { ...within(timeout), ttlMs: ttl, once }),
  )
    .option("--by <amount>", "the amount", wholeNumber(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER), 1)
    .option(
      "--ttl <duration>",
      "the counter expires after this time, unless it has an expiry",
      durationWithUnit(1, maxTtlMs),
    )
    .option("--once <key>", "an idempotency key");
  add("get", "print the count, which is 0 if the counter does not exist", (counter, { timeout }) =>
    counter.get(within(timeout)),
  );
  add("delete", "delete a counter with its once keys", (counter, { timeout }) => counter.delete(within(timeout)));
}
