/** Finds out how much memory this process may use. */
import { totalmem } from "node:os";
import type { Clock } from "#machines/protocol/ports";

/** A container's limit can change while it runs. But a measurement reads several files, and a node's status is asked for often. */
const maxAgeMs = 10_000;

/** Returns a function that gives the limit of the process's cgroup, or else the memory of the machine, in bytes. */
export function memoryLimitOf(clock: Pick<Clock, "now">): () => number {
  let [bytes, measuredAtMs] = [Infinity, -Infinity];
  return () => {
    if (clock.now() - measuredAtMs < maxAgeMs) return bytes;
    measuredAtMs = clock.now();
    // Without a limit, `constrainedMemory` gives 0 or about 2^64, depending on the system. `totalmem` gives 0 if it fails.
    bytes = Math.min(process.constrainedMemory() || Infinity, totalmem() || Infinity);
    return bytes;
  };
}
