/** `npm run test:mutants` runs tests against mutants of the code that protects data: see docs/internals/RELIABILITY.md. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { allMutants, type Candidate, filesOf, hashOf, sample } from "./draw.ts";
import { hunt, type Verdict } from "./hunt.ts";
import { isolatedTests } from "./parts.ts";
import { breakRules } from "./rules/run.ts";
import { probeEdits } from "./sites.ts";
import { type Reach, runVitest } from "./vitest-run.ts";

const usage = `npm run test:mutants -- [OPTIONS]
  --seed TEXT       chooses the sample (default: 1)
  --count N         the size of the sample (default: 60)
  --except SEED:N   leaves out the mutants of that sample
  --match REGEXP    only mutants whose id matches: all of them, unless --count is given
  --tests PATH      these test files, instead of the nearest ones of test/verification/mutation/parts.ts; can be repeated
  --seconds N       the CPU time of the tests that are chosen for each mutant (default: 20)
  --journal FILE    keeps the results; the same command then continues a draw that was stopped
  --rules REGEXP    runs the listed breaks of these numbered rules instead of a sample, such as R12, "L.*" or ".*"
The exit code is 1 unless every mutant is caught.`;

/** This many test files share a run with probes, so a stopped draw loses little. */
const filesPerRun = 8;

interface Journal {
  /** The hash of the mutants and of the names of the test files. */
  readonly draw: string;
  probedFiles: number;
  readonly tests: Reach[];
  readonly verdicts: Verdict[];
}

function readOptions() {
  const [text, tests, help] = [{ type: "string" }, { type: "string", multiple: true }, { type: "boolean" }] as const;
  const options = {
    seed: text,
    count: text,
    except: text,
    match: text,
    seconds: text,
    journal: text,
    rules: text,
    tests,
    help,
  };
  return parseArgs({ options }).values;
}

type Options = ReturnType<typeof readOptions>;

function wholeNumber(flag: string, text: string | undefined): number {
  if (!/^[1-9]\d*$/.test(text ?? "")) throw new Error(`--${flag} needs a whole number above 0`);
  return Number(text);
}

function draw({ seed = "1", count, except, match }: Options): Candidate[] {
  const all = allMutants();
  const [oldSeed, oldCount] = except?.split(":") ?? [];
  const old = new Set(oldSeed === undefined ? [] : sample(all, oldSeed, wholeNumber("except", oldCount)));
  const pattern = new RegExp(match ?? "");
  const left = all.filter((mutant) => !old.has(mutant) && pattern.test(mutant.id));
  if (left.length === 0) throw new Error("no mutant matches");
  return match !== undefined && count === undefined ? left : sample(left, seed, wholeNumber("count", count ?? "60"));
}

function testFilesOf(mutants: readonly Candidate[], { tests }: Options): string[] {
  const starts = tests ?? [...new Set(mutants.flatMap(({ nearestTests }) => nearestTests))];
  const isPlain = (file: string): boolean => !/\.(sim|e2e)\./.test(file) && !isolatedTests.includes(file);
  const files = filesOf(starts, ".test.ts").filter((file) => starts.includes(file) || isPlain(file));
  if (files.length === 0) throw new Error(`no test file of the plain tier matches ${starts.join(", ")}`);
  return files;
}

function openJournal(path: string | undefined, hash: string): { journal: Journal; save(): void } {
  const journal: Journal =
    path !== undefined && existsSync(path)
      ? JSON.parse(readFileSync(path, "utf8"))
      : { draw: hash, probedFiles: 0, tests: [], verdicts: [] };
  if (journal.draw !== hash) throw new Error(`${path} is not the journal of these mutants and tests`);
  const save = (): void => {
    if (path === undefined) return;
    writeFileSync(`${path}.new`, JSON.stringify(journal));
    renameSync(`${path}.new`, path);
  };
  return { journal, save };
}

async function run(options: Options): Promise<boolean> {
  if (options.rules !== undefined) return breakRules(options.rules);
  const seconds = wholeNumber("seconds", options.seconds ?? "20");
  const mutants = draw(options);
  const files = testFilesOf(mutants, options);
  const { journal, save } = openJournal(options.journal, hashOf(JSON.stringify([mutants, files])));
  console.log(`${mutants.length} mutants, ${files.length} test files`);
  while (journal.probedFiles < files.length) {
    const next = files.slice(journal.probedFiles, journal.probedFiles + filesPerRun);
    const job = { edits: probeEdits(mutants), tests: Object.fromEntries(next.map((file) => [file, "all" as const])) };
    const { failure, tests } = await runVitest(job, { testMs: 600_000, cpuSeconds: 3600 });
    if (failure !== undefined) throw new Error(`the tests fail without a mutant: ${failure.text}`);
    journal.tests.push(...tests);
    journal.probedFiles += next.length;
    save();
  }
  for (const [index, mutant] of mutants.entries()) {
    const { verdict, detail } = (journal.verdicts[index] ??= await hunt(mutant, index, journal.tests, seconds));
    save();
    console.log(`${verdict} ${mutant.id}  ${mutant.change}\n    ${detail}`);
  }
  const caught = mutants.filter((_, index) => journal.verdicts[index]?.verdict === "caught");
  for (const name of new Set(mutants.map(({ group }) => group))) {
    const countOf = (list: readonly Candidate[]): number => list.filter(({ group }) => group === name).length;
    console.log(`${name}: ${countOf(caught)} of ${countOf(mutants)} caught`);
  }
  return caught.length === mutants.length;
}

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));
try {
  const options = readOptions();
  if (options.help === true) console.log(usage);
  else if (!(await run(options))) process.exitCode = 1;
} catch (error) {
  console.error(`error: ${(error as Error).message}\n\n${usage}`);
  process.exitCode = 2;
}
