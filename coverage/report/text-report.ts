/** Formats a coverage report for a terminal. */
import { printable } from "../engine/printable.ts";
import type { MutationReport } from "../mutate/mutate.ts";
import { counted, listed, listedStubbed, caveatsOf, percent, type Report, scoreText, sizeOf } from "./report.ts";
import { withNames } from "../engine/transition-names.ts";
import { headline } from "../check/describe.ts";
import { invariantLines } from "../check/sequences.ts";

const maxListed = 40;

export function toText(found: Report): string {
  const lines = [
    ...differenceLines(found),
    `${found.machine}: ${sizeOf(found)}`,
    ...found.criteria.map(
      ({ criterion, covered, total, unreachable, ratio }) =>
        `  ${criterion.padEnd(12)} ${percent(ratio).padStart(6)}  ${covered} of ${total}${caveatsOf(found, criterion)}${unreachable === 0 ? "" : `, ${unreachable} unreachable`}`,
    ),
    ...sections(
      "unreachable",
      listed(found, true).map((line) => line.join(": ")),
    ),
    ...sections(
      "not covered",
      listed(found, false).map((line) => line.join(": ")),
    ),
    ...sections("reached only through a stubbed guard", listedStubbed(found)),
    ...sections("limits met", found.cuts),
    ...sections("notes", found.notices),
    ...sections("look at the chart", found.lint),
    ...sections("the model is wrong", found.wrongClaims),
    ...sections("what threw (the payload may be at fault)", thrownLines(found.failures)),
    ...sections("findings (quorate check shows their sequences)", findingLines(found)),
    ...invariantLines(found.invariants),
    ...(found.run === null || (found.written?.passed === true && found.run.failed === 0)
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

/** Formats only what has changed since a test file was written, and the rules that the chart violates. */
export function toDifferences(found: Report, prefix: string): string {
  const isViolated = (found.invariants?.violations.length ?? 0) > 0;
  const lines = [...differenceLines(found), ...(isViolated ? invariantLines(found.invariants) : [])];
  return lines.length === 0 ? "" : `${prefix}${lines.map(withNames(found.names)).map(printable).join("\n")}\n`;
}

/** Lists all differences between the chart and its earlier tests, below a line that counts them. */
export function differenceLines({ machine, differences = [] }: Report): string[] {
  if (differences.length === 0) return [];
  const kinds = differences.map(({ kind }) => kind);
  const counts = [...new Set(kinds)].map((kind) => `${kinds.filter((one) => one === kind).length} ${kind}`);
  return [
    `${machine}: ${counts.join(", ")}`,
    ...differences.map(({ kind, message }) => `  ${kind.padEnd(8)} ${message}`),
  ];
}

function sections(title: string, lines: readonly string[]): string[] {
  if (lines.length === 0) return [];
  const more = lines.length > maxListed ? [`    and ${lines.length - maxListed} more (--report json shows all)`] : [];
  return [`  ${title}:`, ...lines.slice(0, maxListed).map((line) => `    ${oneLine(line)}`), ...more];
}

/** The report has the prover's findings and the violations in sections of their own. */
function findingLines({ findings = [], invariants }: Report): string[] {
  const isViolation = (message: string): boolean =>
    invariants?.violations.some(({ invariant }) => message.startsWith(`the rule "${invariant}" is`)) === true;
  return findings
    .filter(
      ({ kind, accepted, message }) =>
        accepted === undefined && kind !== "unreachable" && kind !== "no-effect" && !isViolation(message),
    )
    .map(headline);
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

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, " ").trim();
}
