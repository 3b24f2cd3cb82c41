/** What the runner needs of a workload. A new feature of the cluster implements this, and gets a row in catalogue.ts. */
import type { Fault, FaultKind } from "../faults.ts";
import type { Setup } from "../plan.ts";
import type { SeededRandom } from "../random.ts";
import type { Stage } from "./stage.ts";

/** The runner calls the asynchronous methods one at a time, so only they may advance the virtual time. */
export interface Workload {
  /** How often each event of this workload has occurred. */
  readonly counts: Readonly<Record<string, number>>;
  /** Prepares the formed cluster, before the time of the schedule begins. */
  setUp?(): Promise<void>;
  begin(): void;
  /** Applies one of the workload's own faults at its planned time. */
  inflict?(fault: Fault): void;
  /** Runs one of the workload's own procedures. @returns false if the cluster's state did not allow it. */
  perform?(fault: Fault, random: SeededRandom): Promise<boolean>;
  /** Runs after the faults: it waits a bounded time for the remaining work, and checks the final state. */
  finish(): Promise<void>;
  /** Checks the recorded history, also of a run that has ended early. @returns the number of undecided keys. */
  judge?(): number;
}

export type DrawnFault = Omit<Fault, "id">;

export interface WorkloadKind {
  /** The faults that occur only with this workload, or that it plans in its own way. */
  readonly brings: readonly FaultKind[];
  /** The other faults of nodes under which its rules hold. Every workload tolerates the faults of applications. */
  readonly tolerates: readonly FaultKind[];
  /** Whether the workload measures rates, which any other workload but `keys` would falsify. */
  readonly runsAlone?: boolean;
  /** Draws the cluster that the workload needs. Such a workload takes nodes away by itself, and gets no theme. */
  shape?(random: SeededRandom, setup: Setup): Partial<Setup>;
  /** Draws the workload's faults from `kinds`, which is the part of `brings` that the run allows, and is not empty. */
  plan?(random: SeededRandom, kinds: readonly FaultKind[], setup: Setup): readonly DrawnFault[];
  create(stage: Stage): Workload;
}
