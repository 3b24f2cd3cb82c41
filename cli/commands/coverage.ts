/** `quorate coverage`: plans tests for a chart, runs them on it, reports, and writes them as files. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { Server } from "node:net";
import { basename, dirname, join, relative, resolve } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  criteria,
  emit,
  emitModel,
  MachineFailure,
  mutate,
  planTests,
  readKept,
  report,
  runPlan,
  steadyPlan,
  toHtml,
  toJUnit,
  toText,
  type Criterion,
  type EmitOptions,
  type KeptTest,
  type Model,
  type Plan,
  type Report,
} from "#coverage/coverage";
import { below, percent } from "#coverage/emit/report";
import { QuorateError } from "#machines/protocol/errors";
import { chartDefinition } from "#visualizer/chart/definition";
import { chartSvg } from "#visualizer/chart/svg";
import { loadModel, type LoadedModel } from "../coverage/load.ts";
import { reachOf, searchModel } from "../coverage/search.ts";
import { coversChart } from "../coverage/standalone-file.ts";
import { isStandalone } from "#coverage/emit/read-test-file";
import { withUserCode } from "../coverage/user-code.ts";
import { runWritten } from "../coverage/written.ts";
import type { RecordingOptions } from "../coverage/recording.ts";
import { type Terminal, toJson, UsageError } from "../output.ts";
import { wholeNumber } from "../parse.ts";
import { withNatsFlags } from "../target.ts";
import { refuseFlags, warnOfFlags } from "./unused-flags.ts";

const kinds = ["text", "json", "html", "junit", "svg", "recording"] as const;
type Kind = (typeof kinds)[number];
/** Tests that one reads are short. */
const defaultMaxSteps = 10;

interface CoverageFlags extends Omit<RecordingOptions, "report"> {
  readonly criterion?: readonly Criterion[];
  readonly maxSteps?: number;
  readonly seed?: number;
  readonly out?: string;
  readonly init?: true;
  readonly check?: true;
  readonly runner: NonNullable<EmitOptions["runner"]>;
  readonly report: Kind;
  readonly mutate?: true;
  readonly threshold?: number;
  readonly minScore?: number;
  readonly conditions?: readonly string[];
  readonly json?: true;
}

const examples = `
FILE is JavaScript, or TypeScript where vite or vitest is installed or Node.js strips types itself (22.18). It exports a
machine or a model (defineModel of quorate/coverage); with several, name one: FILE#EXPORT.

Examples:
  quorate coverage src/door.js                          what can be covered without payloads, and what cannot
  quorate coverage test/door.model.js --out test        writes test/door.coverage.test.js
  quorate coverage test/door.model.js --out test --check --threshold 100
  quorate coverage test/door.model.js --mutate --min-score 95
  quorate coverage test/door.model.js --report svg > door.svg
  quorate coverage src/door.js --report recording > door.ndjson && quorate inspect --recording door.ndjson
  quorate coverage --recording run1.jsonl run2.jsonl --counts all.json
  QUORATE_COVERAGE=seen NODE_OPTIONS="--import quorate/record" npm test
  quorate coverage src/door.js --merge seen             what of the chart those tests went through

Exit codes: 0 ok, 1 a threshold is not met, a file is stale, the machine does not start or cannot be loaded, 2 the command
line is wrong (no such file, no machine in it, several). A limit that is met ends no run: what was found is reported.
`;

export function addCoverageCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("coverage")
    .description("tests that cover a statechart, and how good they are")
    .argument("[file]", "FILE or FILE#EXPORT: a machine or a model of one")
    .addOption(
      new Option("--criterion <list>", `what to cover, comma separated: ${criteria.join(", ")}`).argParser(criteriaOf),
    )
    .addOption(
      new Option("--max-steps <n>", "steps of a test at most (default: 10)").argParser(wholeNumber(0, 1_000_000_000)),
    )
    .addOption(
      new Option("--seed <n>", "break ties another way (default: 0, by name)").argParser(wholeNumber(0, 1_000_000_000)),
    )
    .option("--out <dir>", "write the tests into this directory; tests that are there are kept as far as they hold")
    .option("--init", "print a model of the machine instead: payloads and outputs that were found, to be corrected")
    .option("--check", "write nothing; fail when what is in --out is stale")
    .addOption(
      new Option("--runner <name>", "test runner of written files").choices(["vitest", "node:test"]).default("vitest"),
    )
    .addOption(new Option("--report <kind>", "what to print").choices(kinds).default("text"))
    .option("--mutate", "also print how many faulty charts the tests tell from the right one")
    .addOption(new Option("--threshold <percent>", "fail when a criterion is below").argParser(percentage))
    .addOption(
      new Option("--min-score <percent>", "fail when the mutation score is below (implies --mutate)").argParser(
        percentage,
      ),
    )
    .addOption(
      new Option("--conditions <list>", "conditions of package imports, for TypeScript files").argParser(
        (text: string) => text.split(","),
      ),
    )
    .option("--recording <file...>", "instead: what of Quorate's own charts these recordings go through")
    .addOption(
      new Option("--live <seconds>", "instead: the same of a running cluster").argParser(wholeNumber(1, 86_400)),
    )
    .option(
      "--merge <dir...>",
      "instead: what processes went through that ran with QUORATE_COVERAGE=<dir> (quorate/record)",
    );
  withNatsFlags(command, "for --live; else: those of --config, NATS_URL, or quorate up")
    .option("--cluster <name>", "the cluster of --live (else: demo)")
    .option("--counts <file>", "add the counts of earlier runs in this file, and write all to it")
    .option("--json", "as --report json")
    .addHelpText("after", examples)
    .action(async (file: string | undefined, options: CoverageFlags) => {
      checkFlags(command, file, options, terminal);
      const { recording, live, merge } = options;
      if (recording !== undefined || live !== undefined || merge !== undefined) {
        const report = options.json === true ? "json" : options.report;
        if (report === "junit" || report === "svg" || report === "recording")
          throw new UsageError(`--report ${report} needs a plan: what ran is told as text, json or html`);
        if (merge !== undefined && file !== undefined) {
          const { machine } = (await loadFile(file, options)).model;
          const { reportMerged } = await import("../coverage/merge.ts");
          return reportMerged({ ...options, report }, { machines: { [machine.id]: machine } }, terminal);
        }
        // What they need of a cluster is loaded for them only.
        const { reportOwnMerged, reportRecordings } = await ifInstalled(() => import("../coverage/recording.ts"));
        if (merge !== undefined) return reportOwnMerged({ ...options, report }, terminal);
        return reportRecordings({ ...options, report }, terminal);
      }
      if (file === undefined)
        throw new UsageError("a file with a machine is wanted, or --recording, --live or --merge");
      return run(file, options.minScore === undefined ? options : { ...options, mutate: true }, terminal);
    });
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
    if (options.out === undefined) warnOfFlags(command, ["runner"], "without --out", terminal);
    if (options.init !== true) return;
    refuseFlags(command, planResults, "with --init, which prints a model");
    warnOfFlags(command, ["criterion", "maxSteps", "seed", "report", "json"], "with --init", terminal);
    return;
  }
  refuseFlags(command, [...planResults, "init", ...(mode === "merge" ? ["live", "recording"] : [])], `with --${mode}`);
  warnOfFlags(command, ["criterion", "maxSteps", "seed", "runner"], `with --${mode}`, terminal);
  if (mode !== "merge" && file !== undefined)
    throw new UsageError(`--${mode} reports on Quorate's own charts, and takes no file with a machine`);
}

/** The package quorate-coverage has no part of the store, and brings no layout. */
async function ifInstalled<T>(load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (error) {
    if ((error as { readonly code?: string }).code !== "ERR_MODULE_NOT_FOUND") throw error;
    throw new UsageError(
      String(error).includes("'elkjs'")
        ? "this needs the package elkjs: npm install --save-dev elkjs"
        : "this needs the package quorate in place of quorate-coverage: its README says how to install it",
    );
  }
}

function loadFile(target: string, { conditions }: CoverageFlags, isAgain = false): Promise<LoadedModel> {
  return loadModel(target, { cwd: process.cwd(), isAgain, ...(conditions === undefined ? {} : { conditions }) });
}

async function run(target: string, options: CoverageFlags, terminal: Terminal): Promise<void> {
  if (options.check === true && options.out === undefined)
    throw new UsageError("--check needs --out: it says which files to look at");
  const output = await withUserCode(target, terminal, () => planAndReport(target, options, terminal));
  if (output.length > 0) throw new QuorateError("CONFIG", output.join("; "));
}

/** @returns what is wrong */
async function planAndReport(target: string, options: CoverageFlags, terminal: Terminal): Promise<string[]> {
  const before = openServers();
  const loaded = await loadFile(target, options);
  const { isModel } = loaded.from;
  const nameIt = (model: Model): Model => ({ ...model, name: loaded.model.name });
  if (options.init === true) {
    const model = isModel ? loaded.model : nameIt(searchModel(loaded, null, false).found.model);
    terminal.out(emitModel(model, { ...loaded.from, path: `./${basename(loaded.path)}` }));
    return [];
  }
  // In a package of CommonJS modules only .mjs is read as the module that it is.
  const extension = /ts(x?)$/.test(loaded.path) ? "ts" : loaded.path.endsWith(".mjs") ? "mjs" : "js";
  const path =
    options.out === undefined ? null : join(options.out, `${fileNameOf(loaded.model.name)}.coverage.test.${extension}`);
  const old = path === null || !existsSync(path) ? null : readFileSync(path, "utf8");
  if (old !== null && !/^\/\/ @ts-nocheck: written by /m.test(old))
    throw new UsageError(`${path} was not written by this command: move it, or choose another --out`);
  // A model takes over the tests of its machine; two machines of one name are a mistake.
  const isOther = path !== null && old !== null && !old.includes(JSON.stringify(importPath(loaded, path)));
  if (isOther && !isModel && old.includes("defineModel("))
    throw new UsageError(`${path} tests a machine of another file: delete it, or choose another --out`);
  const search = isModel ? null : searchModel(loaded, old, options.check === true);
  const model = search === null ? loaded.model : nameIt(search.found.model);
  const first = makePlan(model, search?.found.routes ?? [], options, old);
  // Times and random ids may be taken when the file is loaded.
  const isTimed = !isModel && /\b(Date|performance)\b|random|uuid|nanoid/i.test(loaded.text);
  const again = isTimed ? await loadFile(target, options, true).catch(() => undefined) : undefined;
  const { plan, notices } = steadyPlan(first, again?.model.machine);
  const ran = await runPlan(plan);
  const mutation = options.mutate === true ? mutate(model, plan) : undefined;
  const planReport = report(plan, { run: ran, ...(mutation === undefined ? {} : { mutation }) });
  // A search for payloads that has found everything was long enough.
  const isDone = !isModel && planReport.criteria.every(({ ratio, unreachable }) => ratio === 1 && unreachable === 0);
  const all = { ...planReport, cuts: isDone ? [] : planReport.cuts, notices: [...planReport.notices, ...notices] };
  const faults = [...judge(all, options, ran.passed)];
  let written: Report["written"] = null;
  if (path !== null) {
    const text = testFile(plan, loaded, path, target, options, search === null ? "" : reachOf(search, plan));
    const isKept =
      options.check === true && old !== null && isStandalone(old) && coversChart(old, loaded.model, options.criterion);
    const stale = isKept ? [] : writeOrCheck(path, old, text, options, terminal);
    faults.push(...stale);
    if (stale.length === 0) {
      // The tests load the same file: what it listens on must be free again.
      for (const server of openServers()) if (!before.includes(server)) server.close();
      written = await runWritten(path, options.runner, dirname(loaded.path));
      if (written.config !== "")
        terminal.err(`wrote ${written.config}: with it, tests can import what the machine imports\n`);
      if (!written.passed) faults.push(`${path} does not pass: ${written.message}`);
    }
  }
  terminal.out(await printed({ ...all, written }, plan, options.json === true ? "json" : options.report));
  return faults;
}

function openServers(): Server[] {
  const { _getActiveHandles: handles } = process as unknown as { readonly _getActiveHandles?: () => unknown[] };
  return (handles?.call(process) ?? []).filter((handle): handle is Server => handle instanceof Server);
}

function fileNameOf(name: string): string {
  return name.replaceAll(/[^\w.-]+/g, "-");
}

function makePlan(
  model: Model,
  routes: readonly KeptTest[],
  { criterion, maxSteps = defaultMaxSteps, seed }: CoverageFlags,
  old: string | null,
): Plan {
  try {
    return planTests(model, {
      ...(criterion === undefined ? {} : { cover: criterion }),
      maxSteps,
      routes,
      ...(seed === undefined ? {} : { seed }),
      ...(old === null ? {} : { keep: readKept(old) }),
    });
  } catch (error) {
    if (error instanceof MachineFailure) throw new QuorateError("CONFIG", error.message);
    throw error;
  }
}

function* judge(found: Report, { threshold, minScore }: CoverageFlags, passed: boolean): Generator<string> {
  if (!passed)
    yield "the chart does not repeat itself: a guard, an action or a delay depends on something else than context and event";
  for (const claim of found.wrongClaims) yield claim;
  if (threshold !== undefined) {
    const short = found.criteria.filter(({ criterion }) => below(found, threshold).includes(criterion));
    if (short.length > 0)
      yield `below ${threshold * 100}%: ${short.map(({ criterion, ratio }) => `${criterion} ${percent(ratio)}`).join(", ")}`;
  }
  if (minScore !== undefined && found.mutation !== null && found.mutation.score < minScore)
    yield `the mutation score is ${percent(found.mutation.score)}, below ${minScore * 100}%`;
}

// -------------------------------------------------------------------------------------------------------------- files

/** As the written file names the machine's. */
function importPath({ path }: LoadedModel, written: string): string {
  const from = relative(dirname(resolve(written)), path).replaceAll("\\", "/");
  return from.startsWith(".") ? from : `./${from}`;
}

function testFile(
  plan: Plan,
  loaded: LoadedModel,
  path: string,
  target: string,
  { runner, out, conditions }: CoverageFlags,
  remark: string,
): string {
  return emit(plan, {
    runner,
    remark,
    from: { ...loaded.from, path: importPath(loaded, path) },
    command: `quorate coverage ${target} --out ${out ?? "."}${runner === "vitest" ? "" : ` --runner ${runner}`}${conditions === undefined ? "" : ` --conditions ${conditions.join(",")}`}`,
  });
}

function writeOrCheck(
  path: string,
  old: string | null,
  text: string,
  { check }: CoverageFlags,
  terminal: Terminal,
): string[] {
  if (check === true) {
    if (old === text) return [];
    return [
      old === null
        ? `${path} is missing`
        : `${path} is stale: the chart or its model has changed. Write it again without --check`,
    ];
  }
  mkdirSync(dirname(path), { recursive: true });
  if (old !== text) writeFileSync(path, text);
  terminal.err(old === text ? `${path} is up to date\n` : `wrote ${path}\n`);
  return [];
}

// ------------------------------------------------------------------------------------------------------------ reports

async function printed(found: Report, plan: Plan, kind: Kind): Promise<string> {
  switch (kind) {
    case "text":
      return toText(found);
    case "json":
      return `${toJson(found)}\n`;
    case "junit":
      return toJUnit([found], () => plan.coverage.items);
    case "html":
      return toHtml(found, await drawing(found, plan));
    case "svg":
      return drawing(found, plan);
    case "recording":
      return (await ifInstalled(() => import("../coverage/tests.ts"))).testRecording(plan, found);
  }
}

/** The inspector's drawing of the chart, coloured by how often the tests take each transition. */
async function drawing(found: Report, plan: Plan): Promise<string> {
  const { layoutChart } = await ifInstalled(() => import("#visualizer/chart/layout"));
  const heat = { transitions: found.taken, states: found.visited };
  return chartSvg(await layoutChart(chartDefinition(plan.model.machine)), { heat });
}

// ------------------------------------------------------------------------------------------------------------ parsing

function criteriaOf(text: string): Criterion[] {
  return text.split(",").map((name) => {
    const criterion = criteria.find((known) => known === name.trim());
    if (criterion === undefined)
      throw new InvalidArgumentError(`${JSON.stringify(name)} is none of ${criteria.join(", ")}.`);
    return criterion;
  });
}

function percentage(text: string): number {
  const value = Number(text);
  if (text.trim() === "" || !Number.isFinite(value) || value < 0 || value > 100)
    throw new InvalidArgumentError("a percentage from 0 to 100 is wanted.");
  return value / 100;
}
