/** The latency of puts on a new cluster that has little to do, so that its code stays cold and its processes sleep. */
import { setTimeout as delay } from "node:timers/promises";
import { percentile, round } from "#cli/bench/load";
import type { System } from "../systems/system.ts";
import type { QuietTask, WorkerReport } from "../tasks.ts";
import { keyOf } from "./keys.ts";

/** This gives 20 puts a second. */
const intervalMs = 50;

export async function measureQuiet(
  system: System,
  task: QuietTask,
  dir: string,
  report: (what: WorkerReport) => void,
): Promise<void> {
  const running = await system.start(dir);
  try {
    const { put } = running.store;
    if (put === undefined) throw new Error(`${system.title} stores no values`);
    const latencies: number[] = [];
    const beganMs = performance.now();
    for (let n = 0; n * intervalMs < task.ms; n += 1) {
      await delay(Math.max(0, beganMs + n * intervalMs - performance.now()));
      const sentMs = performance.now();
      await put(keyOf(n));
      latencies.push(performance.now() - sentMs);
    }
    report({ kind: "quiet", p50Ms: round(percentile(latencies, 0.5)), p99Ms: round(percentile(latencies, 0.99)) });
  } finally {
    await running.stop();
  }
}
