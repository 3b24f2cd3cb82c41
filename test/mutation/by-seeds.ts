/** The mode in which only random seeds of the simulator judge each mutant, within a fixed CPU time. */
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, truncateSync } from "node:fs";
import { bundle, cpuSeconds, seedFlags, withSeeds } from "./seed-runner.ts";
import type { SeedOutcome } from "./seed-worker.ts";
import { type Mutant, probeEdits } from "./sites.ts";

export interface SeedOptions {
  /** The CPU time for each mutant. */
  readonly seconds: number;
  /** The number of seeds that run without a mutant first, to tell which of them reach each one. */
  readonly seeds: number;
  /** The file that gets a line for each such seed and each verdict. A draw goes on where the file ends. */
  readonly results: string | undefined;
}

interface Baseline extends SeedOutcome {
  readonly seconds: number;
}

interface Verdict {
  readonly id: string;
  readonly verdict: "caught" | "SURVIVED" | "UNREACHED";
  readonly detail: string;
}

type Line = { readonly draw: string } | Baseline | Verdict;

/** Returns the lines of an earlier run of this draw, and the function that adds one. */
function openResults(path: string | undefined, draw: string): { lines: Line[]; add(line: Line): void } {
  const text = path !== undefined && existsSync(path) ? readFileSync(path, "utf8") : "";
  if (text !== "" && !text.startsWith(`${JSON.stringify({ draw })}\n`))
    throw new Error(`${path} has no results of these sources and options: give another file`);
  // A run that was killed may have left half a line.
  const whole = text.slice(0, text.lastIndexOf("\n") + 1);
  if (path !== undefined && whole !== text) truncateSync(path, Buffer.byteLength(whole));
  const lines = whole.split("\n").flatMap((line) => (line === "" ? [] : (JSON.parse(line) as Line)));
  const add = (line: Line): void => {
    lines.push(line);
    if (path !== undefined) appendFileSync(path, `${JSON.stringify(line)}\n`);
  };
  if (text === "") add({ draw });
  return { lines, add };
}

/** Runs the seeds that are known to reach the mutant, and then new ones, until one fails or the time is over. */
async function hunt(mutant: Mutant, reaching: readonly Baseline[], options: SeedOptions): Promise<Verdict> {
  const { id, file, edit } = mutant;
  if (reaching.length === 0) return { id, verdict: "UNREACHED", detail: `by ${options.seeds} seeds` };
  return withSeeds((await bundle({ [file]: [edit] })).code, seedFlags, async (run) => {
    const began = cpuSeconds();
    const end = began + options.seconds;
    let changed = 0;
    for (let index = 0; ; index += 1) {
      const known = reaching[index];
      const seed = known?.seed ?? options.seeds + 1 + index - reaching.length;
      const endless = cpuSeconds() + 30 + 5 * (known?.seconds ?? Infinity);
      const outcome = await run(seed, Math.min(end, endless));
      if (outcome === undefined && end < endless)
        return { id, verdict: "SURVIVED", detail: `${index} seeds, and is known to change the trace of ${changed}` };
      const failure = outcome === undefined ? "the run does not end" : outcome.failure;
      const detail = `by seed ${seed} after ${(cpuSeconds() - began).toFixed(0)} s: ${failure}`;
      if (failure !== undefined && (known !== undefined || (await isClean(seed))))
        return { id, verdict: "caught", detail };
      if (known !== undefined && outcome?.traceHash !== known.traceHash) changed += 1;
    }
  });
}

async function isClean(seed: number): Promise<boolean> {
  const outcome = await withSeeds((await bundle({})).code, seedFlags, (run) => run(seed));
  if (outcome?.failure !== undefined) console.log(`seed ${seed} FAILS WITHOUT A MUTANT: ${outcome.failure}`);
  return outcome?.failure === undefined;
}

/** @returns whether the seeds are clean without a mutant, and catch every one. */
export async function judgeBySeeds(mutants: readonly Mutant[], options: SeedOptions): Promise<boolean> {
  const { code } = await bundle(probeEdits(mutants));
  const inputs = [code, mutants.map(({ id }) => id), seedFlags, options.seconds, options.seeds];
  const { lines, add } = openResults(
    options.results,
    createHash("sha256").update(JSON.stringify(inputs)).digest("hex"),
  );
  const baseline = (): Baseline[] => lines.filter((line) => "seed" in line);
  console.log(
    `${mutants.length} mutants, ${options.seconds} CPU seconds each, after ${options.seeds} seeds without one`,
  );
  await withSeeds(code, seedFlags, async (run) => {
    for (let seed = baseline().length + 1; seed <= options.seeds; seed += 1) {
      const began = cpuSeconds();
      const outcome = await run(seed);
      if (!outcome?.traceHash) throw new Error(`seed ${seed} ${outcome?.failure} without a mutant`);
      add({ ...outcome, seconds: cpuSeconds() - began });
    }
  });
  const clean = baseline().filter(({ failure }) => failure === undefined);
  for (const { seed, failure } of baseline())
    if (failure !== undefined) console.log(`seed ${seed} FAILS WITHOUT A MUTANT: ${failure}`);
  const counts = { caught: 0, SURVIVED: 0, UNREACHED: 0 };
  for (const [index, mutant] of mutants.entries()) {
    const reaching = clean.filter(({ probes }) => probes.includes(index));
    let found = lines.filter((line) => "id" in line).find(({ id }) => id === mutant.id);
    if (found === undefined) add((found = await hunt(mutant, reaching, options)));
    counts[found.verdict] += 1;
    console.log(`${found.verdict} ${mutant.id}  ${mutant.change}\n    ${found.detail}`);
  }
  console.log(
    `${counts.caught} of ${mutants.length} caught, ${counts.SURVIVED} survived, ${counts.UNREACHED} unreached`,
  );
  return counts.caught === mutants.length && clean.length === options.seeds;
}
