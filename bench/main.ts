/** `npm run bench` measures the selected parts, prints their tables, and writes the pages from the saved results. */
import { accessSync, constants } from "node:fs";
import { dirname } from "node:path";
import { Checkout } from "./checkout.ts";
import { type BenchOptions, help, readOptions } from "./options.ts";
import { parts } from "./parts/all.ts";
import { checkPages, writePages } from "./report/page.ts";
import { describeRuns, printout } from "./report/tables.ts";
import { latest, type PartResult, readResults, saveResults } from "./results.ts";
import { preparePart, runPart } from "./run.ts";

/** Appends a run of each selected part to the file of results, and returns these runs. */
async function measure(options: BenchOptions, signal: AbortSignal): Promise<PartResult[]> {
  const earlier = readResults(options.out);
  const runs: PartResult[] = [];
  const save = (): void => saveResults(options.out, [...earlier, ...runs]);
  for (const part of parts.filter(({ name }) => options.parts.includes(name))) {
    const result = signal.aborted ? null : await preparePart(part, options);
    if (result === null) continue;
    runs.push(result);
    await runPart(result, { options, signal, save });
    console.log(printout(result));
  }
  return runs;
}

/** Returns the exit code. */
async function main(options: BenchOptions): Promise<number> {
  const interruption = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => interruption.abort());
  const runs = options.isReport ? latest(readResults(options.out)) : await measure(options, interruption.signal);
  if (interruption.signal.aborted) return 130;
  if (runs.length === 0) {
    console.error(options.isReport ? `${options.out} has no results` : "no selected part has a system to measure");
    return 1;
  }
  if (options.isReport) for (const run of runs) console.log(printout(run));
  console.log(describeRuns(runs));
  writePages(options, readResults(options.out));
  const failures = runs.flatMap(({ part, turns }) =>
    turns.flatMap(({ system, round, failure }) =>
      failure === null ? [] : [`incomplete: ${part}, round ${round + 1} of ${system}: ${failure}`],
    ),
  );
  for (const failure of failures) console.error(failure);
  return failures.length === 0 ? 0 : 1;
}

/** The paths are checked first, so that a typing error does not show only at the end of a long run. */
function optionsOrExit(): BenchOptions | null {
  try {
    const options = readOptions(process.argv.slice(2));
    if (options === null) return null;
    checkPages(options);
    readResults(options.out);
    if (!options.isReport) accessSync(dirname(options.out), constants.W_OK);
    return { ...options, against: options.against === null ? null : new Checkout(options.against).root };
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n--help lists the options`);
    process.exit(2);
  }
}

const options = optionsOrExit();
if (options === null) console.log(help);
else process.exitCode = await main(options);
