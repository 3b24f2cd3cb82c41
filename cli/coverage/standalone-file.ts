/**
 * `--check` of a standalone test file, the form that release 5ade1a5 wrote. Such a file cannot be compared with today's text. It is current if its
 * tests pass, can still be done with the model, and reach every state and transition that a new plan reaches.
 */
import { type Criterion, planTests, readKept, repeatTests, usualCriteria } from "#coverage/coverage";
import type { AnyModel } from "#coverage/model";
import { criterionOf } from "#coverage/plan/items";

const structural: ReadonlySet<Criterion> = new Set(["states", "transitions"]);

/** @param model the model as the user wrote it: that release searched for no payloads. */
export function coversChart(text: string, model: AnyModel, criteria = model.cover ?? usualCriteria): boolean {
  const kept = readKept(text).filter(({ labels }) => labels.length > 0);
  const repeated = repeatTests(model, kept);
  const stepCount = kept.reduce((sum, { labels }) => sum + labels.length, 0);
  if (repeated.reduce((sum, { steps }) => sum + steps.length, 0) !== stepCount) return false;
  const wanted = criteria.filter((criterion) => structural.has(criterion));
  const covered = new Set(repeated.flatMap(({ covers }) => covers));
  return planTests(model, { cover: criteria })
    .tests.filter(({ steps }) => steps.length > 0)
    .flatMap(({ covers }) => covers)
    .every((id) => covered.has(id) || !wanted.includes(criterionOf(id)));
}
