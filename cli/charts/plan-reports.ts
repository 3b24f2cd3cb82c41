/** Prints what `quorate coverage FILE...` has planned, in the format that `--report` names. */
import { withoutCommands } from "#common/ci-commands";
import { UsageError } from "#common/coded-error";
import type { CoverageItem } from "#coverage/plan/cover";
import type { Report } from "#coverage/report/report";
import { toHtml } from "#coverage/report/html-report";
import { toJUnit } from "#coverage/report/junit-report";
import { printable } from "#coverage/engine/printable";
import { differenceLines, toDifferences, toText } from "#coverage/report/text-report";
import { firstModel, generateTests, isBinding, openProject, type Result } from "#coverage/project/generate";
import type { GivenOptions } from "#coverage/project/job";
import { chartDefinition } from "#visualizer/chart/definition";
import { chartSvg } from "#visualizer/chart/svg";
import { svgHeat } from "#visualizer/chart/svg-heat";
import { type Terminal, toJson } from "../terminal/output.ts";
import { withoutSecrets } from "#coverage/engine/secrets";

export const reportKinds = ["text", "json", "html", "junit", "svg", "recording"] as const;

export interface PlanOptions extends GivenOptions {
  readonly init?: true;
  readonly report: (typeof reportKinds)[number];
}

/** @returns the reasons why the command fails */
export async function reportPlans(
  names: readonly string[],
  options: PlanOptions,
  terminal: Terminal,
): Promise<readonly string[]> {
  const project = await openProject(names, options, (line) => terminal.err(`${printable(withoutSecrets(line))}\n`));
  const { isSeveral } = project;
  const jobs = project.jobs.filter(({ target }) => target.parent === undefined);
  if (jobs.length > 1 && (options.init === true || !["text", "json", "junit"].includes(options.report))) {
    const flag = options.init === true ? "--init" : `--report ${options.report}`;
    throw new UsageError(`${flag} needs one machine, and there are ${jobs.length}: name one as FILE#EXPORT`);
  }
  if (options.init === true && jobs[0] !== undefined) {
    terminal.out(withoutCommands(await firstModel(jobs[0])));
    return project.faults;
  }
  const results: Result[] = [];
  const faults = await generateTests(project, (result, prefix) => {
    results.push(result);
    // The other formats have no place for the differences.
    if (options.report !== "text" && options.report !== "json")
      for (const line of differenceLines(result.report)) terminal.err(`${printable(line)}\n`);
    // `run` is that of a new plan, and its success says nothing about the file that is checked.
    const run = options.check === true && result.report.run?.failed === 0 ? null : result.report.run;
    if (options.report === "text" && result.isRefused) terminal.out(toDifferences(result.report, prefix));
    else if (options.report === "text") terminal.out(prefix + toText({ ...result.report, run }));
    else if (results.length > 1 && options.report !== "json" && options.report !== "junit")
      terminal.err(`note: this report leaves out the child machine ${printable(result.report.machine)}\n`);
  });
  if (options.report === "text") return faults;
  const syntax = /json|recording/.test(options.report) ? "json" : "xml";
  terminal.out(withoutCommands(await formatReports(results, options, isSeveral), syntax));
  return faults;
}

async function formatReports(results: readonly Result[], options: PlanOptions, isSeveral: boolean): Promise<string> {
  const reports = results.map((result) => result.report);
  const [first, ...children] = reports;
  if (options.report === "json")
    return `${toJson(isSeveral ? reports : { ...first, ...(children.length > 0 && { children }) })}\n`;
  const itemsOf = (one: Report): CoverageItem[] =>
    withoutSecrets(results[reports.indexOf(one)]?.plan.coverage.items ?? []).filter(
      (item) => item.covered || isBinding(item, options),
    );
  if (options.report === "junit") return toJUnit(reports, itemsOf);
  if (results[0] === undefined) return "";
  const { report: found, plan } = results[0];
  if (options.report === "recording")
    return (await ifInstalled(() => import("#visualizer/history/test-recording"))).testRecording(plan, found);
  // The inspector's diagram of the chart is coloured by how often the tests take each transition.
  const { layoutChart } = await ifInstalled(() => import("#visualizer/chart/layout"));
  const heat = svgHeat(found.taken, found.visited);
  const picture = chartSvg(await layoutChart(withoutSecrets(chartDefinition(plan.model.machine))), { heat });
  return options.report === "html" ? toHtml(found, picture) : picture;
}

/**
 * Loads a module that the small package quorate-coverage may lack: a part of the store, or the optional layout library.
 */
export async function ifInstalled<T>(load: () => Promise<T>): Promise<T> {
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
