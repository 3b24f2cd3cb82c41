/** The memory of a simulated node: its real indexes, and what an application in its process takes. */
import { MemorySpace } from "#services/storage/space/memory-space";
import { urgentRoundMs } from "#services/runtime/housekeeping";
import type { ProcessClock } from "./clock.ts";

/** The least limit. It is far below the setting's minimum, so that a few dozen keys fill it. */
export const minMemoryBytes = 64 * 1024;
/** A limit of this size has room for all keys of a run. */
export const roomyMemoryBytes = 64 * minMemoryBytes;

export function memoryOf(limitBytes: number, clock: ProcessClock, usedBytes: () => number): MemorySpace {
  const memory = new MemorySpace({
    limitBytes: () => limitBytes,
    usedBytes,
    isShared: () => false,
    minLimitBytes: minMemoryBytes,
  });
  const tick = (): void => {
    clock.setTimer(tick, urgentRoundMs);
    memory.tick();
  };
  clock.setTimer(tick, urgentRoundMs);
  return memory;
}
