/**
 * Keeps the heap of `quorate node` about 80 MB below V8's limit, whatever its size. V8 itself multiplies the size by a factor. Buffers count against
 * the limit, so with large values it collects a small heap twenty times a second. And it lets a large heap grow to four times its size.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

const spareBytes = 80 * 2 ** 20;
const leastPercent = 40;

export function tuneHeapGrowth(): void {
  const tune = (): void => {
    const old = getHeapSpaceStatistics().find((space) => space.space_name === "old_space");
    const percent = Math.round((100 * spareBytes) / (old?.space_used_size ?? spareBytes));
    setFlagsFromString(`--heap-growing-percent=${Math.max(leastPercent, percent)}`);
  };
  // Not at once: after a change of its flags, V8 refuses the compiled code that Node.js has of its own modules.
  setInterval(tune, 1000).unref();
}
