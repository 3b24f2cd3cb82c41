/** `quorate check`: finds the bugs of statecharts. */
import type { Command } from "commander";
import { type CheckFlags, reportChecks } from "../charts/check-reports.ts";
import { effortOption } from "../charts/effort.ts";
import { withBlockedUserCode } from "../charts/user-code.ts";
import { listItems } from "../input/parse.ts";
import { CommandEnded, exitCodes, type Terminal } from "../terminal/output.ts";

const examples = `
It reports crashes, endless loops, rejections without onError, dead ends, discarded actions, unreachable states,
mistakes that XState ignores in silence, and violations of a model's rules. It writes nothing.
To accept a finding, put a comment with its kind above its line:
  // quorate-accept dead-end: the page reloads here

Examples:
  quorate check src                         every machine below src
  quorate check src '!src/legacy'           all but those of one folder
  quorate check 'src/**/*.ts' --strict

Exit codes: 0 no confirmed finding, 1 a confirmed finding or a machine that did not load, 2 the command line is wrong.
`;

export function addCheckCommand(program: Command, terminal: Terminal): void {
  program
    .command("check")
    .description("find the bugs of statecharts, without configuration")
    .argument("<file...>", "FILE, FILE#EXPORT, a folder or a glob; a leading ! excludes")
    .option("--strict", "also fail for possible findings, except for those that are only listed")
    .option("--verbose", "list what was not searched")
    .addOption(effortOption())
    .option("--conditions <list>", "conditions of package imports, for TypeScript files", listItems)
    .option("--allow-side-effects", "let your code write files, start processes and reach the network")
    .option("--json", "print one JSON object")
    .addHelpText("after", examples)
    .action(async (names: readonly string[], flags: CheckFlags) => {
      const isPassed = await withBlockedUserCode(names.join(", "), flags, terminal, () =>
        reportChecks(names, flags, terminal),
      );
      if (!isPassed) throw new CommandEnded(exitCodes.failed);
    });
}
