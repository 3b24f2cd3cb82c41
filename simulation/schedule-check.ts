/** Validates a user's schedule. A run would skip a fault or an operation that it does not know, and report no violation. */
import { QuorateError } from "#common/errors";
import type { OpKind } from "./checkers/history.ts";
import { allFaultKinds, type Fault, isCoreKind } from "./faults.ts";
import type { RunPlanOptions, Setup } from "./plan.ts";
import { checkWorkloads, planRun } from "./workload-plan.ts";
import { workloadsBringing } from "./workloads/catalogue.ts";
import { nodeNamesOf } from "./workloads/draws.ts";
import { workloadNames } from "./workloads/names.ts";

interface FieldRule {
  readonly expected: string;
  fits(value: unknown): boolean;
}

const number: FieldRule = { expected: "a number", fits: Number.isFinite };
const flag: FieldRule = { expected: "true or false", fits: (value = false) => typeof value === "boolean" };
const list: FieldRule = { expected: "a list", fits: Array.isArray };
const object: FieldRule = { expected: "an object", fits: (value) => typeof value === "object" && value !== null };

function oneOf(names: readonly string[]): FieldRule {
  return { expected: `one of ${names.join(", ")}`, fits: (value) => names.includes(value as string) };
}

const workload = oneOf(workloadNames);
const opKinds: readonly OpKind[] = ["get", "put", "create", "update", "delete", "safeDelete", "modify"];
const faultRules = { kind: oneOf(allFaultKinds), atMs: number, nodes: list };
const operationRules = { kind: oneOf(opKinds), atMs: number, client: number };
const setupRules = {
  nodes: number,
  firstMembers: list,
  members: list,
  clients: number,
  keys: list,
  endMs: number,
  nodeSettings: object,
  network: object,
  disk: object,
  hasDrills: flag,
  hasAccessRules: flag,
  hasRing: flag,
  checksReplicas: flag,
  variesStores: flag,
  workloads: {
    expected: `a list, each item ${workload.expected}`,
    fits: (value: unknown = []) => Array.isArray(value) && value.every((name) => workload.fits(name)),
  },
};
const role = /^(?:leader|sender|receiver|other\d+)$/;

/** @throws QuorateError CONFIG if the options have a schedule that cannot be run as it is written. */
export function checkSchedule(options: RunPlanOptions): void {
  const { schedule } = options;
  if (schedule === undefined) return;
  if (schedule.setup !== undefined) checkSetup(schedule.setup);
  for (const [at, operation] of schedule.operations.entries())
    checkFields(`operations[${at}]`, operation, operationRules);
  for (const [at, fault] of schedule.faults.entries()) checkFields(`faults[${at}]`, fault, faultRules);
  const { setup } = planRun(options);
  for (const [at, fault] of schedule.faults.entries()) checkFit(`faults[${at}]`, fault, setup);
  for (const [at, { client }] of schedule.operations.entries())
    if (!Number.isInteger(client) || client < 0 || client >= setup.clients)
      refuse(`operations[${at}].client must be a whole number from 0 to ${setup.clients - 1}`);
}

function checkSetup(setup: Setup): void {
  checkFields("setup", setup, setupRules);
  const { workloads, nodes, store = "pinned", sharers = 0, tellers = 0 } = setup;
  if (workloads === undefined) return;
  checkWorkloads({ seed: 0, workloads, nodes, store });
  if (workloads.includes("sharers") && sharers < 1) refuse("setup.sharers must be at least 1 for the workload sharers");
  if (workloads.includes("bank") && tellers < 1) refuse("setup.tellers must be at least 1 for the workload bank");
}

function checkFields(path: string, value: object | null, rules: Readonly<Record<string, FieldRule>>): void {
  const fields: Readonly<Record<string, unknown>> = { ...value };
  for (const [name, rule] of Object.entries(rules))
    if (!rule.fits(fields[name])) refuse(`${path}.${name} must be ${rule.expected}`);
}

/** Checks that the run has the fault's targets, and the workload that performs it. */
function checkFit(path: string, { kind, nodes }: Fault, setup: Setup): void {
  const names = nodeNamesOf(setup.nodes + (setup.spareNodes ?? 0));
  const unknown = nodes.find((target) => !names.includes(target) && !role.test(target));
  if (unknown !== undefined)
    refuse(`${path} targets ${JSON.stringify(unknown)}, but the nodes are ${names.join(", ")}`);
  if (isCoreKind(kind)) return;
  const owners = workloadsBringing(kind);
  if (!owners.some((name) => setup.workloads?.includes(name)))
    refuse(`${path} is ${kind}, which needs the workload ${owners.join(" or ")}`);
}

function refuse(message: string): never {
  throw new QuorateError("CONFIG", `in the schedule, ${message}`);
}
