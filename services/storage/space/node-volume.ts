/** Implements the port `Volume` with node:fs. */
import { statfsSync } from "node:fs";
import type { Volume } from "./disk-space.ts";

/** The call is synchronous, because it takes microseconds, and the thread pool may be busy with syncs and compactions. */
export function volumeOf(dir: string): Volume {
  return () => {
    try {
      // `bavail` leaves out the blocks that are reserved for root. A file system without a limit reports no blocks.
      const { bavail, blocks, bsize } = statfsSync(dir);
      return blocks === 0 ? undefined : { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
    } catch {
      return undefined;
    }
  };
}
