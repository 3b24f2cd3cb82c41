/**
 * Flags that a command has, but does not use in the mode that its other flags have chosen. None is ignored silently.
 */
import type { Command } from "commander";
import { UsageError } from "#common/coded-error";
import type { Terminal } from "../terminal/output.ts";

/** @param names as in `command.opts()`. */
function givenFlags(command: Command, names: readonly string[]): string[] {
  const given = names.filter((name) => command.getOptionValueSource(name) === "cli");
  return given.map((name) => `--${name.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`);
}

/** Refuses flags that request work which this mode does not do. @throws UsageError */
export function refuseFlags(command: Command, names: readonly string[], when: string): void {
  const [flag] = givenFlags(command, names);
  if (flag !== undefined) throw new UsageError(`${flag} cannot be used ${when}`);
}

/** Warns of flags that only adjust work which this mode does not do. */
export function warnOfFlags(command: Command, names: readonly string[], when: string, terminal: Terminal): void {
  for (const flag of givenFlags(command, names)) terminal.err(`warning: ${flag} has no effect ${when}\n`);
}

/** Warns if one of these flags is given again, because its list then replaces the earlier one. */
export function warnOfRepeatedLists(command: Command, flags: readonly string[], terminal: Terminal): void {
  for (const flag of flags) {
    let times = 0;
    command.on(`option:${flag}`, () => {
      if ((times += 1) === 2) terminal.err(`warning: only the last --${flag} counts: give one list, with commas\n`);
    });
  }
}
