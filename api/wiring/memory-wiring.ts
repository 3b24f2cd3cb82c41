/** Connects the gauge of a node's memory to the real process, and collects garbage where V8 would wait too long. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Log } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import { inMebibytes } from "#services/node/disk-findings";
import { MemorySpace } from "#services/storage/space/memory-space";
import { Housekeeping } from "#services/runtime/housekeeping";
import { anonymousBytes, memoryLimitOf } from "./memory-limit.ts";
import { ownProcess } from "./own-process.ts";
import { systemClock } from "./system-ports.ts";

export interface WiredMemory {
  readonly memorySpace: MemorySpace;
  stop(): void;
}

/** A collection follows when the indexes have shrunk by this much, because an idle process has none by itself. */
const shrunkBytes = 8 * 2 ** 20;
/** After a collection, the next one waits this many times as long as it took. */
const restPerWork = 8;
/** Near the limit, a process that does not grow is collected at this interval. */
const idleMs = 10_000;

export function wireMemory(
  { memoryLimitBytes = 0 }: Settings,
  log: Log,
  housekeeping: Housekeeping = new Housekeeping(systemClock),
): WiredMemory {
  const { isDedicated } = ownProcess;
  const isShared = !isDedicated && memoryLimitBytes === 0;
  const memorySpace = new MemorySpace({
    limitBytes: memoryLimitBytes > 0 ? () => memoryLimitBytes : memoryLimitOf(systemClock),
    usedBytes: () => anonymousBytes(),
    isShared: () => isShared,
  });
  if (memoryLimitBytes > 0) warnIfUnreachable(memorySpace, log);
  if (isDedicated) ownProcess.limitBytes = memorySpace.workingLimitBytes;
  if (isDedicated) warnIfTight(memorySpace, log);
  if (!isShared) memorySpace.listen(collectorFor(memorySpace));
  const stop = housekeeping.add(() => {
    memorySpace.tick();
    return memorySpace.isFull || memorySpace.usedBytes > memorySpace.workingLimitBytes / 2 ? "urgent" : "calm";
  });
  return { memorySpace, stop };
}

/** The setting still applies, because the machine may have swap space. */
function warnIfUnreachable({ limitBytes, reserveBytes }: MemorySpace, log: Log): void {
  const allowedBytes = memoryLimitOf(systemClock)();
  if (limitBytes - reserveBytes <= allowedBytes) return;
  log.write(
    "warn",
    `memoryLimitBytes is ${inMebibytes(limitBytes)}, but the machine or its cgroup allows only ${inMebibytes(allowedBytes)}, ` +
      "so the system can kill the node before it refuses new keys. Lower the setting, or leave it out",
  );
}

/**
 * Warns of a memory limit that the node may exceed. The threshold comes from bench/memory-trial.ts, which on
 * Node.js 24 stays well below a limit of 512 MiB, but reaches one of 256 MiB.
 */
function warnIfTight({ limitBytes }: MemorySpace, log: Log): void {
  if (limitBytes >= 512 * 2 ** 20 || Number.parseInt(process.versions.node, 10) < 24) return;
  log.write(
    "warn",
    `the memory limit is ${inMebibytes(limitBytes)}. On this Node.js, a full node can exceed so low a limit ` +
      "while many keys are deleted. Give it 512 MiB or more",
  );
}

/** V8 knows neither the limit nor the size of the indexes, so garbage could count as a full memory for ever. */
function collectorFor(memory: MemorySpace): () => void {
  let peakIndexBytes = 0;
  let lowestBytes = 0;
  let restsUntilMs = 0;
  let repeatsAtMs = Infinity;
  return () => {
    const nowMs = systemClock.now();
    peakIndexBytes = Math.max(peakIndexBytes, memory.indexBytes);
    lowestBytes = Math.min(lowestBytes, memory.usedBytes);
    // `malloc` rarely returns what it has once taken for dead buffers, so the collections begin well before the limit.
    const hasGrown =
      memory.usedBytes > Math.max(lowestBytes + memory.reserveBytes / 4, (5 / 8) * memory.workingLimitBytes);
    const hasShrunk = memory.indexBytes < peakIndexBytes - shrunkBytes;
    const isDue = hasGrown || hasShrunk || nowMs > repeatsAtMs || (memory.isTight && nowMs > restsUntilMs + idleMs);
    if (!isDue || nowMs < restsUntilMs) return;
    collectGarbage();
    // V8 shrinks its heap only in a collection that follows some quiet seconds.
    repeatsAtMs = hasShrunk ? nowMs + idleMs : Infinity;
    peakIndexBytes = memory.indexBytes;
    lowestBytes = memory.usedBytes;
    restsUntilMs = nowMs + restPerWork * (systemClock.now() - nowMs);
  };
}

let collect: (() => void) | undefined;

function collectGarbage(): void {
  if (collect === undefined) {
    try {
      setFlagsFromString("--expose-gc");
      collect = runInNewContext("gc") as () => void;
    } catch {
      // Other runtimes than Node.js collect on their own schedule.
      collect = () => undefined;
    }
  }
  collect();
}
