/** `quorate kv delete` and `kv clear`: delete one key, or all keys with a prefix. */
import type { Command } from "commander";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { internalsOf } from "#services/cluster/client-internals";
import { checkKey } from "#services/rpc/arguments";
import { confirm, type ConfirmOptions, withYesFlag } from "../terminal/confirm.ts";
import { type Terminal, toJson } from "../terminal/output.ts";
import { type Store, storeNamed } from "#services/client/stores";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../input/target.ts";
import { showText, valueJson } from "#services/rpc/values/value-text";
import { Progress } from "../terminal/progress-bar.ts";
import { checkUserEnsemble } from "../input/user-data.ts";

interface DeleteOptions extends TargetOptions, ConfirmOptions {
  readonly prefix?: true;
  readonly all?: true;
}

/** The longest wait for the read that precedes a delete. */
const lookupMs = 1000;
const prefixAdvice =
  ". A key is no pattern: to delete all keys that begin with a text, use kv delete ENSEMBLE TEXT --prefix";

export function addKvDeletes(kv: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(withYesFlag(kv.command("delete")))
    .aliases(["del", "rm"])
    .description("delete a key, whatever it holds")
    .argument("<ensemble>", "name of the ensemble")
    .argument("<key>", "the key, at most 1,024 bytes")
    .option("--prefix", "delete all keys that begin with the key")
    .addHelpText("after", "\nExamples:\n  quorate kv delete demo alice\n  quorate kv delete demo jobs/ --prefix\n")
    .action(async (ensemble: string, key: string, options: DeleteOptions) => {
      checkUserEnsemble(ensemble);
      if (options.prefix === true) {
        // An empty prefix is what a shell passes for a variable that is not set.
        if (key === "") throw new UsageError("the prefix is empty: to delete all keys, use kv clear --all");
        return clear(ensemble, key, options, terminal, connect);
      }
      checkKey(key);
      const wasAbsent = await withClient(connect, options, terminal.env, async (client) => {
        const store = await storeNamed(client, ensemble, within(options.timeout));
        const isMissing = options.json !== true && (await isAbsent(store, key, options));
        await store.delete(key, within(options.timeout));
        return isMissing;
      });
      terminal.out(options.json === true ? "null\n" : "deleted\n");
      if (wasAbsent)
        terminal.err(`warning: there was no key ${valueJson(key)}${/[*?]|\/$/.test(key) ? prefixAdvice : ""}\n`);
    });
  withTargetOptions(withYesFlag(kv.command("clear")))
    .description("delete all keys with a prefix, one by one")
    .argument("<ensemble>", "name of the ensemble")
    .argument("[prefix]", "what the keys begin with", "")
    .option("--all", "delete all keys of the ensemble")
    .addHelpText("after", "\nExamples:\n  quorate kv clear demo jobs/\n  quorate kv clear demo --all\n")
    .action(async (ensemble: string, prefix: string, options: DeleteOptions) => {
      checkUserEnsemble(ensemble);
      if ((prefix === "") !== (options.all === true))
        throw new UsageError("kv clear takes either a prefix that is not empty, or --all");
      await clear(ensemble, prefix, options, terminal, connect);
    });
}

/**
 * A delete does not say whether the key existed. This read serves only a warning, so it must not keep a damaged key
 * from being deleted, nor a user who may not read from deleting.
 */
async function isAbsent(store: Store, key: string, { timeout = lookupMs }: DeleteOptions): Promise<boolean> {
  try {
    return (await store.get(key, { timeoutMs: Math.min(timeout, lookupMs) })) === undefined;
  } catch (error) {
    if (error instanceof QuorateError && error.code === "NO_SUCH_ENSEMBLE") throw error;
    return false;
  }
}

async function clear(
  ensemble: string,
  prefix: string,
  options: DeleteOptions,
  terminal: Terminal,
  connect: Connect,
): Promise<void> {
  const which = prefix === "" ? "" : ` that begin with ${valueJson(prefix)}`;
  await confirm(terminal, options, `Delete all keys of ${showText(ensemble)}${which}?`);
  const progress = new Progress(terminal, options);
  const deleted = await withClient(connect, options, terminal.env, async (client) => {
    const calls = internalsOf(await storeNamed(client, ensemble, within(options.timeout)));
    progress.begin(`clearing ${ensemble}`);
    return progress
      .during(() => calls.clear({ prefix }, within(options.timeout), (count) => progress.add(count)))
      .catch((error: unknown) => {
        if (!(error instanceof QuorateError) || error.code !== "UNKNOWN_OUTCOME") throw error;
        const others = "Any other of the keys may have been deleted too: repeat the command to delete the rest";
        throw new QuorateError(error.code, `${error.message}. ${others}`, { cause: error });
      });
  });
  terminal.out(options.json === true ? `${toJson({ deleted })}\n` : `deleted ${deleted} entries\n`);
}
