/** All workloads, and which of them and of their faults can meet in one run. */
import { applicationKinds, type FaultKind, faultKinds, worldKinds } from "../faults.ts";
import { actors } from "./actors/actors.ts";
import { bank } from "./bank/bank.ts";
import { expiry } from "./expiry/expiry.ts";
import { gateway } from "./gateway/gateway.ts";
import { histories } from "./histories/histories.ts";
import { keys } from "./keys/keys.ts";
import { load } from "./load/load.ts";
import { locks } from "./locks/locks.ts";
import { operator } from "./operator/operator.ts";
import { placement } from "./placement/placement.ts";
import { handoff } from "./ring/handoff.ts";
import { ring } from "./ring/quorums.ts";
import { sharers } from "./sharers.ts";
import { survivors } from "./survivors.ts";
import { wipes } from "./wipes.ts";
import { type WorkloadName, workloadNames } from "./names.ts";
import type { WorkloadKind } from "./workload.ts";

export const catalogue: Readonly<Record<WorkloadName, WorkloadKind>> = {
  keys,
  sharers,
  bank,
  locks,
  histories,
  actors,
  gateway,
  ring,
  handoff,
  wipes,
  expiry,
  placement,
  operator,
  load,
  survivors,
};

export function shapesCluster(name: WorkloadName): boolean {
  return catalogue[name].shape !== undefined;
}

export function tolerates(name: WorkloadName, kind: FaultKind): boolean {
  const lists: readonly (readonly FaultKind[])[] = [
    catalogue[name].brings,
    catalogue[name].tolerates,
    applicationKinds,
  ];
  return lists.some((list) => list.includes(kind));
}

/** Returns the workloads that perform this fault. The faults of the nemesis have none. */
export function workloadsBringing(kind: FaultKind): WorkloadName[] {
  return workloadNames.filter((name) => catalogue[name].brings.includes(kind));
}

/** Two workloads can run together unless one of them would forbid all faults of the other. */
export function canMeet(one: WorkloadName, other: WorkloadName): boolean {
  const pair = [one, other];
  if (pair.some((name) => catalogue[name].runsAlone === true)) return one === other || pair.includes("keys");
  const admits = (host: WorkloadName, { brings }: WorkloadKind): boolean =>
    brings.length === 0 || brings.some((kind) => tolerates(host, kind));
  return admits(one, catalogue[other]) && admits(other, catalogue[one]);
}

/** Returns the faults that a run of exactly these workloads can have. */
export function faultsOf(names: readonly WorkloadName[]): FaultKind[] {
  const offered = new Set<FaultKind>([
    ...faultKinds,
    ...worldKinds,
    ...names.flatMap((name) => catalogue[name].brings),
  ]);
  return [...offered].filter((kind) => names.every((name) => tolerates(name, kind)));
}

/** Returns the faults that a workload can meet in any run. */
export function allowedFaults(name: WorkloadName): FaultKind[] {
  const partners = workloadNames.filter((other) => canMeet(name, other));
  return [...new Set(partners.flatMap((other) => faultsOf([name, other])))];
}
