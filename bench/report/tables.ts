/** Turns raw results into Markdown tables with a row for each case and a column for each system. */
import { median } from "#cli/bench/load";
import { counted } from "../part.ts";
import { otherCheckout, type PartResult } from "../results.ts";

export interface Row {
  readonly name: string;
  /** The figures of all rounds, by system. */
  readonly values: ReadonlyMap<string, readonly number[]>;
}

export function rowsOf({ turns }: PartResult, table: string): Row[] {
  const rows = new Map<string, Map<string, number[]>>();
  for (const { system, figures } of turns)
    for (const { row, value } of figures.filter((figure) => figure.table === table)) {
      const values = rows.get(row) ?? new Map<string, number[]>();
      rows.set(row, values.set(system, [...(values.get(system) ?? []), value]));
    }
  return [...rows].map(([name, values]) => ({ name, values }));
}

export function formatNumber(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}

/** Formats the median, followed by the range if the rounds differ. */
export function formatCell(values: readonly number[] = []): string {
  if (values.length === 0) return "–";
  const [least, most] = [Math.min(...values), Math.max(...values)].map(formatNumber);
  return formatNumber(median(values)) + (least === most ? "" : ` (${least}–${most})`);
}

/** Ratios are taken within each round, where both checkouts had the same conditions. */
function ratiosOf({ values }: Row): number[] {
  const [own = [], other = []] = [values.get("quorate"), values.get(otherCheckout)];
  return own.length === other.length ? own.map((value, n) => value / (other[n] ?? 0)).filter(Number.isFinite) : [];
}

export function formatTable(rows: readonly Row[], titles: PartResult["titles"]): string {
  const systems = Object.keys(titles).filter((system) => rows.some(({ values }) => values.has(system)));
  const columns = systems.map((system) => ({ title: titles[system], of: (row: Row) => row.values.get(system) }));
  if (systems.includes(otherCheckout)) columns.push({ title: "This checkout ÷ the other", of: ratiosOf });
  return [
    `| | ${columns.map(({ title }) => title).join(" | ")} |`,
    `|---|${"---:|".repeat(columns.length)}`,
    ...rows.map((row) => `| ${[row.name, ...columns.map(({ of }) => formatCell(of(row)))].join(" | ")} |`),
  ].join("\n");
}

/** Returns a table with its method, and with the part's failed operations if there were any. */
export function formatSection(run: PartResult, table: string): string {
  const failed = Object.entries(run.titles).flatMap(([system, title]) => {
    const count = run.turns.reduce((sum, turn) => sum + (turn.system === system ? turn.failedOperations : 0), 0);
    return count === 0 ? [] : [`${title}: ${counted(count, "operation")} of this part failed.`];
  });
  const method = `Part \`${run.part}\`. ${run.methods[table]?.replaceAll(/\n +/g, "\n")}`;
  return [method, formatTable(rowsOf(run, table), run.titles), ...failed].join("\n\n");
}

/** Returns all tables of a part for the terminal. */
export function printout(run: PartResult): string {
  const seconds = Math.round(run.turns.reduce((sum, turn) => sum + turn.seconds, 0));
  const tables = Object.keys(run.methods).filter((table) => rowsOf(run, table).length > 0);
  return `${[`## ${run.part} (${seconds} s)`, ...tables.map((table) => formatSection(run, table))].join("\n\n")}\n`;
}

/** Returns one sentence if it holds for all runs, or else a list that names the parts of each sentence. */
function describeEach(runs: readonly PartResult[], sentenceOf: (run: PartResult) => string): string {
  const parts = new Map<string, string[]>();
  for (const run of runs) parts.set(sentenceOf(run), [...(parts.get(sentenceOf(run)) ?? []), `\`${run.part}\``]);
  if (parts.size === 1) return [...parts.keys()].join();
  return [...parts].map(([sentence, names]) => `- ${names.join(", ")}: ${sentence}\n`).join("");
}

/** States the rounds, the durations and the hardware, and names the parts if they differ in these. */
export function describeSetup(runs: readonly PartResult[]): string {
  return [
    describeEach(runs, ({ rounds }) => (rounds === 1 ? "One round." : `Median and range of ${rounds} rounds.`)),
    describeEach(
      runs,
      ({ ms, hardware }) => `Each rate is measured for ${ms / 1000} s. All servers and clients share ${hardware}.`,
    ),
  ].join("\n");
}

export function describeRuns(runs: readonly PartResult[]): string {
  const versions = [...new Set(runs.flatMap((run) => run.versions))].join(", ");
  const syncMs = formatCell(runs.map((run) => run.syncMs));
  return `${describeSetup(runs)}\nAn append with \`fdatasync\` takes ${syncMs} ms. Versions: ${versions}.`;
}
