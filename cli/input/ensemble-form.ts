/** Shows how a command with `--ensemble` is typed. */
import type { Command } from "commander";

/** The arguments appear as placeholders, because those that were typed may hold a secret. */
export function formWithEnsemble(command: Command, ensemble = "ENSEMBLE"): string {
  const names: string[] = [];
  for (let one: Command | null = command; one !== null; one = one.parent) names.unshift(one.name());
  const placeholders = command.registeredArguments.map((argument) => {
    const name = argument.name().toUpperCase();
    if (argument.variadic) return `-- ${name}...`;
    return argument.required ? name : `[${name}]`;
  });
  return [...names, "--ensemble", ensemble, ...placeholders].join(" ");
}
