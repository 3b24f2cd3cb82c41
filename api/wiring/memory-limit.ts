/** Finds out how much memory this process may use, and how much it uses. */
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import type { Clock } from "#protocol/ports";

/** A container's limit can change while it runs. But a measurement reads several files, and a node's status is asked for often. */
const maxAgeMs = 10_000;

/** Returns a function that gives the lowest limit of the process's cgroups, or else the memory of the machine, in bytes. */
export function memoryLimitOf(clock: Pick<Clock, "now">, read = readText): () => number {
  let bytes = Infinity;
  let measuredAtMs = -Infinity;
  return () => {
    if (clock.now() - measuredAtMs < maxAgeMs) return bytes;
    measuredAtMs = clock.now();
    const { limits, reservations } = readCgroups(read);
    // On cgroup v1, `constrainedMemory` gives the reservation if that is lower than the limit.
    const constrained = process.constrainedMemory();
    if (!reservations.includes(constrained)) limits.push(constrained);
    // An absent limit is 0, NaN or about 2^64, depending on its source. `totalmem` gives 0 if it fails.
    bytes = Math.min(...[...limits, totalmem()].filter((limit) => limit > 0));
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

/**
 * Reads the process's cgroup and its parents, such as a slice or a pod, which `constrainedMemory` leaves out. A process
 * may exceed a reservation freely. `memory.high` is a limit, because the kernel throttles a process above it heavily.
 */
function readCgroups(read: (path: string) => string): { limits: number[]; reservations: number[] } {
  const limits: number[] = [];
  const reservations: number[] = [];
  for (const [, controllers = "", path = ""] of read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
    const isVersion1 = controllers.split(",").includes("memory");
    if (!isVersion1 && controllers !== "") continue;
    const names = isVersion1 ? ["memory.limit_in_bytes"] : ["memory.max", "memory.high"];
    let folder = isVersion1 ? "/sys/fs/cgroup/memory" : "/sys/fs/cgroup";
    let innermost: string | undefined;
    for (const part of path.split("/")) {
      if (part !== "") folder += `/${part}`;
      for (const name of names) limits.push(Number(read(`${folder}/${name}`)));
      const reservation = isVersion1 ? read(`${folder}/memory.soft_limit_in_bytes`).trim() : "";
      if (reservation === "") continue;
      reservations.push(Number(reservation));
      innermost = folder;
    }
    // A container does not see the folders of its parents, but cgroup v1 reports their lowest limit.
    if (innermost !== undefined)
      limits.push(Number(/^hierarchical_memory_limit (\d+)/m.exec(read(`${innermost}/memory.stat`))?.[1]));
  }
  return { limits, reservations };
}

/** Returns "" for a file that is missing or forbidden. */
function readText(path: string): string {
  try {
    return process.platform === "linux" ? readFileSync(path, "utf8") : "";
  } catch {
    return "";
  }
}
