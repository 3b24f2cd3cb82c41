/** A planted bug is an edit of the source, with the run that shows it: see docs/internals/decisions/0007. */
import { readFileSync } from "node:fs";
import type { Violation } from "#simulation/checkers/verdict";
import type { SimulateOptions, SimulationResult } from "#simulation/run";
import type { WorkloadName } from "#simulation/workloads/names";
import type { Script } from "./script.ts";

/**
 * `before` occurs exactly once in the file, and `$&` in `after` stands for it. `after` may call `ran(value)`, which
 * returns the value and proves that the bug was reached, and `takeMark(name)`, which removes one of `Script.marks`.
 */
export type Edit = readonly [file: string, before: string, after: string];

/** Returns the new text of each edited file. */
export function editedSources(edits: readonly Edit[]): Map<string, string> {
  const sources = new Map<string, string>();
  for (const [file, before, after] of edits) {
    const source = sources.get(file) ?? readFileSync(file, "utf8");
    const count = source.split(before).length - 1;
    if (count !== 1) throw new Error(`a plant needs this text once in ${file}, which has it ${count} times: ${before}`);
    sources.set(file, source.replace(before, after));
  }
  return sources;
}

export interface Plant {
  /** The number of a rule, fault or guarantee, or the name of a workload. A second word names one part of it. */
  readonly name: string;
  /** What the edited code does. */
  readonly what: string;
  readonly edits: readonly Edit[];
  /** The run that shows it. */
  readonly run: (seed: number) => Omit<SimulateOptions, "seed">;
  /** Faults by role, and what an earlier life of the cluster left on its disks; before any node starts. */
  readonly script?: (script: Script) => void;
  /** Tried in order until one is caught. */
  readonly seeds: readonly number[];
  /** The judge that must find it, or a pattern for the violation in the form `judge: text`. */
  readonly judge: Violation["judge"] | RegExp;
  /** Whether that must be the first violation of any of the seeds. */
  readonly isFirst?: boolean;
  /** For a fault that is not one violation: what else gives it away. Replaces `judge`. */
  readonly givesAway?: { readonly what: string; readonly is: (result: SimulationResult) => boolean };
  /** Asks for the control run in the short run too. A function is a further condition on its result. */
  readonly control?: true | ((result: SimulationResult) => boolean);
}

export function isCaught({ judge, isFirst, givesAway }: Plant, result: SimulationResult): boolean {
  const isIt = (one: Violation): boolean =>
    typeof judge === "string" ? one.judge === judge : judge.test(`${one.judge}: ${one.what}`);
  return givesAway?.is(result) ?? result.violations.slice(0, isFirst === true ? 1 : undefined).some(isIt);
}

export const seedsFrom = (first: number, count: number): number[] => Array.from({ length: count }, (_, n) => first + n);

/** Runs one workload by itself, on three nodes. */
export function alone(workload: WorkloadName, options?: Partial<SimulateOptions>): Plant["run"] {
  return () => ({ nodes: 3, minutes: 0.03, workloads: [workload], ...options });
}
