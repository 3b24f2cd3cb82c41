/** Starts garbage collections. V8 knows neither the limit nor the size of the indexes, so garbage could count as a full memory for ever. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Clock } from "#protocol/ports";
import type { MemorySpace } from "#services/storage/space/memory-space";

/** A collection follows when the indexes have shrunk by this much, because an idle process has none by itself. */
const shrunkBytes = 8 * 2 ** 20;
/** After a collection, the next one waits this many times as long as it took. */
const restPerWork = 8;
/** Near the limit, a process that does not grow is collected at this interval. */
const idleMs = 10_000;

/** Returns a listener for `memory`, which calls `collect` when a collection is due. */
export function collectorFor(memory: MemorySpace, clock: Pick<Clock, "now">, collect: () => void): () => void {
  let peakIndexBytes = 0;
  /** The measurement before the last collection, and the lowest one since. */
  let collectedAtBytes = 0;
  let lowestBytes = 0;
  let restsUntilMs = 0;
  let repeatsAtMs = Infinity;
  return () => {
    const nowMs = clock.now();
    const stepBytes = memory.reserveBytes / 4;
    peakIndexBytes = Math.max(peakIndexBytes, memory.indexBytes);
    lowestBytes = Math.min(lowestBytes, memory.usedBytes);
    // `malloc` rarely returns what it has once taken for dead buffers, so the collections begin well before the limit.
    const hasGrown = memory.usedBytes > Math.max(lowestBytes + stepBytes, (5 / 8) * memory.workingLimitBytes);
    const hasShrunk = memory.indexBytes < peakIndexBytes - shrunkBytes;
    // A collection stops the whole thread, so one that has freed nothing is not repeated. A full node is the exception:
    // it refuses keys, and nothing else would show that the application has let go of its objects.
    const mayRepeat = memory.isTight && (memory.isFull || lowestBytes < collectedAtBytes - stepBytes);
    const isDue = hasGrown || hasShrunk || nowMs > repeatsAtMs || (mayRepeat && nowMs > restsUntilMs + idleMs);
    if (!isDue || nowMs < restsUntilMs) return;
    collect();
    // V8 shrinks its heap only in a collection that follows some quiet seconds.
    repeatsAtMs = hasShrunk ? nowMs + idleMs : Infinity;
    peakIndexBytes = memory.indexBytes;
    collectedAtBytes = lowestBytes = memory.usedBytes;
    restsUntilMs = nowMs + restPerWork * (clock.now() - nowMs);
  };
}

let gc: (() => void) | undefined;

export function collectGarbage(): void {
  if (gc === undefined) {
    try {
      setFlagsFromString("--expose-gc");
      gc = runInNewContext("gc") as () => void;
    } catch {
      // Other runtimes than Node.js collect on their own schedule.
      gc = () => undefined;
    }
  }
  gc();
}
