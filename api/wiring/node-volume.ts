/** Implements the port `Volume` with node:fs. */
import { spawnSync } from "node:child_process";
import { type StatsFs, statfsSync } from "node:fs";
import type { Volume } from "#services/storage/space/disk-space";

const pageBytes = 4096;
/** The `f_type` of FUSE, and so of virtiofs. */
const fuseType = 0x65_73_55_46;

/** Newer versions of Node.js add `frsize`. */
type Stats = Pick<StatsFs, "type" | "bsize"> & { readonly frsize?: number };

/** The call is synchronous, because it takes microseconds, and the thread pool may be busy with syncs and compactions. */
export function volumeOf(dir: string): Volume {
  let unitBytes: number | undefined;
  return () => {
    try {
      const stats = statfsSync(dir);
      // `bavail` leaves out the blocks that are reserved for root. A file system without a limit reports no blocks.
      const { bavail, blocks } = stats;
      if (blocks === 0) return undefined;
      unitBytes ??= blockUnitOf(dir, stats);
      return { freeBytes: bavail * unitBytes, totalBytes: blocks * unitBytes };
    } catch {
      return undefined;
    }
  };
}

/**
 * Returns the unit of the counts of blocks. On Linux that is `frsize`, while `bsize` is the preferred size of a
 * transfer. A large `bsize` can be right, as on ZFS and NFS, so `stat` is asked where Node.js does not tell.
 */
export function blockUnitOf(dir: string, { type, bsize, frsize = 0 }: Stats): number {
  if (frsize > 0) return frsize;
  if (process.platform !== "linux" || bsize <= pageBytes) return bsize;
  const asked = Number(spawnSync("stat", ["-f", "-c", "%S", "--", dir], { encoding: "utf8", timeout: 2000 }).stdout);
  if (Number.isSafeInteger(asked) && asked > 0) return asked;
  return type === fuseType ? pageBytes : bsize;
}
