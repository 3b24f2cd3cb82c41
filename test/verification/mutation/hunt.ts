/** Chooses the tests for one mutant, and runs them until one fails. */
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import type { Candidate } from "./draw.ts";
import type { Job } from "./plugin.ts";
import { type Reach, runVitest } from "./vitest-run.ts";

export interface Verdict {
  readonly verdict: "caught" | "SURVIVED" | "UNREACHED" | "UNJUDGED";
  readonly detail: string;
}

/** A file of less CPU time runs whole, which is cheaper than a control run. */
const wholeFileMs = 1000;
/** The estimated cost of loading a test file. */
const loadMs = 150;

const cpuMsOf = (tests: readonly Reach[]): number => tests.reduce((sum, { cpuMs }) => sum + cpuMs, 0);

/** Returns the nearest and quickest tests that fit into the time, and at least one. */
function choose({ file, nearestTests }: Candidate, reaching: readonly Reach[], budgetMs: number): Reach[] {
  const isDirect = (test: string): boolean =>
    basename(test, ".test.ts") === basename(file, ".ts") ||
    readFileSync(test, "utf8").includes(`"#${file.slice(0, -3)}"`);
  const direct = [...new Set(reaching.map((test) => test.file))].filter(isDirect);
  const costOf = (test: Reach): number => {
    if (!nearestTests.some((start) => test.file.startsWith(start))) return 10 * (test.cpuMs + loadMs);
    return direct.includes(test.file) ? test.cpuMs / 10 : test.cpuMs + loadMs;
  };
  const chosen: Reach[] = [];
  let spentMs = 0;
  for (const test of reaching.toSorted((a, b) => costOf(a) - costOf(b))) {
    spentMs += test.cpuMs + (chosen.some((one) => one.file === test.file) ? 0 : loadMs);
    if (spentMs > budgetMs && chosen.length > 0) break;
    chosen.push(test);
  }
  return chosen;
}

export async function hunt(mutant: Candidate, index: number, all: readonly Reach[], seconds: number): Promise<Verdict> {
  const reaching = all.filter(({ mutants }) => mutants.includes(index));
  if (reaching.length === 0) return { verdict: "UNREACHED", detail: "no test meets the case that it changes" };
  const chosen = choose(mutant, reaching, 1000 * seconds);
  const numbersIn = (file: string): number[] => chosen.filter((one) => one.file === file).map(({ number }) => number);
  const isWhole = (file: string): boolean => cpuMsOf(all.filter((one) => one.file === file)) < wholeFileMs;
  const tests: Job["tests"] = Object.fromEntries(
    chosen.map(({ file }) => [file, isWhole(file) ? "all" : numbersIn(file)]),
  );
  const limits = {
    testMs: Math.ceil(15_000 + 10 * Math.max(...chosen.map(({ cpuMs }) => cpuMs))),
    cpuSeconds: Math.ceil(15 + (3 * cpuMsOf(chosen)) / 1000),
  };
  const { failure } = await runVitest({ edits: { [mutant.file]: [mutant.edit] }, tests }, limits);
  if (failure === undefined)
    return { verdict: "SURVIVED", detail: `${chosen.length} of the ${reaching.length} tests that reach it have run` };
  const { text, at } = failure;
  // A test may need one that was skipped, and a limit may be too tight. So the same must pass without the mutant.
  if (at === undefined || !isWhole(at.file)) {
    const again = at === undefined ? tests : { [at.file]: numbersIn(at.file).filter((number) => number <= at.number) };
    const control = await runVitest({ edits: {}, tests: again }, limits);
    if (control.failure) return { verdict: "UNJUDGED", detail: `this fails without it: ${control.failure.text}` };
  }
  return { verdict: "caught", detail: `by ${text}` };
}
