/** Runs one workload by itself, on three nodes. `counts` has its events and the run's faults. */
import { simulate, type SimulateOptions } from "#simulation/run";
import type { WorkloadName } from "#simulation/workloads/names";

export async function runAlone(workload: WorkloadName, options: SimulateOptions) {
  const result = await simulate({ nodes: 3, minutes: 0.03, workloads: [workload], ...options });
  const counts: Record<string, number> = { ...result.stats.faults, ...result.stats.workloads[workload] };
  return { ...result, counts };
}
