/**
 * A test file lists the transitions for which the search found no test. That tells a transition which a better search
 * reaches from one that the chart has gained.
 */
import type { Chart, TransitionInfo } from "../engine/chart.ts";
import { printable } from "../engine/printable.ts";
import { describeTransition } from "../engine/transition-names.ts";
import { item } from "../engine/items.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { Proofs } from "../engine/proofs.ts";

const heading = "// Transitions without a test:";

/** The name has neither the guard nor the position, because a refactoring changes those. */
export const listedName = (chart: Chart, transition: TransitionInfo): string =>
  printable(describeTransition(chart, { ...transition, guarded: false })).trim();

/** Adds the list to the comments with which a file begins. */
export function withUntested(text: string, { graph: { chart }, tests }: SearchedPlan): string {
  const covered = new Set(tests.flatMap(({ covers }) => covers));
  const proofs = new Proofs(chart);
  const lines = chart.transitions
    .filter((one) => !covered.has(item.transition(one.id)) && proofs.neverTaken(one) === undefined)
    .map((one) => `\n// - ${listedName(chart, one)}`);
  return text.replace(/^(\/\/.*\n)*/, (header) => `${header}${heading}${lines.join("") || " none."}\n`);
}

/** Returns the list of a file. */
export function untestedIn(text: string): string[] {
  const [, lines = ""] = new RegExp(String.raw`^${heading}.*((?:\r?\n// - .*)*)`, "m").exec(text) ?? [];
  return lines.split(/\r?\n\/\/ - /).slice(1);
}
