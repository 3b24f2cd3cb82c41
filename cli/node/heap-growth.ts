/**
 * Keeps the heap of `quorate node` about 80 MB below V8's limit, whatever its size. V8 itself multiplies the size by a
 * factor. Buffers count against the limit, so with large values it collects a small heap twenty times a second. And it
 * lets a large heap grow to four times its size.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { ownProcess } from "#api/wiring/own-process";
import { sentFrameBytes } from "#transport/nats-bus";

const maxSpareBytes = 80 * 2 ** 20;
/** Under a low memory limit, the garbage may take only this share of it. */
const spareShare = 1 / 16;
const smallLimitBytes = 384 * 2 ** 20;
const minPercent = 40;
const largeFrameBytes = 32 * 1024;
/** With 1 MiB, large puts were a tenth slower. */
const maxGarbageBytes = 8 * 2 ** 20;

export function tuneHeapGrowth(): void {
  const tune = (): void => {
    const spareBytes = Math.min(maxSpareBytes, spareShare * ownProcess.limitBytes);
    // The young generation would grow to 32 MiB and more.
    if (ownProcess.limitBytes < smallLimitBytes) setFlagsFromString("--semi-space-growth-factor=1");
    const old = getHeapSpaceStatistics().find((space) => space.space_name === "old_space");
    const percent = Math.round((100 * spareBytes) / (old?.space_used_size ?? spareBytes));
    setFlagsFromString(`--heap-growing-percent=${Math.max(minPercent, percent)}`);
  };
  // The first tuning is delayed, because after a change of its flags V8 rejects the code cache of Node.js's own
  // modules.
  setInterval(tune, 1000).unref();
  freeSentFrames();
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
