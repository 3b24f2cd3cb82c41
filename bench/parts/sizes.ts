/** Puts and gets of larger and larger values. */
import { bytesOf, forEachOf } from "#cli/bench/load";
import { untilItWorks, type System } from "../systems/system.ts";
import type { SizesTask, WorkerReport } from "../tasks.ts";
import { keyCount, keyOf } from "./keys.ts";
import { measureWithCpu } from "./with-cpu.ts";

const callers = 64;
/** For values above 16 KiB: 64 of them would fill what NATS holds for a client. */
const fewCallers = 8;
/** Of all values together. */
const maxBytes = 2 ** 24;

export async function measureSizes(
  system: System,
  task: SizesTask,
  dir: string,
  report: (what: WorkerReport) => void,
): Promise<void> {
  const running = await system.start(dir);
  try {
    const { put, get } = running.store;
    if (put === undefined || get === undefined) throw new Error(`${system.title} stores no values`);
    // A warm-up. The part `warm-up` measures cold processes.
    await measureWithCpu([], callers, Math.min(4 * task.ms, 3000), (n) => put(keyOf(n)).then(() => get(keyOf(n))));
    for (const size of task.bytes) {
      const bytes = bytesOf(size);
      const concurrency = size > 16_384 ? fewCallers : callers;
      const keys = Math.min(keyCount, Math.ceil(maxBytes / size));
      await forEachOf(0, keys, concurrency, (n) => untilItWorks(() => put(keyOf(n), bytes)));
      for (const [operation, once] of [
        ["put", (n: number) => put(keyOf(n % keys), bytes)],
        ["get", (n: number) => get(keyOf(n % keys))],
      ] as const) {
        const measured = await measureWithCpu(running.pids(), concurrency, task.ms, once);
        report({ kind: "point", dimension: "bytes", size, result: { ...measured, operation, concurrency } });
      }
    }
  } finally {
    await running.stop();
  }
}
