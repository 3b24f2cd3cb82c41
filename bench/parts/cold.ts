/** One caller in the first seconds of a new cluster. Nothing is warmed up, neither the servers nor the client. */
import type { Store } from "../systems/system.ts";
import type { WorkerReport } from "../tasks.ts";
import { keyCount, keyOf } from "./keys.ts";

/** Calls `once` serially for `ms`, and at least once. */
async function run(ms: number, once: (n: number) => Promise<unknown>): Promise<{ count: number; perSecond: number }> {
  const beganMs = performance.now();
  let count = 0;
  do await once(count++);
  while (performance.now() - beganMs < ms);
  return { count, perSecond: Math.round((1000 * count) / (performance.now() - beganMs)) };
}

/** Puts for two periods of `ms`, and then reads those keys for one. */
export async function measureCold(
  { put, get }: Store,
  ms: number,
  report: (what: WorkerReport) => void,
): Promise<void> {
  if (put === undefined || get === undefined) return;
  const puts = await run(2 * ms, (n) => put(keyOf(n)));
  report({ kind: "cold", operation: "put", perSecond: puts.perSecond });
  const gets = await run(ms, (n) => get(keyOf(n % Math.min(puts.count, keyCount))));
  report({ kind: "cold", operation: "get", perSecond: gets.perSecond });
}
