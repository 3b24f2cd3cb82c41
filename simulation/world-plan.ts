/**
 * Draws the world around a planned run: distance and bandwidth, the faults of `worldKinds`, a monitor, access rules and drills.
 * The draws have their own stream, so the rest of the seed's plan does not depend on them.
 */
import { makeSettings } from "#protocol/settings";
import { type Fault, type FaultKind, worldKinds } from "./faults.ts";
import type { RunPlanOptions, Schedule, Setup } from "./plan.ts";
import { streamOf } from "./random.ts";
import { shapesCluster } from "./workloads/catalogue.ts";
import { drawConnections, maxRoundTripMs, planSingle } from "./workloads/draws.ts";

export function withWorld(plan: Required<Schedule>, { seed, fixed }: RunPlanOptions): Required<Schedule> {
  const { workloads = [], nodes, settings, fsyncMs } = plan.setup;
  // Such a workload draws its own cluster, and its checkers must know of each fault.
  if (workloads.some(shapesCluster)) return { ...plan, setup: { ...plan.setup, hasDrills: true } };
  const random = streamOf(seed, "world");
  // The short timeouts of some themes are not meant for distant nodes.
  const roundTripMs = Math.min(
    random.pick([2, 10, 30, 80, maxRoundTripMs]),
    makeSettings(settings).quorumTimeoutMs / 2,
  );
  const isDistant = fsyncMs === undefined && random.chance(0.3);
  const setup: Setup = {
    ...plan.setup,
    ...(isDistant && { connections: drawConnections(random, nodes, roundTripMs, [10, 100, 1000]) }),
    ...(fixed !== true && { checksReplicas: true, hasDrills: true }),
    ...(fixed !== true && workloads.includes("locks") && random.chance(0.5) && { hasAccessRules: true }),
  };
  const kinds: FaultKind[] = worldKinds.filter(() => random.chance(0.3));
  // Locks and lifetimes must survive a machine that stands still, so each seed of an application gets that fault.
  if (workloads.length > 1) kinds.push("standstill");
  const faults = kinds
    .flatMap((kind) => planSingle(`${seed}/${kind}`, kind, setup))
    .map((fault, index): Fault => ({ ...fault, id: 500_000 + index }));
  return { ...plan, setup, faults: [...plan.faults, ...faults] };
}
