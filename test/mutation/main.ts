/**
 * `npm run test:mutants`: draws mutants of the parts that protect data, and runs their tests or random seeds against
 * each. See docs/internals/RELIABILITY.md.
 */
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, sep } from "node:path";
import { parseArgs } from "node:util";
import { judgeBySeeds } from "./by-seeds.ts";
import { listedMutant, listedNames } from "./listed.ts";
import { parts, simulatedParts } from "./parts.ts";
import { unreachedBlocks } from "./seed-reach.ts";
import { type Mutant, mutantsOf, probeEdits } from "./sites.ts";
import { type Run, runVitest } from "./vitest-run.ts";

const usage = `npm run test:mutants -- [OPTIONS]
  --seed TEXT      chooses the sample (default: 1)
  --count N        the size of the sample, in equal shares of the parts (default: 60)
  --part NAME      only this part: ${Object.keys(parts).join(", ")}
  --match REGEXP   all mutants whose id matches, instead of a sample
  --tests PATH     these test files, instead of the part's
  --unreached      lists the mutants that no test reaches, and runs none
  --by-seeds       random seeds of the simulator judge, instead of tests; the default parts are
                   ${simulatedParts.join(", ")}
With --by-seeds:
  --seconds N      the CPU time for each mutant (default: 90)
  --seeds N        the seeds that run first, to tell which of them reach each mutant (default: 100)
  --results FILE   keeps each result; the same command then continues a draw that was stopped
  --listed         the bugs of test/mutation/listed.ts, instead of a sample
  --unreached      lists the blocks of all parts that none of the seeds runs
--part and --tests can be repeated. The exit code is 1 if a mutant survives.`;

function readOptions() {
  const [text, list, flag] = [{ type: "string" }, { type: "string", multiple: true }, { type: "boolean" }] as const;
  const { values } = parseArgs({
    options: {
      seed: text,
      count: text,
      part: list,
      match: text,
      tests: list,
      unreached: flag,
      help: flag,
      "by-seeds": flag,
      seconds: text,
      seeds: text,
      results: text,
      listed: flag,
    },
  });
  const { seed = "1", tests, unreached = false, help = false, "by-seeds": bySeeds = false, results, listed } = values;
  const names = values.part ?? (bySeeds && !unreached ? simulatedParts : Object.keys(parts));
  const wholeNumber = (name: "count" | "seconds" | "seeds", fallback: number): number => {
    const number = Number(values[name] ?? fallback);
    if (!Number.isSafeInteger(number) || number < 1) throw new Error(`--${name} takes a whole number above 0`);
    return number;
  };
  const stray = (bySeeds ? ["tests"] : ["seconds", "seeds", "results", "listed"]).find((name) => name in values);
  if (stray !== undefined) throw new Error(`--${stray} ${bySeeds ? "does not go with" : "needs"} --by-seeds`);
  const unknown = names.find((name) => !Object.hasOwn(parts, name));
  if (unknown !== undefined) throw new Error(`there is no part ${unknown}`);
  return {
    seed,
    count: wholeNumber("count", 60),
    seconds: wholeNumber("seconds", 90),
    seeds: wholeNumber("seeds", 100),
    bySeeds,
    results,
    listed,
    names,
    tests,
    unreached,
    help,
    match: values.match === undefined ? undefined : new RegExp(values.match),
  };
}

function filesOf(starts: readonly string[], suffix: string): string[] {
  const folders = new Set(starts.map((start) => start.split("/")[0] ?? ""));
  return [...folders]
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true }).map((name) => `${folder}/${String(name).replaceAll(sep, "/")}`),
    )
    .filter((file) => file.endsWith(suffix) && starts.some((start) => file.startsWith(start)))
    .toSorted();
}

/** The sample is the mutants with the lowest hashes of seed and id. */
function sample(mutants: readonly Mutant[], seed: string, count: number): Mutant[] {
  const ranked = mutants.map((mutant) => ({
    mutant,
    rank: createHash("sha256").update(`${seed} ${mutant.id}`).digest("hex"),
  }));
  return ranked
    .toSorted((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}

/** Runs the tests without a mutant. They must pass, and their probes tell which of them reach each mutant. */
async function baseline(mutants: readonly Mutant[], tests: string[]): Promise<Run & { reachedBy: string[][] }> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-probes-"));
  const file = join(folder, "reached.ndjson");
  try {
    const run = await runVitest({
      edits: probeEdits(mutants),
      order: tests,
      probes: { count: mutants.length, file },
    });
    if (run.failure !== undefined) throw new Error(`the tests fail without a mutant: ${run.failure}`);
    const reachedBy = mutants.map((): string[] => []);
    for (const line of readFileSync(file, "utf8").trim().split("\n")) {
      const { test, probes } = JSON.parse(line) as { test: string; probes: number[] };
      for (const index of probes) reachedBy[index]?.push(test);
    }
    return { ...run, reachedBy };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Runs the quickest files first. The limits are multiples of the times without a mutant, so they follow the machine's
 * speed.
 */
async function hunt(mutant: Mutant, tests: readonly string[], times: Run["times"]): Promise<string | undefined> {
  const timed = tests
    .map((test) => ({ test, fileMs: 0, testMs: 0, ...times.get(test) }))
    .toSorted((a, b) => a.fileMs - b.fileMs);
  const testMs = 15_000 + 4 * Math.max(...timed.map((one) => one.testMs));
  const runMs = 30_000 + testMs + 3 * timed.reduce((sum, one) => sum + one.fileMs, 0);
  const job = { edits: { [mutant.file]: [mutant.edit] }, order: timed.map(({ test }) => test) };
  return (await runVitest(job, { testMs, runMs })).failure;
}

type Options = ReturnType<typeof readOptions>;

const sourcesOf = (name: string): string[] => filesOf(parts[name]?.sources ?? [], ".ts");

/** Returns all mutants of a part, and those that the options choose. */
function draw(name: string, { seed, count, names, unreached, match }: Options): { all: Mutant[]; mutants: Mutant[] } {
  const all = sourcesOf(name).flatMap((file) => mutantsOf(file));
  const share = Math.floor((count + names.length - 1 - names.indexOf(name)) / names.length);
  const isSampled = match === undefined && !unreached;
  return { all, mutants: isSampled ? sample(all, seed, share) : all.filter(({ id }) => match?.test(id) ?? true) };
}

async function runSeeds(options: Options): Promise<boolean> {
  const { names, seeds, unreached, listed, match } = options;
  if (unreached) {
    const files = names.flatMap(sourcesOf).filter((file) => mutantsOf(file).length > 0);
    const lines = await unreachedBlocks(files, seeds);
    console.log([`the lines of the blocks that none of ${seeds} seeds has run:`, ...lines].join("\n"));
    return true;
  }
  const mutants =
    listed === true
      ? listedNames.map(listedMutant).filter(({ id }) => match?.test(id) ?? true)
      : names.flatMap((name) => draw(name, options).mutants);
  if (mutants.length === 0) throw new Error("no mutant matches");
  return judgeBySeeds(mutants, options);
}

async function runTests(options: Options): Promise<boolean> {
  const { seed, names, tests, unreached, match } = options;
  let [tried, caught] = [0, 0];
  for (const name of names) {
    const part = parts[name] ?? { sources: [], tests: [] };
    const { all, mutants } = draw(name, options);
    if (mutants.length === 0) continue;
    const files = filesOf(tests ?? part.tests, ".test.ts");
    if (files.length === 0) throw new Error(`no test file matches ${(tests ?? part.tests).join(", ")}`);
    console.log(`${name}: ${mutants.length} of ${all.length} mutants, ${files.length} test files`);
    const { reachedBy, times } = await baseline(mutants, files);
    for (const [index, mutant] of mutants.entries()) {
      const reaching = reachedBy[index] ?? [];
      if (unreached && reaching.length > 0) continue;
      const failure = reaching.length === 0 ? undefined : await hunt(mutant, reaching, times);
      const verdict = failure === undefined ? (reaching.length === 0 ? "UNREACHED" : "SURVIVED") : "caught";
      console.log(`${verdict} ${mutant.id}  ${mutant.change}${failure === undefined ? "" : `\n    by ${failure}`}`);
      tried += 1;
      if (failure !== undefined) caught += 1;
    }
  }
  if (tried === 0 && !unreached) throw new Error("no mutant matches");
  console.log(
    unreached
      ? `${tried} mutants are unreached`
      : `${caught} of ${tried} caught${match === undefined ? `, seed ${seed}` : ""}`,
  );
  return caught === tried;
}

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));
try {
  const options = readOptions();
  if (options.help) console.log(usage);
  else if (!(await (options.bySeeds ? runSeeds : runTests)(options))) process.exitCode = 1;
} catch (error) {
  console.error(`error: ${(error as Error).message}\n\n${usage}`);
  process.exitCode = 2;
}
