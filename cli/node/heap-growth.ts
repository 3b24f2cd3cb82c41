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
/** By itself, the young generation grows to 32 MiB on Node.js 20, and to 128 MiB on Node.js 24. */
const youngShare = 1 / 12;
const minPercent = 40;
const largeFrameBytes = 32 * 1024;
/** With 1 MiB, large puts were a tenth slower. */
const maxGarbageBytes = 8 * 2 ** 20;

export function tuneHeapGrowth(): void {
  let youngFactor = 2;
  const tune = (): void => {
    const { limitBytes } = ownProcess;
    const spaces = getHeapSpaceStatistics();
    const young = spaces.find((space) => space.space_name === "new_space");
    // The young generation has two halves. `space_size` would leave out the pages that V8 has not committed yet.
    const youngBytes = young === undefined ? 0 : 2 * (young.space_used_size + young.space_available_size);
    // A running V8 ignores `--max-semi-space-size`, so only the factor can stop the growth.
    const factor = limitBytes < smallLimitBytes || 2 * youngBytes > youngShare * limitBytes ? 1 : 2;
    if (factor !== youngFactor) setFlagsFromString(`--semi-space-growth-factor=${factor}`);
    youngFactor = factor;
    limitDeadBuffers(limitBytes);
    const spareBytes = Math.min(maxSpareBytes, spareShare * limitBytes);
    const old = spaces.find((space) => space.space_name === "old_space");
    const percent = Math.round((100 * spareBytes) / (old?.space_used_size ?? spareBytes));
    setFlagsFromString(`--heap-growing-percent=${Math.max(minPercent, percent)}`);
  };
  // The first tuning is delayed, because after a change of its flags V8 rejects the code cache of Node.js's own
  // modules.
  setInterval(tune, 1000).unref();
  freeSentFrames();
}

/**
 * Makes V8 collect young buffers when they take a 32nd of a low limit, because `malloc` keeps their memory afterwards.
 * V8 does so at four times this flag. Node.js 20 and 26 lack the flag, and would print an error for it.
 */
function limitDeadBuffers(limitBytes: number): void {
  const mebibytes = Math.floor(limitBytes / 32 / 4 / 2 ** 20);
  if (mebibytes < 16 && /^2[24]\./.test(process.versions.node))
    setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${mebibytes}`);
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
