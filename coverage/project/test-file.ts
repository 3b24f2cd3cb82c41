/** Writes, checks and runs the test file of one machine. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { UsageError } from "#common/coded-error";
import { emit, type Plan, type Report, type Source, usualCriteria } from "../coverage.ts";
import { coversChart, isOfEarlierRelease } from "./earlier-file.ts";
import type { GenerateOptions, Job } from "./job.ts";
import { importPath, importsFile, pathsThatRun, reserve } from "./placement.ts";
import { skippedIn, withSkipped } from "./skipped.ts";
import { type Outcome, runWritten } from "./written.ts";

/** How a test file gets its machine: by a plain import, through `importSource`, or through that in CommonJS. */
type Form = "plain" | "loader" | "commonJs";

export function commandOf(
  names: readonly string[],
  { runner, out = ".", conditions, strict, effort = 1, criterion, maxSteps, seed }: GenerateOptions,
): string {
  const quoted = (word: string): string =>
    /^[\w@%+=:,./#-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
  return [
    ...["quorate", "coverage", ...names, "--out", ...(out === true ? [] : [out])],
    ...(runner === "vitest" ? [] : ["--runner", runner]),
    ...(conditions === undefined ? [] : ["--conditions", conditions.join(",")]),
    ...(effort === 1 ? [] : ["--effort", String(effort)]),
    ...(strict === true ? ["--strict"] : []),
    ...(criterion === undefined ? [] : ["--criterion", criterion.join(",")]),
    ...(maxSteps === undefined ? [] : ["--max-steps", String(maxSteps)]),
    ...(seed === undefined ? [] : ["--seed", String(seed)]),
  ]
    .map(quoted)
    .join(" ");
}

/** Returns the flags of a command from `commandOf` that change the content of a test file. */
function flagsOf(command: string): string {
  return command.replace(/^.*? --out(?: (?!--)(?:'.*?'(?= |$)|\S+))?/, "");
}

/** Returns the text of the existing test file, or null. @throws UsageError if the file must not be overwritten */
export function readExisting(job: Job): string | null {
  const { target, path } = job;
  if (path === null || !existsSync(path)) return null;
  const old = readFileSync(path, "utf8");
  if (!/^\/\/ @ts-nocheck: written by /m.test(old))
    throw new UsageError(`${path} was not written by this command: move it, or choose another --out`);
  // A model takes over the tests of its machine, but two machines with one name are a mistake.
  if (!importsFile(old, target.path, path) && !target.from.isModel && old.includes("defineModel("))
    throw new UsageError(`${path} tests a machine of another file: delete it, or choose another --out`);
  return old;
}

/**
 * Lists the forms to try, beginning with that of the existing file. A plain import is preferred, because the runner's
 * watch mode and its coverage follow it.
 */
function formsOf({ target, options: { runner } }: Job, old: string | null): [Form, ...Form[]] {
  const own: Form = /^const .* = require\(/m.test(old ?? "")
    ? "commonJs"
    : /^import .*\bimportSource\b/m.test(old ?? "")
      ? "loader"
      : "plain";
  const needsLoader = target.from.loader !== undefined || (runner === "node:test" && target.isCompiled);
  const forms: Form[] = [
    ...(needsLoader ? [] : ["plain" as const]),
    "loader",
    ...(runner === "jest" ? ["commonJs" as const] : []),
  ];
  const isKept = old !== null && (own !== "commonJs" || runner === "jest");
  return [...new Set(isKept ? [own, ...forms] : forms)] as [Form, ...Form[]];
}

function textOf({ target, options, command }: Job, plan: Plan, path: string, form: Form): string {
  const { runner, strict = false, conditions } = options;
  const { loader, ...plain } = target.from;
  const from: Source = {
    ...plain,
    // Node.js reads a specifier as a URL.
    path: importPath(target.path, path, form === "plain" && runner === "node:test"),
    ...(form !== "plain" && { loader: { ...loader, ...(conditions && { conditions }) } }),
    ...(form === "commonJs" && { isCommonJs: true }),
  };
  return emit(plan, { runner, strict, command, from });
}

/** Ignores the first line. It names the command, and a folder and a file in it select the same machine. */
function hasSameTests(old: string, text: string): boolean {
  return old.slice(old.indexOf("\n")) === text.slice(text.indexOf("\n"));
}

/**
 * Returns a plan whose file the next run finds up to date: one that the file's own tests reproduce, or else the plan
 * without earlier tests. The two can differ, because `steadyPlan` cuts a test before a step that does not repeat.
 * @param planFrom plans with the tests of an earlier file, or with none
 */
export function reproduciblePlan<T extends { readonly plan: Plan }>(
  job: Job,
  old: string | null,
  planFrom: (earlier: string | null) => T,
): T {
  const { path, options } = job;
  const kept = planFrom(old);
  if (old === null || path === null) return kept;
  const [form] = formsOf(job, old);
  const text = textOf(job, kept.plan, path, form);
  if (hasSameTests(old, text)) return kept;
  const fresh = planFrom(null);
  if (hasSameTests(old, textOf(job, fresh.plan, path, form))) return fresh;
  return options.check === true || hasSameTests(text, textOf(job, planFrom(text).plan, path, form)) ? kept : fresh;
}

/** Writes or checks the test file, and runs it unless it is stale. `skipped` has the positions of its skipped tests. */
export async function writeTests(
  job: Job,
  plan: Plan,
  old: string | null,
): Promise<{ written: Report["written"]; faults: string[]; skipped?: readonly number[] }> {
  const { target, path, command, options, note } = job;
  if (path === null) return { written: null, faults: [] };
  const forms = formsOf(job, old);
  const text = textOf(job, plan, path, forms[0]);
  const earlier = /^.*written by `(.*)`/.exec(old ?? "")?.[1];
  const otherFlags =
    earlier !== undefined && flagsOf(earlier) !== flagsOf(command) && `was written with other flags: \`${earlier}\``;
  if (options.check === true) {
    if (old === null) return { written: null, faults: [`${path} is missing`] };
    const isSame = hasSameTests(withSkipped(old, []), text);
    const given = target.from.isModel ? { ...plan.model, cover: target.model.cover ?? usualCriteria } : target.model;
    if (
      !isSame &&
      !(isOfEarlierRelease(old) && coversChart(old, given, target.from.isModel ? given : plan.model, options.criterion))
    )
      return {
        written: null,
        faults: [
          otherFlags
            ? `${path} is stale, or it only ${otherFlags}. Check it with those flags`
            : `${path} is stale: the chart or its model has changed. Write it again without --check`,
        ],
      };
  } else if (otherFlags) note(`note: until now, ${path} ${otherFlags}`);
  // The tests load the same file, so the ports on which it listens must be free again.
  job.closeServers();
  const outcome =
    options.check === true ? await run(job, path) : await skipFailing(job, await write(job, plan, path, forms));
  const { passed, tests, message, config, isUnseen } = outcome;
  const written = { path: outcome.path, passed, tests, message, config };
  const faults = written.passed ? [] : [`${written.path} does not pass: ${written.message}`];
  if (isUnseen === true && !existsSync(written.path)) return { written, faults };
  const final = readFileSync(written.path, "utf8");
  if (options.check !== true) note(old === final ? `${path} is up to date` : `wrote ${written.path}`);
  // The tests of an earlier release's file are not those of the plan.
  const isPlanned = options.check !== true || hasSameTests(withSkipped(final, []), text);
  return { written, faults, skipped: isPlanned ? skippedIn(final) : [] };
}

function run({ target, options }: Job, path: string): Promise<Outcome> {
  return runWritten(path, options.runner, dirname(target.path), options.timeout);
}

function save(path: string, text: string): void {
  if (readFileSync(path, "utf8") !== text) writeFileSync(path, text);
}

/** Writes and runs the file. If it is new and the runner does not find it, it gets a path that the runner finds. */
async function write(job: Job, plan: Plan, path: string, forms: readonly Form[]): Promise<Outcome> {
  const remove = existsSync(path) ? undefined : reserve(path);
  const outcome = await writeBestForm(job, plan, path, forms);
  if (outcome.isUnseen !== true || remove === undefined) return outcome;
  const { out } = job.options;
  const [better] = await pathsThatRun(job.target, path, job.options);
  if (better === undefined) return outcome;
  remove();
  if (typeof out === "string" && dirname(better) !== resolve(out))
    return {
      ...outcome,
      message: `${outcome.message}, such as ${relative(".", dirname(better)) || "."}, or no folder`,
    };
  const moved = typeof out === "string" ? join(out, basename(better)) : relative(".", better);
  reserve(moved);
  return writeBestForm(job, plan, moved, forms);
}

/** Tries the forms until one passes. If none does, the file keeps the one in which most tests pass. */
async function writeBestForm(job: Job, plan: Plan, path: string, forms: readonly Form[]): Promise<Outcome> {
  const tried: { readonly text: string; readonly outcome: Outcome }[] = [];
  for (const form of forms) {
    const text = textOf(job, plan, path, form);
    save(path, text);
    const outcome = await run(job, path);
    if (outcome.passed || outcome.isUnseen === true || outcome.isLate === true) return outcome;
    tried.push({ text, outcome });
    // CommonJS helps only a file that does not load.
    if (form === "loader" && outcome.tests > 0) break;
  }
  const { text, outcome } = tried.reduce((best, one) => (one.outcome.tests > best.outcome.tests ? one : best));
  save(path, text);
  return outcome;
}

/** Skips the failing tests and runs the file again, as long as some test passes. */
async function skipFailing(job: Job, first: Outcome): Promise<Outcome> {
  for (let outcome = first; ; outcome = await run(job, first.path)) {
    if (outcome.passed || outcome.tests === 0) return outcome;
    const text = readFileSync(first.path, "utf8");
    const reduced = withSkipped(text, [...skippedIn(text), ...(outcome.failed ?? [])]);
    if (reduced === text) return outcome;
    writeFileSync(first.path, reduced);
  }
}
