/**
 * The faults of the product that seeds find, and that are not fixed yet. A checker names one only for the exact case
 * that is described here. The run then reports an expected failure instead of a violation.
 *
 * To demand a fix, delete its entry. The compiler then shows the checkers that name it, and its seed in
 * test/simulation/load.sim.test.ts.
 */
import type { Violation } from "./verdict.ts";

export const knownFaults = {
  fullLink: "writes that fill the leader's link depose it",
} as const;

export type KnownFault = keyof typeof knownFaults;

/** A broken rule that a known fault of the product explains. */
export interface ExpectedFailure extends Violation {
  /** The name of the known fault. The names change as faults are fixed. */
  readonly fault: string;
}
