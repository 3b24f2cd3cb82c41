/** `quorate kv` takes an ensemble as its first argument. These hints are for those who try that with other commands. */
import type { Command } from "commander";
import { QuorateError } from "#common/errors";
import { isName } from "#protocol/identifiers";
import { internalsOf } from "#services/cluster/client-internals";
import type { QuorateClient } from "#services/types/public-types";
import { formWithEnsemble } from "./ensemble-form.ts";
import { type Connect, type TargetOptions, withClient, within } from "./target.ts";
import type { Terminal } from "../terminal/output.ts";

/** Like `withClient`, for a command with `--ensemble`. If the default ensemble is the wrong one, the error says so. */
export function withEnsembleClient<T>(
  connect: Connect,
  command: Command,
  env: Terminal["env"],
  work: (client: QuorateClient) => Promise<T>,
): Promise<T> {
  return withClient(connect, command.opts<TargetOptions>(), env, async (client) => {
    try {
      return await work(client);
    } catch (error) {
      if (!(error instanceof QuorateError) || !usesDefault(command)) throw error;
      if (!["NO_SUCH_ENSEMBLE", "NO_SUCH_ACTOR", "FORBIDDEN"].includes(error.code)) throw error;
      const hint = await misplacedEnsembleHint(client, command);
      if (hint !== "") error.message += hint;
      else if (error.code === "NO_SUCH_ENSEMBLE")
        error.message += `. For another ensemble than the default, use ${formWithEnsemble(command)}`;
      throw error;
    }
  });
}

/** Returns a sentence to append if the first argument names an ensemble or a keyspace, and otherwise an empty text. */
export async function misplacedEnsembleHint(client: QuorateClient, command: Command): Promise<string> {
  const [name] = command.args;
  if (!isName(name) || !usesDefault(command)) return "";
  const call = within(command.opts<TargetOptions>().timeout);
  try {
    const isEnsemble = (await client.ensembles(call)).includes(name);
    if (!isEnsemble && !(await internalsOf(client).isKeyspace(name, call))) return "";
    return `. For the ${isEnsemble ? "ensemble" : "keyspace"} ${name}, use ${formWithEnsemble(command, name)}`;
  } catch {
    // A failed search for a hint must not replace the result of the command.
    return "";
  }
}

function usesDefault(command: Command): boolean {
  return command.getOptionValueSource("ensemble") === "default";
}
