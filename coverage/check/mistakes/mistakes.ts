/** Collects the mistakes that a machine's definition shows without a search. */
import type { AnyStateMachine } from "xstate";
import { nodesBelow } from "../../engine/chart.ts";
import type { Fault } from "../finding.ts";
import { contextWrites } from "./context-writes.ts";
import { unknownKeys } from "./keys.ts";
import { unknownNames } from "./names.ts";
import { overwrittenAssignments } from "./overwritten.ts";
import { unhandledEvents } from "./raised-events.ts";
import { regionResets } from "./region-resets.ts";
import { wrongSignatures } from "./signatures.ts";
import { failedStarts } from "./starts.ts";
import { ignoredValues, malformedActions } from "./values.ts";

export function mistakesOf(machine: AnyStateMachine): Fault[] {
  const all = [
    ...nodesBelow(machine.root).flatMap((node) => [...unknownKeys(node), ...ignoredValues(node)]),
    ...malformedActions(machine),
    ...failedStarts(machine),
    ...wrongSignatures(machine),
    ...unknownNames(machine),
    ...unhandledEvents(machine),
    ...overwrittenAssignments(machine),
    ...contextWrites(machine),
    ...regionResets(machine),
  ];
  const seen = new Set<string>();
  return all.filter(({ key }) => !seen.has(key) && seen.add(key));
}
