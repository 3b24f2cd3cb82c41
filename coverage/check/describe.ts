/** Formats findings for a terminal and for GitHub Actions. */
import { sequenceLines } from "./sequences.ts";
import type { Finding } from "./finding.ts";

const maxLineLength = 240;

export function headline({ file, line, certainty, kind, message, accepted }: Finding): string {
  return `${file}:${line}: ${accepted === undefined ? certainty : "accepted"} ${kind}: ${message}`;
}

export function detailLines({ sequence, doubts, accepted, hint, isAdvisory }: Finding): string[] {
  if (accepted !== undefined) return [`  because ${accepted}`];
  const steps = sequence === undefined ? [] : sequenceLines(sequence);
  return [
    ...steps.map((line) => (line.length > maxLineLength ? `${line.slice(0, maxLineLength)}…` : line)),
    ...doubts.map((doubt) => `  ${isAdvisory ? "only listed" : "not confirmed"}: ${doubt}`),
    ...(hint === undefined ? [] : [`  not accepted: ${hint}`]),
  ];
}

/** Fewer findings are easier to read in full. */
const minGroupSize = 3;

/** Groups the possible findings of one kind that are in doubt for the same reasons. Each broken rule stands alone. */
export function groupedByCause(findings: readonly Finding[]): [Finding, ...Finding[]][] {
  const causes = findings.map(({ kind, doubts, accepted, hint, isAdvisory }, at) => {
    const isAlone = doubts.length === 0 || (accepted ?? hint) !== undefined || /invariant|always-reachable/.test(kind);
    return isAlone ? at : JSON.stringify([kind, isAdvisory, doubts]);
  });
  return findings.flatMap((finding, at): [Finding, ...Finding[]][] => {
    const group = findings.filter((_, other) => causes[other] === causes[at]);
    if (group.length < minGroupSize) return [[finding]];
    return group[0] === finding ? [[finding, ...group.slice(1)]] : [];
  });
}

/** Returns a workflow command, with which GitHub shows a message beside a line of a pull request. */
export function annotation(
  level: "error" | "warning",
  properties: Readonly<Record<string, string | number>>,
  text: string,
): string {
  const list = Object.entries(properties).map(
    ([name, value]) => `${name}=${String(value).replaceAll(/[%\r\n:,]/g, encodeURIComponent)}`,
  );
  return `::${level} ${list.join(",")}::${text.replaceAll(/[%\r\n]/g, encodeURIComponent)}`;
}
