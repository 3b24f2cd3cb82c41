/** `quorate simulate`: clusters in virtual time, seed after seed, until one breaks a promise. */
import { mkdir, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { allFaultKinds, type FaultKind } from "#simulation/faults";
import { storeKinds } from "#simulation/plan";
import { checkWorkloads } from "#simulation/workload-plan";
import { workloadNames } from "#simulation/workloads/names";
import { simulate, type Schedule, type SimulateOptions, type SimulationResult } from "#simulation/run";
import { checkSchedule } from "#simulation/schedule-check";
import { eventsOf, shrink } from "#simulation/shrink";
import { profiles } from "#simulation/profiles";
import { type Terminal, toJson } from "../terminal/output.ts";
import { listItems, milliseconds, timeIn, wholeNumber } from "../input/parse.ts";
import { buildName, Results } from "../simulate/results.ts";
import { failureOf } from "../simulate/failure.ts";
import { runSeeds } from "../simulate/pool.ts";
import { linesOf } from "../simulate/schedule.ts";
import { minutesOf, nodesOf, optionsOf, toRun, type Seed, type SeedFlags, type SeedRun } from "#api/simulation-seed";
import { Tally } from "../simulate/totals.ts";
import { isStream, maxDocumentBytes, readInput } from "#common/input/input-files";
import { parseJson } from "#common/input/json-text";
import { decodeText } from "#common/input/lines";
import { refuseFlags, warnOfFlags, warnOfRepeatedLists } from "../input/unused-flags.ts";

interface SimulateFlags extends SeedFlags {
  readonly seed?: string;
  readonly seeds: number;
  readonly from: number;
  readonly jobs: number;
  readonly schedule?: string;
  readonly results?: string;
  readonly out?: string;
  readonly keepGoing?: true;
  readonly shrink: boolean;
  readonly json?: true;
}

const shrinkRuns = 400;
const progressEveryMs = 2000;

const examples = `
Examples:
  quorate simulate --seeds 100
  quorate simulate --seed 17 --out failure
  quorate simulate --seeds 10000 --nodes 3,3,3,5 --results results.ndjson    stop it, call it again, it goes on

Seeds that fail end with exit code 1, each with the command that replays it.
`;

export function addSimulateCommand(program: Command, terminal: Terminal, version: string): void {
  const added = program
    .command("simulate")
    .description("run whole clusters in virtual time under faults, and judge what clients were told")
    .option("--seed <seed>", "run this one seed: the same every time")
    .option("--seeds <n>", "how many seeds to run, counting up", wholeNumber(1, 10_000_000), 20)
    .option("--from <n>", "the first of them", wholeNumber(1, 1_000_000_000), 1)
    .option("--minutes <list>", "simulated minutes of faults; of a list, seeds take turns", minutesFrom, [0.5])
    .option("--nodes <list>", "nodes of the cluster; of a list, seeds take turns", nodeCounts, [5])
    .option(
      "--workloads <list>",
      `what all seeds run, with commas: ${workloadNames.join(", ")}`,
      namesOf(workloadNames),
    )
    .addOption(new Option("--store <kind>", "what the workloads keep their data in").choices(storeKinds))
    .option("--members <n>", "how many nodes hold a member of the ensemble at first", wholeNumber(1, 9))
    .option("--sharers <n>", "how many clients use locks, lists, watches and expiry", wholeNumber(0, 9))
    .option("--tellers <n>", "how many clients move money in transactions", wholeNumber(0, 9))
    .option("--fixed", "nobody changes the cluster: such seeds take half the time")
    .addOption(new Option("--theme <name>", "what all seeds are about").choices(profiles.map(({ name }) => name)))
    .addOption(
      new Option("--nemesis <list>", `faults to choose from, with commas: ${allFaultKinds.join(", ")}`).argParser(
        namesOf(allFaultKinds),
      ),
    )
    .option("--fsync-ms <min[,max]>", "most nodes get a slow disk, with this time for each fsync", fsyncRange)
    .option("--jobs <n>", "seeds to run side by side", wholeNumber(1, 256), availableParallelism())
    .option(
      "--results <file>",
      "keep a line a seed there; seeds that this build has run with these flags are not run again",
    )
    .option("--schedule <file>", "with --seed: only the faults and operations of this file, as --out writes them")
    .option("--out <dir>", "where a failure's schedule and recording go")
    .option("--keep-going", "run all seeds, failures or not")
    .option("--no-shrink", "do not make a failing schedule smaller")
    .option("--json", "one line of JSON a seed, and one in the end")
    .addHelpText("after", examples)
    .action(async (options: SimulateFlags, command: Command) => {
      if (options.seed !== undefined) refuseFlags(command, ["seeds", "from"], "with --seed, which runs one seed");
      if (options.results !== undefined && isStream(options.results))
        throw new UsageError("--results takes a regular file, since it is read again; --json prints the same lines");
      checkCombination(flagsOf(options));
      for (const [workload, flag] of [
        ["sharers", "sharers"],
        ["bank", "tellers"],
      ] as const)
        if (options[flag] === 0 && options.workloads?.includes(workload) === true)
          warnOfFlags(command, [flag], `with 0, because --workloads names ${workload}`, terminal);
      await run(options, command, terminal, version);
    });
  warnOfRepeatedLists(added, ["minutes", "nodes", "workloads", "nemesis"], terminal);
}

function checkCombination(flags: SeedFlags): void {
  for (const nodes of flags.nodes) checkUsage(() => checkWorkloads(optionsOf(1, { ...flags, nodes: [nodes] })));
}

/** @throws UsageError, so that bad input has another exit code than a failed seed. */
function checkUsage(check: () => void): void {
  try {
    check();
  } catch (error) {
    throw error instanceof QuorateError ? new UsageError(error.message) : error;
  }
}

async function run(options: SimulateFlags, command: Command, terminal: Terminal, version: string): Promise<void> {
  const failures =
    options.seed === undefined ? await runMany(options, terminal, version) : await runOne(options, command, terminal);
  if (failures.length > 0) throw failureOf(failures);
}

/** One seed, told in full. */
async function runOne(options: SimulateFlags, command: Command, terminal: Terminal): Promise<readonly SeedRun[]> {
  const seed = options.seed ?? "";
  if (options.results !== undefined) throw new UsageError("--results goes with --seeds, not with --seed");
  const schedule = options.schedule === undefined ? undefined : readSchedule(options.schedule);
  const wanted = {
    ...optionsOf(seed, flagsOf(options), schedule === undefined),
    ...(schedule === undefined ? {} : { schedule }),
  };
  checkUsage(() => checkSchedule(wanted));
  if (schedule !== undefined) warnOfFlags(command, ["nemesis"], "on the faults of a schedule", terminal);
  if (schedule?.setup !== undefined) {
    const replaced = ["workloads", "store", ...(schedule.setup.nodes === wanted.nodes ? [] : ["nodes"])];
    warnOfFlags(command, replaced, "with a schedule that has its own setup", terminal);
  }
  const progress = new ProgressPrinter(terminal, options.json === true, 1);
  const result = await simulate(wanted);
  const done = toRun(seed, flagsOf(options), result);
  const { lateEvents } = result.stats;
  if (schedule !== undefined && lateEvents > 0) {
    const limit = schedule.setup === undefined ? "--minutes" : "its setup.endMs";
    terminal.err(
      `warning: the run ended before ${lateEvents} of the schedule's faults and operations: raise ${limit}\n`,
    );
  }
  progress.add(done);
  progress.end(schedule === undefined ? options.nemesis : []);
  if (options.json !== true) terminal.out(`trace ${done.traceHash}\n`);
  if (result.violations.length === 0) return [];
  await reportFailure(wanted, result, options, terminal);
  return [done];
}

/** Seeds from `--from` on; stops at the first that fails, unless told otherwise, and at a signal. */
async function runMany(options: SimulateFlags, terminal: Terminal, version: string): Promise<readonly SeedRun[]> {
  if (options.schedule !== undefined) throw new UsageError("--schedule needs --seed");
  const flags = flagsOf(options);
  const results = options.results === undefined ? undefined : new Results(options.results, buildName(version), flags);
  const wanted = Array.from({ length: options.seeds }, (_, index) => options.from + index);
  const progress = new ProgressPrinter(terminal, options.json === true, wanted.length);
  const known = new Set<Seed>();
  for (const done of (await results?.read()) ?? []) {
    if (Number(done.seed) < options.from || Number(done.seed) >= options.from + options.seeds) continue;
    known.add(done.seed);
    progress.addKnown(done);
  }
  if (known.size > 0 && options.json !== true)
    terminal.err(`the results file has ${known.size} of the seeds, which are not run again\n`);
  const failed: SeedRun[] = [];
  const stopping = new AbortController();
  const stop = (): void => stopping.abort();
  process.once("SIGINT", stop).once("SIGTERM", stop);
  try {
    const rest = wanted.filter((seed) => !known.has(seed));
    await runSeeds(rest, {
      flags,
      jobs: options.jobs,
      signal: stopping.signal,
      ended: (done) => {
        progress.add(done);
        results?.add(done);
        if (done.violations.length > 0) failed.push(done);
        return options.keepGoing === true || failed.length === 0;
      },
    });
  } finally {
    process.off("SIGINT", stop).off("SIGTERM", stop);
  }
  progress.end(options.nemesis);
  for (const { seed } of failed.slice(0, options.keepGoing === true ? failed.length : 1)) {
    const again = optionsOf(seed, flags);
    await reportFailure(again, await simulate(again), options, terminal);
  }
  if (stopping.signal.aborted) throw new QuorateError("CANCELLED", "stopped before all seeds were run");
  return progress.failed;
}

function flagsOf(flags: SimulateFlags): SeedFlags {
  const { minutes, nodes, workloads, store, members, sharers, tellers, fixed, theme, nemesis, fsyncMs } = flags;
  return {
    minutes,
    nodes,
    ...(workloads === undefined ? {} : { workloads }),
    ...(store === undefined ? {} : { store }),
    ...(members === undefined ? {} : { members }),
    ...(sharers === undefined ? {} : { sharers }),
    ...(tellers === undefined ? {} : { tellers }),
    ...(fixed === undefined ? {} : { fixed }),
    ...(theme === undefined ? {} : { theme }),
    ...(nemesis === undefined ? {} : { nemesis }),
    ...(fsyncMs === undefined ? {} : { fsyncMs }),
  };
}

async function reportFailure(
  wanted: SimulateOptions,
  failing: SimulationResult,
  options: SimulateFlags,
  terminal: Terminal,
): Promise<void> {
  const { seed, violations } = failing;
  const print = (text: string): void => terminal.err(`${text}\n`);
  for (const { judge, what, atMs } of violations) print(`seed ${seed}: ${judge} at ${atMs.toFixed(3)} ms: ${what}`);
  print(`replay: ${replayCommand(seed, options)}`);
  let smallest = failing;
  if (options.shrink) {
    const shrunk = await shrink(wanted, failing, { runs: shrinkRuns });
    smallest = shrunk.result;
    print(
      `shrunk from ${eventsOf(failing.schedule)} faults and operations to ${eventsOf(smallest.schedule)} in ${shrunk.runs} runs:`,
    );
    for (const line of linesOf(smallest.schedule)) print(`  ${line}`);
    for (const { judge, what } of smallest.violations.slice(0, 1)) print(`  => ${judge}: ${what}`);
  }
  if (options.out !== undefined) await writeFailure(options.out, wanted, smallest, print);
}

function replayCommand(seed: Seed, options: SimulateFlags): string {
  const { nodes, minutes, ...others } = flagsOf(options);
  const flags = { seed, nodes: nodesOf(seed, { nodes }), minutes: minutesOf(seed, { minutes }), ...others };
  const words = Object.entries(flags).flatMap(([name, value]) => [
    name === "fsyncMs" ? "--fsync-ms" : `--${name}`,
    ...(value === true ? [] : [String(value)]),
  ]);
  return [
    "quorate simulate",
    ...words,
    ...(options.schedule === undefined ? [] : ["--schedule", options.schedule]),
  ].join(" ");
}

/** Recording is slow, so it is done once, of the smallest failure. */
async function writeFailure(
  directory: string,
  wanted: SimulateOptions,
  smallest: SimulationResult,
  print: (text: string) => void,
): Promise<void> {
  const recorded = await simulate({ ...wanted, schedule: smallest.schedule, record: true });
  const { schedule, traceHash, recording, stats } = recorded;
  // A recording begins with the first node, the schedule when the cluster has formed.
  const violations = recorded.violations.map((one) => ({ ...one, atMs: one.atMs + stats.zeroMs }));
  await mkdir(directory, { recursive: true });
  const { recode: isRecoded, ...plain } = wanted;
  const facts = { options: { ...plain, recode: isRecoded !== undefined }, traceHash, violations, schedule };
  const path = join(directory, `seed-${wanted.seed}`);
  await writeFile(`${path}.json`, `${JSON.stringify(facts, null, 2)}\n`);
  await writeFile(`${path}.ndjson`, recording.map((record) => `${JSON.stringify(record)}\n`).join(""));
  print(`written: ${path}.json and the recording ${path}.ndjson`);
}

function readSchedule(path: string): Schedule {
  const read = readJson(path);
  const schedule = typeof read === "object" && read !== null && "schedule" in read ? read.schedule : read;
  const { setup, faults, operations } = (schedule ?? {}) as Partial<Schedule>;
  if (!Array.isArray(faults) || !Array.isArray(operations))
    throw new UsageError(`${path} holds no schedule: a file that --out has written is wanted`);
  return { ...(setup === undefined ? {} : { setup }), faults, operations };
}

function readJson(path: string): unknown {
  try {
    return parseJson("it", decodeText("it", readInput(path, maxDocumentBytes)));
  } catch (error) {
    throw new UsageError(`${path} cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** What is printed on the way, and in the end. */
class ProgressPrinter {
  readonly #terminal: Terminal;
  readonly #json: boolean;
  readonly #of: number;
  readonly #tally = new Tally();
  readonly #startedMs = performance.now();
  #printedAtMs = this.#startedMs;
  #now = 0;
  /** The runs with a violation, also those from the results file. */
  readonly failed: SeedRun[] = [];

  constructor(terminal: Terminal, json: boolean, of: number) {
    this.#terminal = terminal;
    this.#json = json;
    this.#of = of;
  }

  addKnown(run: SeedRun): void {
    this.#tally.add(run);
    if (run.violations.length > 0) this.failed.push(run);
  }

  add(run: SeedRun): void {
    this.#now += 1;
    this.addKnown(run);
    if (this.#json) this.#terminal.out(`${toJson(run)}\n`);
    const nowMs = performance.now();
    if (this.#json || nowMs - this.#printedAtMs < progressEveryMs) return;
    this.#printedAtMs = nowMs;
    this.#terminal.err(`${this.#line()}\n`);
  }

  /** @param requested the faults that the user has named. */
  end(requested: readonly FaultKind[] = []): void {
    const { totals } = this.#tally;
    const missing = requested.filter((kind) => totals.faults[kind] === 0);
    if (missing.length > 0)
      this.#terminal.err(
        `warning: these faults never happened: ${missing.join(", ")}; they need more seeds, more minutes or other flags\n`,
      );
    if (this.#json) return this.#terminal.out(`${toJson(totals)}\n`);
    this.#terminal.out(`${this.#line()}\n${this.#tally.table()}\n`);
    if (totals.failed.length === 0) this.#terminal.out("no violation\n");
    return undefined;
  }

  #line(): string {
    return this.#tally.line(this.#of, performance.now() - this.#startedMs, this.#now);
  }
}

/** Returns the parser of a list of known names. */
function namesOf<Name extends string>(names: readonly Name[]): (text: string) => Name[] {
  return (text) =>
    listItems(text).map((item) => {
      const name = names.find((known) => known.toLowerCase() === item.toLowerCase());
      if (name === undefined) throw new InvalidArgumentError(`${JSON.stringify(item)} is none of ${names.join(", ")}.`);
      return name;
    });
}

function fsyncRange(text: string): [min: number, max: number] {
  const [min = 0, max = min, ...more] = listItems(text).map(milliseconds(1, 2000));
  if (more.length > 0 || max < min)
    throw new InvalidArgumentError("Give one time, or the shortest and the longest, like 100,1000.");
  return [min, max];
}

function nodeCounts(text: string): number[] {
  const counts = listItems(text).map(Number);
  if (!counts.every((count) => Number.isInteger(count) && count >= 1 && count <= 9))
    throw new InvalidArgumentError("It takes a whole number from 1 to 9, or several with commas.");
  return counts;
}

function minutesFrom(text: string): number[] {
  const minutes = listItems(text).map((item) => timeIn(60_000, item));
  if (!minutes.every((value) => Number.isFinite(value) && value > 0 && value <= 1440))
    throw new InvalidArgumentError("It takes a number of minutes above 0, and 1440 at most, or several with commas.");
  return minutes;
}
