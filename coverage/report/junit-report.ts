/** Formats coverage reports as JUnit XML, with one test case for each item. */
import type { CoverageItem } from "../plan/cover.ts";
import { escape } from "./markup.ts";
import type { Report } from "./report.ts";
import { withNames } from "../engine/transition-names.ts";
import { violationLines } from "../check/sequences.ts";

export function toJUnit(reports: readonly Report[], coverageOf: (found: Report) => readonly CoverageItem[]): string {
  const suites = reports.map((found) => {
    const { violations = [], unbroken = [] } = found.invariants ?? {};
    const invariants = [
      ...violations.map((one) => ({ id: one.invariant, covered: false, reason: violationLines(one).join(";") })),
      ...unbroken.map((id) => ({ id, covered: true, reason: "" })),
    ];
    const items = [
      ...coverageOf(found),
      ...invariants.map((one) => ({ ...one, criterion: "invariants", unreachable: false })),
    ];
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
