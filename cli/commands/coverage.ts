/** `quorate coverage`: plans tests for a chart, runs them on it, reports, and writes them as files. */
import { existsSync } from "node:fs";
import { type Command, InvalidArgumentError, Option } from "commander";
import { coverageEntry, recordEntry } from "#coverage/suite/package-names";
import { UsageError } from "#common/coded-error";
import { criteria, type Criterion } from "#coverage/engine/criteria";
import { runners } from "#coverage/suite/imports";
import { QuorateError } from "#common/errors";
import { loadOptions } from "#coverage/project/generate";
import { ifInstalled, type PlanOptions, reportKinds, reportPlans } from "../charts/plan-reports.ts";
import { expandCharts, expandPaths } from "#coverage/project/globs";
import { loadModel } from "#coverage/project/load";
import { isFolder } from "#coverage/project/machine-files";
import { defaultSeconds } from "#coverage/project/written";
import { effortOption } from "../charts/effort.ts";
import { fitForLogs, withBlockedUserCode } from "../charts/user-code.ts";
import type { RecordingOptions } from "../charts/recording.ts";
import type { Terminal } from "../terminal/output.ts";
import { listItems, timeIn, wholeNumber } from "../input/parse.ts";
import { withNatsFlags } from "../input/target.ts";
import { refuseFlags, warnOfFlags } from "../input/unused-flags.ts";
import { printable } from "#coverage/engine/printable";
import type { Model } from "#coverage/engine/model";

interface CoverageFlags extends Omit<RecordingOptions, "report">, PlanOptions {
  readonly json?: true;
}

const examples = `
FILE is JavaScript or TypeScript. It exports a machine or a model (defineModel of ${coverageEntry}); with several, name
one: FILE#EXPORT. Several files, or a folder, select all the machines in them. An import that cannot load here is
replaced by an inert stand-in, and the report names it.

Examples:
  quorate coverage src/door.js                          what can be covered without payloads, and what cannot
  quorate coverage src --out test --effort high         writes a test file for each machine below src
  quorate coverage test/door.model.js --out test        writes test/door.coverage.test.js
  quorate coverage test/door.model.js --out test --check --threshold 100
  quorate coverage test/door.model.js --mutate --min-score 95
  quorate coverage test/door.model.js --report svg > door.svg
  quorate coverage src/door.js --report recording > door.ndjson && quorate inspect --recording door.ndjson
  quorate coverage --recording run1.jsonl run2.jsonl --counts all.json
  QUORATE_COVERAGE=seen NODE_OPTIONS="--import ${recordEntry}" npm test
  quorate coverage src/door.js --merge seen             what of the chart those tests went through

Exit codes: 0 ok, 1 a rule is violated, a threshold is not met, a file is stale, the machine does not start or cannot
be loaded, 2 the command line is wrong (no such file, no machine in it, several) or a file was edited by hand. A limit
that is met ends no run: what was found is reported.
`;

export function addCoverageCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("coverage")
    .description("tests that cover a statechart, and how good they are")
    .argument("[file...]", "FILE or FILE#EXPORT: a machine or a model of one; or a folder or a glob of such files")
    .addOption(
      new Option("--criterion <list>", `what to cover, comma separated: ${criteria.join(", ")}`).argParser(criteriaOf),
    )
    .addOption(
      new Option("--max-steps <n>", "steps of a test at most (default: 10)").argParser(wholeNumber(0, 1_000_000_000)),
    )
    .addOption(
      new Option("--seed <n>", "break ties another way (default: 0, by name)").argParser(wholeNumber(0, 1_000_000_000)),
    )
    .option("--out [dir]", "write the tests into this directory, or where the runner finds them; valid tests are kept")
    .option("--force", "overwrite a test file that is current, or was edited by hand")
    .option("--allow-side-effects", "let your code write files, start processes and reach the network")
    .option("--strict", "written tests also check anonymous actions, and fail when the context gains a field")
    .addOption(effortOption())
    .option("--init", "print a model of the machine instead: payloads and outputs that were found, to be corrected")
    .option("--check", "write nothing; fail when what is in --out is stale")
    .addOption(new Option("--runner <name>", "test runner of written files (default: the project's)").choices(runners))
    .addOption(
      new Option(
        "--timeout <seconds>",
        `how long one run of the written tests may take (default: ${defaultSeconds})`,
      ).argParser(secondsOf),
    )
    .addOption(new Option("--report <kind>", "what to print").choices(reportKinds).default("text"))
    .option("--mutate", "also print how many faulty charts the tests tell from the right one")
    .addOption(new Option("--threshold <percent>", "fail when a criterion is below").argParser(percentage))
    .addOption(
      new Option("--min-score <percent>", "fail when the mutation score is below (implies --mutate)").argParser(
        percentage,
      ),
    )
    .addOption(
      new Option("--conditions <list>", "conditions of package imports, for TypeScript files").argParser(listItems),
    )
    .option("--recording <file...>", "instead: what of Quorate's own charts these recordings go through")
    .addOption(new Option("--live <seconds>", "instead: the same of a running cluster").argParser(secondsOf))
    .option(
      "--merge <dir...>",
      "instead: what processes went through that ran with QUORATE_COVERAGE=<dir> (quorate/record)",
    );
  withNatsFlags(command, "for --live; else: those of --config, NATS_URL, or quorate up")
    .option("--cluster <name>", "the cluster of --live (else: demo)")
    .option("--counts <file>", "add the counts of earlier runs in this file, and write all to it")
    .option("--json", "as --report json")
    .addHelpText("after", examples)
    .action(async (names: readonly string[], flags: CoverageFlags) => {
      const [file] = names;
      checkFlags(command, file, flags, terminal);
      const files = expandCharts(names, (line) => terminal.err(`${printable(line)}\n`));
      const { recording, live, merge } = flags;
      const options = {
        ...flags,
        ...(recording && { recording: expandPaths(recording) }),
        ...(merge && { merge: expandPaths(merge) }),
      };
      if (recording !== undefined || live !== undefined || merge !== undefined) {
        const report = options.json === true ? "json" : options.report;
        if (report === "junit" || report === "svg" || report === "recording")
          throw new UsageError(`--report ${report} needs a plan: what ran is told as text, json or html`);
        if (merge !== undefined && file !== undefined) {
          const { reportMerged } = await import("../charts/merge.ts");
          return reportMerged(
            { ...options, report },
            { machines: await machinesIn(files, options, terminal) },
            terminal,
          );
        }
        // What they need of a cluster is loaded for them only.
        const { reportOwnMerged, reportRecordings } = await ifInstalled(() => import("../charts/recording.ts"));
        if (merge !== undefined) return reportOwnMerged({ ...options, report }, terminal);
        return reportRecordings({ ...options, report }, terminal);
      }
      if (file === undefined)
        throw new UsageError("a file with a machine is wanted, or --recording, --live or --merge");
      return run(files, options, terminal);
    });
}

/** Loads the machine of each file, and returns them by id. */
async function machinesIn(
  files: readonly string[],
  options: CoverageFlags,
  terminal: Terminal,
): Promise<Record<string, Model["machine"]>> {
  const machines = [];
  for (const name of files) {
    const loaded = await withBlockedUserCode(name, options, terminal, () => loadModel(name, loadOptions(options)));
    for (const line of loaded.blocked.notices) terminal.err(`${printable(line)}\n`);
    machines.push(loaded.model.machine);
  }
  return Object.fromEntries(machines.map((machine) => [machine.id, machine]));
}

/** These flags ask for files or for a verdict. Exit code 0 without them would pass for success. */
const planResults = ["out", "check", "mutate", "threshold", "minScore"];

/** @throws UsageError for a flag whose work the chosen mode does not do. */
function checkFlags(command: Command, file: string | undefined, options: CoverageFlags, terminal: Terminal): void {
  const mode = (["merge", "live", "recording"] as const).find((name) => options[name] !== undefined);
  if (options.live === undefined)
    warnOfFlags(command, ["nats", "config", "user", "cluster"], "without --live", terminal);
  if (options.json === true && options.report !== "json") warnOfFlags(command, ["report"], "with --json", terminal);
  if (mode === undefined) {
    refuseFlags(command, ["counts"], "without --recording, --live or --merge");
    if (options.out === undefined)
      warnOfFlags(command, ["runner", "strict", "timeout", "force"], "without --out", terminal);
    if (options.init !== true) return;
    refuseFlags(command, planResults, "with --init, which prints a model");
    warnOfFlags(command, ["criterion", "maxSteps", "seed", "report", "json"], "with --init", terminal);
    return;
  }
  refuseFlags(command, [...planResults, "init", ...(mode === "merge" ? ["live", "recording"] : [])], `with --${mode}`);
  warnOfFlags(
    command,
    ["criterion", "maxSteps", "seed", "runner", "strict", "effort", "timeout", "force"],
    `with --${mode}`,
    terminal,
  );
  if (mode !== "merge" && file !== undefined)
    throw new UsageError(`--${mode} reports on Quorate's own charts, and takes no file with a machine`);
}

async function run(names: readonly string[], options: CoverageFlags, terminal: Terminal): Promise<void> {
  if (options.check === true && options.out === undefined)
    throw new UsageError("--check needs --out: it says which files to look at");
  if (typeof options.out === "string" && existsSync(options.out) && !isFolder(options.out))
    throw new UsageError(`--out needs a folder, and ${options.out} is a file`);
  const given = { ...options, ...(options.minScore === undefined ? {} : { mutate: true as const }) };
  const report = options.json === true ? "json" : options.report;
  const faults = await withBlockedUserCode(names.join(", "), options, terminal, () =>
    reportPlans(names, { ...given, report }, terminal),
  );
  if (faults.length > 0) throw new QuorateError("CONFIG", fitForLogs(faults.join("; ")));
}

// ------------------------------------------------------------------------------------------------------------ parsing

function criteriaOf(text: string): Criterion[] {
  return listItems(text.toLowerCase()).map((name) => {
    const criterion = criteria.find((known) => known === name.trim());
    if (criterion === undefined)
      throw new InvalidArgumentError(`${JSON.stringify(name)} is none of ${criteria.join(", ")}.`);
    return criterion;
  });
}

function secondsOf(text: string): number {
  return wholeNumber(1, 86_400)(String(timeIn(1000, text)));
}

function percentage(text: string): number {
  const value = Number(text);
  if (text.trim() === "" || !Number.isFinite(value) || value < 0 || value > 100)
    throw new InvalidArgumentError("a percentage from 0 to 100 is wanted.");
  return value / 100;
}
