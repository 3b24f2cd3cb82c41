/** Writes a run's figures into docs/reference/PERFORMANCE.md, between the lines `<!-- bench: NAME -->` and `<!-- /bench -->`. */
import { comparisonTable } from "./comparison.ts";
import { tableLine } from "./markdown.ts";
import { describeRun, type Report } from "./report.ts";

/** The comparison table has the rates of all systems but the put without logic, so only those rates are given here. */
function cpuTable({ rows, points }: Report): string[] {
  const micros = (secondsPer1000: number): number => Math.round(secondsPer1000 * 1000);
  const puts = rows.filter(({ operation, concurrency }) => operation === "put" && [1, 256].includes(concurrency));
  const inserts = rows
    .filter(({ operation, concurrency }) => operation === "insert" && concurrency === 256)
    .map((row) => ({ ...row, title: `${row.title}, new keys` }));
  const random = points
    .filter(
      ({ operation, dimension, concurrency }) => operation === "put" && dimension === "keys" && concurrency === 256,
    )
    .map((row) => ({ ...row, title: `${row.title}, random keys` }));
  const [one, many] = [1, 256].map((callers) =>
    puts
      .find(({ system, concurrency }) => system === "limit" && concurrency === callers)
      ?.perSecond.toLocaleString("en"),
  );
  const bareRates = `The replicated put without logic reaches ${one} puts per second with one caller, and ${many} with 256 callers.`;
  return [
    "| Put of 128 bytes | Callers | p50, ms | p99, ms | Servers, µs of CPU | Client, µs of CPU |",
    "|---|---:|---:|---:|---:|---:|",
    ...[...puts, ...inserts, ...random].map(({ title, concurrency, p50Ms, p99Ms, serverCpu, clientCpu }) =>
      tableLine([title, concurrency, p50Ms, p99Ms, micros(serverCpu), micros(clientCpu)]),
    ),
    ...(one === undefined || many === undefined ? [] : ["", bareRates]),
  ];
}

function commitTable({ rows }: Report): string[] {
  return [
    "| | Callers | Per second | p50, ms |",
    "|---|---:|---:|---:|",
    ...rows
      .filter(({ operation }) => operation === "commit")
      .map(({ title, concurrency, perSecond, p50Ms }) => tableLine([title, concurrency, perSecond, p50Ms])),
  ];
}

function failoverTable({ outages }: Report): string[] {
  return [
    "| From SIGKILL of the leader to the next put | Trials | Median, ms | Longest, ms |",
    "|---|---:|---:|---:|",
    ...outages
      .filter(({ of }) => of === "kill")
      .map(({ title, trials, firstPutMs: { median, most } }) =>
        tableLine([title, trials, Math.round(median), Math.round(most)]),
      ),
  ];
}

function memoryTable({ rests }: Report): string[] {
  return [
    "| Keys of 128 bytes | Resident memory of the largest node, MB | Of that anonymous, MB |",
    "|---:|---:|---:|",
    ...rests
      .filter(({ system, dimension }) => system === "quorate" && dimension === "keys")
      .map(({ size, largest }) => tableLine([size, Math.round(largest.total), Math.round(largest.own)])),
  ];
}

const blocks: Readonly<Record<string, (report: Report) => readonly string[]>> = {
  run: (report) => [describeRun(report)],
  comparison: ({ comparison }) => comparisonTable(comparison, { showsGoals: false }),
  cpu: cpuTable,
  commits: commitTable,
  failover: failoverTable,
  memory: memoryTable,
};

function patternOf(name: string): RegExp {
  return new RegExp(`<!-- bench: ${name} -->\\n(?:(?!<!-- bench:)[^])*?<!-- /bench -->`);
}

/** @throws Error if the page lacks a block. */
export function checkPage(page: string): void {
  const missing = Object.keys(blocks).find((name) => !patternOf(name).test(page));
  if (missing !== undefined) throw new Error(`--page: the file has no block <!-- bench: ${missing} -->`);
}

/** Replaces every block, so that the page never mixes two runs. */
export function fillPage(page: string, report: Report): string {
  checkPage(page);
  return Object.entries(blocks).reduce(
    (text, [name, linesOf]) =>
      text.replace(patternOf(name), () =>
        [`<!-- bench: ${name} -->`, "", ...linesOf(report), "", "<!-- /bench -->"].join("\n"),
      ),
    page,
  );
}
