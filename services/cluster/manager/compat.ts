/** Keeps commands readable for a root leader of an earlier release. */
import { legacyBackend } from "#protocol/cluster/cluster-state";
import type { RootCommand } from "#protocol/cluster/root-operations";

/** Adds the `backend` field, which a root leader of an older version requires. */
export function withLegacyBackend(command: RootCommand): object {
  if (command.type === "batch") return { ...command, commands: command.commands.map(withLegacyBackend) };
  if (command.type === "createEnsemble") return { ...command, backend: legacyBackend };
  if (!("known" in command)) return command;
  const ensembles = command.known.ensembles.map((info) => ({ ...info, backend: legacyBackend }));
  return { ...command, known: { ...command.known, ensembles } };
}
