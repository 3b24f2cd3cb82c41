/** Resident memory of nodes at rest, and as keys of 128 bytes are added; and what a put and a get of a random one cost. */
import { setTimeout as delay } from "node:timers/promises";
import { forEachOf } from "#cli/bench/load";
import { residentOf, restOf, untilQuiet } from "../processes.ts";
import { untilItWorks, type System } from "../systems/system.ts";
import type { MemoryTask, WorkerReport } from "../tasks.ts";
import { randomKeys } from "./keys.ts";
import { measureWithCpu } from "./with-cpu.ts";

const loadingCallers = 256;
const loads = [
  ["put", 64],
  ["put", 256],
  ["get", 64],
] as const;

export async function measureMemory(
  system: System,
  task: MemoryTask,
  dir: string,
  report: (what: WorkerReport) => void,
): Promise<void> {
  const running = await system.start(dir);
  try {
    const { cluster, store } = running;
    const { put, get } = store;
    if (cluster === undefined || put === undefined || get === undefined) throw new Error(`not of ${system.title}`);
    const pids = cluster.members.map(({ pid }) => pid);
    const rest = async (keys: number) => {
      await cluster.settled();
      if (keys > 0) await untilQuiet(pids);
      await delay(task.restMs);
      const cpuShare = await restOf(pids, task.restMs);
      const nodes = await Promise.all(pids.map(residentOf));
      report({ kind: "rest", dimension: "keys", size: keys, nodes, cpuShare });
    };
    await rest(0);
    let held = 0;
    for (const keys of task.keys) {
      report({ kind: "says", what: `puts ${keys} keys` });
      await forEachOf(held, keys - held, loadingCallers, (n) => untilItWorks(() => put(`k${n}`)));
      held = keys;
      await rest(keys);
      const nextKey = randomKeys(keys);
      for (const [operation, concurrency] of loads) {
        const once = operation === "put" ? () => put(nextKey()) : () => get(nextKey());
        const measured = await measureWithCpu(running.pids(), concurrency, task.ms, once);
        const result = { ...measured, operation, concurrency };
        report({ kind: "point", dimension: "keys", size: keys, result });
      }
    }
  } finally {
    await running.stop();
  }
}
