/** `quorate kv history` and `kv purge`: show, keep and erase the revisions of keys. */
import type { Command } from "commander";
import { UsageError } from "#common/coded-error";
import { maxRevisions } from "#protocol/operations/history";
import { storeNamed } from "#services/client/stores";
import { internalsOf } from "#services/cluster/client-internals";
import { checkKey } from "#services/rpc/arguments";
import { showText, showValue, valueJson } from "#services/rpc/values/value-text";
import type { Revision } from "#services/types/public-types";
import { wholeNumber } from "../input/parse.ts";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../input/target.ts";
import { checkUserEnsemble } from "../input/user-data.ts";
import { confirm, type ConfirmOptions, withYesFlag } from "../terminal/confirm.ts";
import { table, type Terminal, toJson } from "../terminal/output.ts";

export function addKvHistory(kv: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(kv.command("history"))
    .description("print the revisions of a key, oldest first; without a key, how many are kept")
    .argument("<ensemble>", "name of the ensemble")
    .argument("[key]", "the key")
    .option("--keep <n>", "from now on, keep so many revisions of each key", wholeNumber(1, maxRevisions))
    .addHelpText("after", "\nExamples:\n  quorate kv history demo --keep 20\n  quorate kv history demo alice\n")
    .action(async (ensemble: string, key: string | undefined, options: TargetOptions & { readonly keep?: number }) => {
      const { keep, json, timeout } = options;
      checkUserEnsemble(ensemble);
      if (key !== undefined && keep !== undefined)
        throw new UsageError("--keep applies to all keys of the ensemble: leave out the key");
      if (key !== undefined) checkKey(key);
      await withClient(connect, options, terminal.env, async (client) => {
        const store = await storeNamed(client, ensemble, within(timeout));
        if (key !== undefined) return print(await store.history(key, within(timeout)), json === true, terminal);
        const history = await internalsOf(store).keepHistory(keep, within(timeout));
        const text = `${ensemble} keeps ${history === 0 ? "no revisions" : `${history} revisions of each key`}`;
        return terminal.out(`${json === true ? toJson({ history }) : text}\n`);
      });
    });
  withTargetOptions(withYesFlag(kv.command("purge")))
    .description("delete a key and its revisions")
    .argument("<ensemble>", "name of the ensemble")
    .argument("<key>", "the key")
    .addHelpText("after", "\nExample:\n  quorate kv purge demo alice\n")
    .action(async (ensemble: string, key: string, options: TargetOptions & ConfirmOptions) => {
      checkUserEnsemble(ensemble);
      checkKey(key);
      await confirm(terminal, options, `Delete ${valueJson(key)} and all its revisions?`);
      await withClient(connect, options, terminal.env, async (client) =>
        (await storeNamed(client, ensemble, within(options.timeout))).purge(key, within(options.timeout)),
      );
      terminal.out(options.json === true ? "null\n" : "purged\n");
    });
}

function print(revisions: readonly Revision<unknown>[], isJson: boolean, terminal: Terminal): void {
  if (isJson) return revisions.forEach((revision) => terminal.out(`${valueJson(revision)}\n`));
  if (revisions.length === 0) return terminal.err("the key has no revisions\n");
  const rows = revisions.map((one) => [
    one.atMs === undefined ? "-" : new Date(one.atMs).toISOString(),
    showText(one.user ?? "-"),
    one.type,
    ...(one.type === "put" ? [one.version, showValue(one.value)] : []),
  ]);
  return terminal.out(table([["TIME", "USER", "TYPE", "VERSION", "VALUE"], ...rows]));
}
