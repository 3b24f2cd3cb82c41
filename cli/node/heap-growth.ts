/**
 * Keeps the heap of `quorate node` about 80 MB below V8's limit, whatever its size. V8 itself multiplies the size by a
 * factor. Buffers count against the limit, so with large values it collects a small heap twenty times a second. And it
 * lets a large heap grow to four times its size.
 */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { ownProcess } from "#api/wiring/own-process";
import { sentFrameBytes } from "#transport/nats-bus";

const maxSpareBytes = 80 * 2 ** 20;
/** Under a low memory limit, the garbage may take only this share of it. */
const spareShare = 1 / 16;
/** Below this limit, the young generation does not grow at all. */
const smallLimitBytes = 384 * 2 ** 20;
/** By itself, the young generation grows to 32 MiB on Node.js 20, and to 128 MiB on Node.js 24. */
const maxYoungBytes = 32 * 2 ** 20;
/** The default of Node.js 22, which Node.js 24 has raised. */
const maxScavengerMebibytes = 8;
const minPercent = 40;
const largeFrameBytes = 32 * 1024;
/** With 1 MiB, large puts were a tenth slower. */
const maxGarbageBytes = 8 * 2 ** 20;

/** The values of V8's flags, as far as they are known. */
const flags = new Map([["semi-space-growth-factor", 2]]);

export function tuneHeapGrowth(): void {
  // Most tuning waits for a second, because after a change of its flags V8 rejects all cached code.
  let hasStarted = false;
  const tune = (): void => (hasStarted ? tuneHeap(ownProcess.limitBytes) : limitYoungGeneration(Infinity));
  setTimeout(() => {
    hasStarted = true;
    tune();
  }, 1000).unref();
  // Only a collection resizes the heap, and the young generation can double several times in a second.
  if (process.versions["bun"] === undefined && process.versions["deno"] === undefined)
    new PerformanceObserver(tune).observe({ type: "gc" });
  freeSentFrames();
}

/** Sets V8's flags for the present size of the heap. */
export function tuneHeap(limitBytes: number): void {
  const spaces = getHeapSpaceStatistics();
  limitYoungGeneration(limitBytes, spaces);
  limitDeadBuffers(limitBytes);
  const spareBytes = Math.min(maxSpareBytes, spareShare * limitBytes);
  const old = spaces.find((space) => space.space_name === "old_space");
  const percent = Math.round((100 * spareBytes) / (old?.space_used_size ?? spareBytes));
  setFlag("heap-growing-percent", Math.max(minPercent, percent));
}

function limitYoungGeneration(limitBytes: number, spaces = getHeapSpaceStatistics()): void {
  const young = spaces.find((space) => space.space_name === "new_space");
  // The young generation has two halves. `space_size` would leave out the pages that V8 has not committed yet.
  const youngBytes = young === undefined ? 0 : 2 * (young.space_used_size + young.space_available_size);
  // A running V8 ignores `--max-semi-space-size`, so only the factor can stop the growth.
  setFlag("semi-space-growth-factor", limitBytes < smallLimitBytes || 2 * youngBytes > maxYoungBytes ? 1 : 2);
}

/**
 * Makes V8 collect young buffers when they take 32 MiB, or a 32nd of a low limit, because `malloc` keeps their memory
 * afterwards. V8 does so at a multiple of this flag. Node.js 20 and 26 lack the flag, and would print an error for it.
 */
function limitDeadBuffers(limitBytes: number): void {
  const mebibytes = Math.min(maxScavengerMebibytes, Math.floor(limitBytes / 32 / 4 / 2 ** 20));
  if (/^2[24]\./.test(process.versions.node)) setFlag("scavenger-max-new-space-capacity-mb", mebibytes);
}

function setFlag(name: string, value: number): void {
  if (flags.get(name) !== value) setFlagsFromString(`--${name}=${value}`);
  flags.set(name, value);
}

/** Large frames leave large buffers, but few objects. By itself, V8 would collect them only after 30 MB and more. */
function freeSentFrames(): void {
  let bytes = 0;
  let collect: ((options: { readonly type: "minor" }) => void) | undefined;
  sentFrameBytes.subscribe((length) => {
    if ((length as number) >= largeFrameBytes) bytes += length as number;
    if (bytes < maxGarbageBytes) return;
    bytes = 0;
    if (collect === undefined) {
      setFlagsFromString("--expose-gc");
      collect = runInNewContext("globalThis.gc ?? (() => {})");
    }
    setImmediate(() => collect?.({ type: "minor" }));
  });
}
