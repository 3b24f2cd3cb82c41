/** Formats a coverage report as an HTML page. */
import type { MutationReport } from "../mutate/mutate.ts";
import { escape } from "./markup.ts";
import { listed, listedStubbed, caveatsOf, percent, type Report, scoreText, sizeOf } from "./report.ts";
import { withNames } from "../engine/transition-names.ts";
import { invariantLines } from "../check/sequences.ts";

export const style =
  'body{font:15px/1.45 system-ui,"Segoe UI",Roboto,sans-serif;margin:2rem auto;max-width:72rem;padding:0 1rem;color:#14181c;background:#fbfbf9}' +
  "table{border-collapse:collapse;margin:.5rem 0 1.5rem}td,th{text-align:left;padding:.2rem .9rem .2rem 0;border-bottom:1px solid #d9dee3;vertical-align:top}" +
  "th{font-weight:600}td.n,th.n{text-align:right}code{font:13px ui-monospace,Menlo,Consolas,monospace}.picture{overflow:auto;border:1px solid #d9dee3}" +
  ".bar{display:inline-block;width:9rem;height:.6rem;background:#f3d9c9}.bar i{display:block;height:100%;background:#0b5cad}";

/**
 * Formats a report as a self-contained HTML page. `picture` is an SVG diagram of the chart, and is inserted without
 * escaping.
 */
export function toHtml(found: Report, picture = ""): string {
  const rows = found.criteria.map(
    ({ criterion, covered, total, unreachable, ratio }) =>
      `<tr><td>${criterion}</td><td class="n">${percent(ratio)}</td><td><span class="bar"><i style="width:${(ratio * 100).toFixed(1)}%"></i></span></td>` +
      `<td class="n">${covered} of ${total}${caveatsOf(found, criterion)}</td><td class="n">${unreachable}</td></tr>`,
  );
  const named = withNames(found.names);
  const list = (title: string, lines: readonly (readonly [string, string])[]): string =>
    lines.length === 0
      ? ""
      : `<h2>${title}</h2><table>${lines.map(([name, why]) => `<tr><td><code>${escape(named(name))}</code></td><td>${escape(named(why))}</td></tr>`).join("")}</table>`;
  return [
    `<!doctype html><html lang="en"><meta charset="utf-8"><title>${escape(found.machine)}: coverage</title><style>${style}</style>`,
    `<h1>${escape(found.machine)}</h1>`,
    `<p>${sizeOf(found)}.</p>`,
    `<table><tr><th>criterion</th><th class="n">covered</th><th></th><th class="n">items</th><th class="n">unreachable</th></tr>${rows.join("")}</table>`,
    picture === "" ? "" : `<div class="picture">${picture}</div>`,
    list(
      "Invariants",
      invariantLines(found.invariants).map((line) => ["", line]),
    ),
    list(
      "Reached only through a stubbed guard",
      listedStubbed(found).map((id) => [id, ""]),
    ),
    list("Not covered", listed(found, false)),
    list("Unreachable", listed(found, true)),
    list(
      "Limits and notes",
      [...found.cuts, ...found.notices, ...found.wrongClaims].map((line) => ["", line]),
    ),
    list(
      "What threw",
      found.failures.map(({ configuration, input, message }) => [`${input} in ${configuration}`, message]),
    ),
    ...(found.mutation === null ? [] : mutationTables(found.mutation, named)),
    "</html>",
    "",
  ]
    .filter((line, at, all) => line !== "" || at === all.length - 1)
    .join("\n");
}

/** A column's heading, and whether its cells are text, code or numbers. */
type Column = readonly [heading: string, kind?: "code" | "number"];

/** Returns nothing for a table without rows. Cells are plain text. */
function table(title: string, columns: readonly Column[], rows: readonly (readonly (string | number)[])[]): string {
  if (rows.length === 0) return "";
  const cell = (tag: "th" | "td", value: string | number, kind: Column[1]): string => {
    const text = escape(String(value));
    const content = kind === "code" && tag === "td" ? `<code>${text}</code>` : text;
    return `<${tag}${kind === "number" ? ' class="n"' : ""}>${content}</${tag}>`;
  };
  const head = columns.map(([heading, kind]) => cell("th", heading, kind));
  const body = rows.map((row) => row.map((value, at) => cell("td", value, columns[at]?.[1])));
  return `<h3>${title}</h3><table>${[head, ...body].map((cells) => `<tr>${cells.join("")}</tr>`).join("")}</table>`;
}

function mutationTables(found: MutationReport, named: (text: string) => string): string[] {
  const numbers = (...headings: string[]): Column[] => headings.map((heading) => [heading, "number"]);
  return [
    `<h2>Mutants</h2><p>${scoreText(found)}.</p>`,
    table(
      "By operator",
      [["operator"], ...numbers("killed", "equivalent")],
      found.operators.map(({ operator, killed, mutants, equivalent }) => [
        operator,
        `${killed} of ${mutants}`,
        equivalent,
      ]),
    ),
    table(
      "Surviving",
      [["operator"], ["mutant", "code"], ["note"]],
      found.survivors.map(({ operator, text, isLike }) => [
        operator,
        named(text),
        isLike ? "no explored step differs" : "",
      ]),
    ),
    table(
      "Equivalent",
      [["operator"], ["mutant", "code"], ["reason"]],
      found.equivalent.map(({ operator, text, why }) => [operator, named(text), named(why)]),
    ),
  ];
}
