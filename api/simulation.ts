/**
 * The entry `quorate/simulation`: runs a whole cluster on virtual time, injects faults and checks the results. A seed gives the same run as `quorate
 * simulate --seed`.
 */
import "./wiring/text-globals.ts";
import { definedFields, type Optional } from "#common/options";
import { QuorateError } from "#common/errors";
import { makeSettings, type Settings } from "#protocol/settings";
import { givenNames } from "#services/rpc/shared-options";
import { allFaultKinds, type FaultKind } from "#simulation/faults";
import { type StoreKind, storeKinds } from "#simulation/plan";
import { type Schedule, simulate as run, type SimulationResult } from "#simulation/run";
import { checkSchedule } from "#simulation/schedule-check";
import { shrink as shrinkRun } from "#simulation/shrink";
import { type WorkloadName, workloadNames } from "#simulation/workloads/names";
import { optionsOf, type Seed } from "./simulation-seed.ts";

export { QuorateError } from "#common/errors";
export type { TraceRecord } from "#protocol/trace";
export { faultKinds, type FaultKind } from "#simulation/nemesis";
export type { Schedule, SimulationResult } from "#simulation/run";
export type { Seed as SimulationSeed } from "./simulation-seed.ts";
export type { Json as TraceJson } from "#protocol/trace";
export type { OpKind, OperationOutcome, RecordedOperation } from "#simulation/checkers/history";
export type { Violation as SimulationViolation } from "#simulation/checkers/verdict";
export type { ConnectionLimits } from "#simulation/connection";
export type { DiskConditions } from "#simulation/disk";
export type { Fault as SimulationFault, Scene as FaultScene, Trigger as FaultTrigger } from "#simulation/faults";
export type { FrameKind, FramePick } from "#simulation/frame-rules";
export type { LinkConditions, NetworkCounts } from "#simulation/network";
export type { Setup as SimulationSetup } from "#simulation/plan";
export type { SimulationStats } from "#simulation/run";
export type { WorkloadCounts } from "#simulation/workloads/keys/clients";
export type { PlannedOperation } from "#simulation/workloads/keys/operations";

export interface SimulationOptions {
  /** The seed of all random choices. The same options give the same run. */
  readonly seed: Seed;
  /** The number of nodes, 1 to 99. Default: 5. */
  readonly nodes?: number | undefined;
  /** The initial number of members of the ensemble, at most `nodes`. Default: derived from the seed. */
  readonly members?: number | undefined;
  /** The simulated time with faults, in minutes, above 0 and at most 1,440. Default: 0.5. */
  readonly minutes?: number | undefined;
  /** The workloads to run. Default: drawn from the seed, or those of the core with `members`, `nemesis` or `settings`. */
  readonly workloads?: readonly WorkloadName[] | undefined;
  /** The kind of store that the workloads share. Default: drawn from the seed. */
  readonly store?: StoreKind | undefined;
  /** The kinds of faults to inject. Default: all that the workloads tolerate. */
  readonly nemesis?: readonly FaultKind[] | undefined;
  /** Settings of the nodes, as for `startNode`. */
  readonly settings?: Optional<Settings> | undefined;
  /** Replays exactly these faults and operations. Pass the `schedule` of an earlier result. `stats.lateEvents` counts those after the run's end. */
  readonly schedule?: Schedule | undefined;
  /** If true, the result's `recording` holds every trace record. This slows the run down. */
  readonly record?: boolean | undefined;
}

const optionNames = [
  "seed",
  "nodes",
  "members",
  "minutes",
  "workloads",
  "store",
  "nemesis",
  "settings",
  "schedule",
  "record",
];

/**
 * Runs one simulation. Violations are returned in the result, and not thrown.
 * @throws QuorateError CONFIG for a bad option.
 * @example
 * const { violations } = await simulate({ seed: 17, nodes: 5, minutes: 0.5 });
 */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  return run(toRunOptions(options));
}

/**
 * Searches for a smaller schedule with the same kind of violation as `failing`, and returns the result of the smallest one found.
 * @param runs the maximum number of further simulations, 1 to 1,000,000.
 * @throws QuorateError CONFIG for a bad option; INVALID_ARGUMENT if `failing` has no violation.
 */
export async function shrink(
  options: SimulationOptions,
  failing: SimulationResult,
  runs: number = 400,
): Promise<SimulationResult> {
  const runOptions = toRunOptions(options);
  if (!Array.isArray(failing?.violations) || failing.violations.length === 0)
    throw new QuorateError("INVALID_ARGUMENT", "shrink takes a result with at least one violation");
  checkNumber("runs", runs, 1, 1_000_000, true);
  return (await shrinkRun(runOptions, failing, { runs })).result;
}

function toRunOptions(options: SimulationOptions): Parameters<typeof run>[0] {
  if (typeof options !== "object" || options === null) refuse("simulate takes an object of options");
  for (const name of givenNames(options)) {
    if (!optionNames.includes(name))
      refuse(`simulate has no option ${JSON.stringify(name)}; it takes ${optionNames.join(", ")}`);
  }
  const { seed, nodes = 5, members, minutes = 0.5, workloads, store, nemesis, settings, schedule, record } = options;
  if (typeof seed !== "string" && !Number.isSafeInteger(seed)) refuse("seed takes a whole number or a string");
  checkNumber("nodes", nodes, 1, 99, true);
  if (members !== undefined) checkNumber("members", members, 1, nodes, true);
  checkNumber("minutes", minutes, Number.MIN_VALUE, 1440, false);
  if (nemesis !== undefined) checkList("nemesis", nemesis, allFaultKinds);
  if (workloads !== undefined) checkList("workloads", workloads, workloadNames);
  if (workloads?.length === 0) refuse("workloads takes at least one name");
  if (store !== undefined && !storeKinds.includes(store)) refuse(`store takes one of ${storeKinds.join(", ")}`);
  if (settings !== undefined) makeSettings(settings);
  if (schedule !== undefined && !(Array.isArray(schedule?.faults) && Array.isArray(schedule.operations)))
    refuse("schedule takes { faults, operations }, as a result has them");
  const runOptions = {
    ...optionsOf(
      seed,
      {
        minutes: [minutes],
        nodes: [nodes],
        ...(members === undefined ? {} : { members }),
        ...(nemesis === undefined ? {} : { nemesis }),
        ...(workloads === undefined ? {} : { workloads }),
        ...(store === undefined ? {} : { store }),
      },
      (settings ?? schedule) === undefined,
    ),
    ...(settings === undefined ? {} : { settings: definedFields(settings) }),
    ...(schedule === undefined ? {} : { schedule }),
    ...(record === undefined ? {} : { record }),
  };
  checkSchedule(runOptions);
  return runOptions;
}

function checkList(name: string, list: unknown, known: readonly string[]): void {
  if (!Array.isArray(list) || !list.every((item: string) => known.includes(item)))
    refuse(`${name} takes a list of ${known.join(", ")}`);
}

function checkNumber(name: string, value: unknown, min: number, max: number, isInteger: boolean): void {
  const fits = typeof value === "number" && value >= min && value <= max && (!isInteger || Number.isInteger(value));
  if (!fits)
    refuse(
      `${name} takes a ${isInteger ? "whole " : ""}number from ${isInteger ? min : "above 0"} to ${max}, not ${String(value)}`,
    );
}

function refuse(message: string): never {
  throw new QuorateError("CONFIG", message);
}
