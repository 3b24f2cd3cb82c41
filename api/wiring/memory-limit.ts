/** Finds out how much memory this process may use, and how much it uses. */
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import type { Clock } from "#machines/protocol/ports";

/** A container's limit can change while it runs. But a measurement reads several files, and a node's status is asked for often. */
const maxAgeMs = 10_000;

/** Returns a function that gives the lowest limit of the process's cgroups, or else the memory of the machine, in bytes. */
export function memoryLimitOf(clock: Pick<Clock, "now">, read = readText): () => number {
  let [bytes, measuredAtMs] = [Infinity, -Infinity];
  return () => {
    if (clock.now() - measuredAtMs < maxAgeMs) return bytes;
    measuredAtMs = clock.now();
    // Without a limit, `constrainedMemory` gives 0 or about 2^64, depending on the system. `totalmem` gives 0 if it fails.
    bytes = Math.min(process.constrainedMemory() || Infinity, totalmem() || Infinity, cgroupLimit(read));
    return bytes;
  };
}

/** Returns the anonymous memory of the process, swapped or not. Outside Linux, it returns the resident memory. */
export function anonymousBytes(read = readText): number {
  const status = read("/proc/self/status");
  const anonymous = /^RssAnon:\s+(\d+) kB/m.exec(status)?.[1];
  if (anonymous === undefined) return process.memoryUsage.rss();
  return 1024 * (Number(anonymous) + Number(/^VmSwap:\s+(\d+) kB/m.exec(status)?.[1] ?? 0));
}

/** `constrainedMemory` reads only the process's own cgroup, but the limit of a slice or a pod applies to it too. */
function cgroupLimit(read: (path: string) => string): number {
  let lowest = Infinity;
  for (const [, controllers = "", path = ""] of read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
    const isVersion1 = controllers.split(",").includes("memory");
    if (!isVersion1 && controllers !== "") continue;
    const names = isVersion1 ? ["memory.limit_in_bytes"] : ["memory.max", "memory.high"];
    let folder = isVersion1 ? "/sys/fs/cgroup/memory" : "/sys/fs/cgroup";
    for (const part of path.split("/")) {
      if (part !== "") folder += `/${part}`;
      for (const name of names) lowest = Math.min(lowest, Number(read(`${folder}/${name}`)) || Infinity);
    }
  }
  return lowest;
}

/** Returns "" for a file that is missing or forbidden. */
function readText(path: string): string {
  try {
    return process.platform === "linux" ? readFileSync(path, "utf8") : "";
  } catch {
    return "";
  }
}
