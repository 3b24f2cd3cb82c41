/** Runs of the workload `ring` with given quorums and networks. */
import type { Setup } from "#simulation/plan";
import type { SimulateOptions } from "#simulation/run";
import { planRun } from "#simulation/workload-plan";

const rough = { loss: 0.1, duplicates: 0.1, minDelayUs: 500, meanDelayUs: 5000, late: 0.1, lateUs: 300_000 };
export const roughNetwork = { ...rough, ordered: false, falseOffline: 0.05 };
export const strictQuorums = { n: 3, r: 2, w: 2 };

export function ringRun(nodes: number, minutes: number, changes: Partial<Setup>): (seed: number) => SimulateOptions {
  return (seed) => {
    const options: SimulateOptions = { seed, minutes, nodes, workloads: ["ring"], store: "pinned" };
    const plan = planRun(options);
    return { ...options, schedule: { ...plan, setup: { ...plan.setup, ...changes } } };
  };
}
