/** Formats the result of an exploration as text. */
import type { SearchResult, SearchViolation } from "./search.ts";

export function verdictOf({ complete, violation, depth, expanded }: SearchResult<string>): string {
  if (violation !== null) return `VIOLATED: ${violation.rule}: ${violation.what}`;
  if (complete) return "complete: every state within the bounds was seen, none violates a rule";
  return `cut by --max-states: all states to depth ${depth - 1} and ${expanded} in all were explored, none violates a rule`;
}

export function describeViolation({ rule, what, trace }: SearchViolation): string {
  const lines = [`${rule}: ${what}`];
  for (const [at, { move, world }] of trace.entries()) {
    lines.push(`${String(at).padStart(3)}. ${move}`);
    for (const line of world) lines.push(`       ${line}`);
  }
  return lines.join("\n");
}

/** Formats the result of a search of the data model or the commit model. */
export function describeSearch(
  bounds: string,
  without: readonly string[],
  result: SearchResult<string>,
  seconds: number,
): string {
  const lines = [
    `bounds       ${bounds}`,
    ...(without.length === 0 ? [] : [`without      ${without.join(", ")}`]),
    `states       ${result.states}`,
    `transitions  ${result.transitions}`,
    `depth        ${result.depth}`,
    `cost         ${seconds.toFixed(1)} s, ${Math.round(result.bytes / 2 ** 20)} MiB of states`,
    `result       ${verdictOf(result)}`,
  ];
  return result.violation === null ? lines.join("\n") : [...lines, "", describeViolation(result.violation)].join("\n");
}
