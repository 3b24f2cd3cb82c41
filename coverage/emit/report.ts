/** Builds the coverage report, and formats it as text, HTML or JUnit XML. */
import { withAncestors } from "../chart.ts";
import type { CoverageItem, CriterionCoverage } from "../plan/cover.ts";
import type { MutationReport } from "../mutate/mutate.ts";
import type { Plan } from "../plan/plan.ts";
import { describeTransition, withNames } from "./transition-names.ts";
import type { RunResult } from "../run/run.ts";

/** The result of running a generated test file. */
export interface WrittenResult {
  readonly path: string;
  readonly passed: boolean;
  readonly tests: number;
  /** The reason for the failure, or an empty string if the file passed. */
  readonly message: string;
  /** The path of the test runner configuration that had to be created, or an empty string. */
  readonly config: string;
}

export interface Report {
  readonly machine: string;
  readonly tests: number;
  readonly steps: number;
  /** The number of transitions in the chart. */
  readonly transitions: number;
  /** The display name of each transition by its id, with its file and line if they are known. */
  readonly names?: Readonly<Record<string, string>>;
  readonly explored: { readonly states: number; readonly steps: number; readonly complete: boolean };
  readonly criteria: readonly CriterionCoverage[];
  /** The uncovered items, each with its reason. */
  readonly uncovered: readonly Pick<CoverageItem, "id" | "criterion" | "unreachable" | "reason">[];
  readonly cuts: readonly string[];
  readonly notices: readonly string[];
  /** Messages about defects in the chart. */
  readonly lint: readonly string[];
  readonly failures: readonly { readonly configuration: string; readonly input: string; readonly message: string }[];
  readonly wrongClaims: readonly string[];
  /** How often the tests take each transition (`taken`) and visit each state (`visited`). Diagrams are coloured by these counts. */
  readonly taken: Readonly<Record<string, number>>;
  readonly visited: Readonly<Record<string, number>>;
  readonly run: {
    readonly tests: number;
    readonly failed: number;
    readonly steps: number;
    readonly left: number;
  } | null;
  readonly mutation: MutationReport | null;
  /** The result of running the generated file with its test runner, or null if no file was run. */
  readonly written: WrittenResult | null;
}

/** @param parts `places` has the `file:line` of transitions, by their ids. */
export function report(
  plan: Plan,
  parts: {
    readonly run?: RunResult;
    readonly mutation?: MutationReport;
    readonly places?: ReadonlyMap<string, string>;
  } = {},
): Report {
  const { coverage, graph, model, tests, steps } = plan;
  const { run, mutation, places } = parts;
  const names = graph.chart.transitions.map((transition) => {
    const place = places?.get(transition.id);
    return [
      transition.id,
      `${describeTransition(graph.chart, transition)}${place === undefined ? "" : ` (${place})`}`,
    ] as const;
  });
  const taken = new Map<string, number>(graph.chart.transitions.map(({ id }) => [id, 0]));
  const visited = new Map<string, number>(graph.chart.states.map(({ path }) => [path, 0]));
  const count = (counts: Map<string, number>, key: string): void => void counts.set(key, (counts.get(key) ?? 0) + 1);
  for (const test of tests) {
    for (const step of test.steps) for (const id of step.taken) count(taken, id);
    for (const { states } of [test.first, ...test.steps.map(({ expect }) => expect)]) {
      for (const path of new Set(states.flatMap(withAncestors))) count(visited, path);
    }
    // A transient state is in no step's final configuration, but it is covered too.
    for (const id of test.covers) {
      const path = id.startsWith("state ") ? id.slice("state ".length) : "";
      if (path !== "" && visited.get(path) === 0) visited.set(path, 1);
    }
  }
  return {
    machine: model.name,
    tests: tests.length,
    steps,
    transitions: graph.chart.transitions.length,
    names: Object.fromEntries(names),
    explored: {
      states: [...graph.nodes.values()].filter(({ edges }) => edges !== undefined).length,
      steps: graph.stepper.count,
      complete: coverage.complete,
    },
    criteria: coverage.criteria,
    uncovered: coverage.items
      .filter(({ covered }) => !covered)
      .map(({ id, criterion, unreachable, reason }) => ({ id, criterion, unreachable, reason })),
    cuts: coverage.cuts,
    notices: coverage.notices,
    lint: coverage.lint,
    failures: coverage.failures.map(({ configuration, input, message }) => ({ configuration, input, message })),
    wrongClaims: coverage.wrongClaims,
    taken: Object.fromEntries(taken),
    visited: Object.fromEntries(visited),
    run: run === undefined ? null : { tests: run.tests.length, failed: run.failed, steps: run.steps, left: run.left },
    mutation: mutation ?? null,
    written: null,
  };
}

// --------------------------------------------------------------------------------------------------------------- text

const maxListed = 40;
const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;
const sizeOf = ({ tests, steps, transitions, explored }: Report): string =>
  `${counted(tests, "test")}, ${counted(steps, "step")} for ${counted(transitions, "transition definition")} ` +
  `(${counted(explored.states, "state")} explored in ${counted(explored.steps, "step")})`;

export function toText(found: Report): string {
  const lines = [
    `${found.machine}: ${sizeOf(found)}`,
    ...found.criteria.map(
      ({ criterion, covered, total, unreachable, ratio }) =>
        `  ${criterion.padEnd(12)} ${percent(ratio).padStart(6)}  ${covered} of ${total}${unreachable === 0 ? "" : `, ${unreachable} unreachable`}`,
    ),
    ...sections(
      "unreachable",
      listed(found, true).map((line) => line.join(": ")),
    ),
    ...sections(
      "not covered",
      listed(found, false).map((line) => line.join(": ")),
    ),
    ...sections("limits met", found.cuts),
    ...sections("notes", found.notices),
    ...sections("look at the chart", found.lint),
    ...sections("the model is wrong", found.wrongClaims),
    ...sections("what threw (the payload may be at fault)", thrownLines(found.failures)),
    ...(found.run === null
      ? []
      : [
          `run: ${found.run.tests - found.run.failed} of ${counted(found.run.tests, "test")} passed, ${counted(found.run.steps, "step")}`,
        ]),
    ...(found.written === null
      ? []
      : [
          `${found.written.path}: ${found.written.passed ? `${counted(found.written.tests, "test")} passed` : `FAILED: ${found.written.message}`}`,
        ]),
    ...(found.mutation === null ? [] : mutationLines(found.mutation)),
  ];
  return `${lines.map(withNames(found.names)).map(printable).join("\n")}\n`;
}

/** Escapes control characters, so that a name cannot move the terminal's cursor or forge a line. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\u2028\u2029]/gu, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/**
 * Lists the uncovered items with their reasons, beginning with those that the user can act on. The guard results of an uncovered
 * transition are omitted, because they have the same cause.
 */
function listed({ uncovered }: Report, isUnreachable: boolean): (readonly [string, string])[] {
  const missing = uncovered.flatMap(({ id, criterion }) =>
    criterion === "transitions" ? [id.slice("transition".length)] : [],
  );
  const isImplied = (id: string): boolean =>
    missing.some((one) => id.startsWith(`guard${one} `) || id.startsWith(`condition${one} `));
  const rank = ({ criterion, reason }: Report["uncovered"][number]): number =>
    criterion === "transitions" && !reason.startsWith("its state") ? 0 : 1;
  return uncovered
    .filter(({ id, unreachable }) => unreachable === isUnreachable && !isImplied(id))
    .sort((a, b) => rank(a) - rank(b))
    .map(({ id, reason }) => [id, reason]);
}

function sections(title: string, lines: readonly string[]): string[] {
  if (lines.length === 0) return [];
  const more = lines.length > maxListed ? [`    and ${lines.length - maxListed} more (--report json shows all)`] : [];
  return [`  ${title}:`, ...lines.slice(0, maxListed).map((line) => `    ${oneLine(line)}`), ...more];
}

/** Formats the exceptions. Payloads of one event that throw the same message share one line. */
function thrownLines(failures: Report["failures"]): string[] {
  const lines = new Map<string, number>();
  for (const { configuration, input, message } of failures) {
    const line = `${input.replace(/:.*/s, "")} in "${configuration}": ${oneLine(message)}`;
    lines.set(line, (lines.get(line) ?? 0) + 1);
  }
  return [...lines].map(([line, payloads]) => (payloads === 1 ? line : `${line} (${payloads} payloads)`));
}

function mutationLines(found: MutationReport): string[] {
  const like = found.survivors.filter(({ isLike }) => isLike).length;
  return [
    `mutants: ${scoreText(found)}` +
      (like === 0 ? "" : ` (of ${found.survivors.length} survivors ${like} in no explored step different)`),
    ...found.operators.map(
      ({ operator, mutants, killed, equivalent }) =>
        `  ${operator.padEnd(24)} ${killed} of ${mutants}${equivalent === 0 ? "" : `, equivalent: ${equivalent}`}`,
    ),
    "beside it, with the same payloads and the same comparison:",
    ...found.suites.map(
      ({ name, tests, steps, transitions, score, note }) =>
        `  ${name.padEnd(28)} ${String(tests).padStart(5)} tests ${String(steps).padStart(6)} steps ` +
        `${String(transitions).padStart(4)} of ${found.transitions} transitions ${percent(score).padStart(6)}${note === "" ? "" : `  (${note})`}`,
    ),
    ...(found.survivors.length === 0
      ? []
      : [
          "  surviving:",
          ...found.survivors.map(
            ({ operator, text, isLike }) => `    ${operator}: ${text}${isLike ? " (no explored step differs)" : ""}`,
          ),
        ]),
    ...(found.equivalent.length === 0
      ? []
      : ["  equivalent:", ...found.equivalent.map(({ operator, text, why }) => `    ${operator}: ${text} (${why})`)]),
  ];
}

/** Formats the mutation score both with and without the equivalent mutants. */
function scoreText({ killed, mutants, equivalent, score }: MutationReport): string {
  const all = `${killed} of ${mutants} killed`;
  return equivalent.length === 0
    ? `${all}, ${percent(score)}`
    : `${all} (${percent(mutants === 0 ? 1 : killed / mutants)}), equivalent: ${equivalent.length}; of the other ${mutants - equivalent.length} ${percent(score)}`;
}

export function percent(ratio: number): string {
  // Rounding down ensures that only complete coverage is shown as 100%.
  return `${(Math.floor(ratio * 1000) / 10).toFixed(1)}%`;
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, " ").trim();
}

// ------------------------------------------------------------------------------------------------------- XML and HTML

export function toJUnit(reports: readonly Report[], coverageOf: (found: Report) => readonly CoverageItem[]): string {
  const suites = reports.map((found) => {
    const items = coverageOf(found);
    const named = withNames(found.names);
    const failures = items.filter(({ covered, unreachable }) => !covered && !unreachable).length;
    const skipped = items.filter(({ unreachable }) => unreachable).length;
    const cases = items.map(({ id, criterion, covered, unreachable, reason }) => {
      const open = `    <testcase classname="${escape(`${found.machine}.${criterion}`)}" name="${escape(id)}"`;
      if (covered) return `${open}/>`;
      const inside = unreachable
        ? `<skipped message="${escape(named(reason))}"/>`
        : `<failure message="${escape(named(reason))}"/>`;
      return `${open}>${inside}</testcase>`;
    });
    return [
      `  <testsuite name="${escape(found.machine)}" tests="${items.length}" failures="${failures}" skipped="${skipped}">`,
      ...cases,
      "  </testsuite>",
    ].join("\n");
  });
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites>\n${suites.join("\n")}\n</testsuites>\n`;
}

export function escape(text: string): string {
  const named: Readonly<Record<string, string>> = {
    "&": "&amp;",
    "<": "&lt;",
    ">": "&gt;",
    '"': "&quot;",
    "'": "&#39;",
  };
  // XML does not allow control characters, even as character references.
  return text
    .replaceAll(/[^\n\t\u0020-\uffff]/g, "")
    .replaceAll(/[&<>"']/g, (character) => named[character] ?? character);
}

export const style =
  'body{font:15px/1.45 system-ui,"Segoe UI",Roboto,sans-serif;margin:2rem auto;max-width:72rem;padding:0 1rem;color:#14181c;background:#fbfbf9}' +
  "table{border-collapse:collapse;margin:.5rem 0 1.5rem}td,th{text-align:left;padding:.2rem .9rem .2rem 0;border-bottom:1px solid #d9dee3;vertical-align:top}" +
  "th{font-weight:600}td.n,th.n{text-align:right}code{font:13px ui-monospace,Menlo,Consolas,monospace}.picture{overflow:auto;border:1px solid #d9dee3}" +
  ".bar{display:inline-block;width:9rem;height:.6rem;background:#f3d9c9}.bar i{display:block;height:100%;background:#0b5cad}";

/** Formats a report as a self-contained HTML page. `picture` is an SVG diagram of the chart, and is inserted without escaping. */
export function toHtml(found: Report, picture = ""): string {
  const rows = found.criteria.map(
    ({ criterion, covered, total, unreachable, ratio }) =>
      `<tr><td>${criterion}</td><td class="n">${percent(ratio)}</td><td><span class="bar"><i style="width:${(ratio * 100).toFixed(1)}%"></i></span></td>` +
      `<td class="n">${covered} of ${total}</td><td class="n">${unreachable}</td></tr>`,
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
    found.mutation === null
      ? ""
      : `<h2>Mutants</h2><pre>${escape(named(mutationLines(found.mutation).join("\n")))}</pre>`,
    "</html>",
    "",
  ]
    .filter((line, at, all) => line !== "" || at === all.length - 1)
    .join("\n");
}
