/** Connects the gauge of a data directory's file system to the real disk and clock. */
import type { Log } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import type { Housekeeping } from "#services/runtime/housekeeping";
import type { Files } from "#services/storage/disk/files";
import { Ballast } from "#services/storage/space/ballast";
import { DiskSpace } from "#services/storage/space/disk-space";
import { SpaceKeeper, type SpaceKeeperOptions } from "#services/storage/space/space-keeper";
import { volumeOf } from "./node-volume.ts";
import { systemClock } from "./system-ports.ts";

export interface WiredDisk {
  readonly space: DiskSpace;
  /** Starts the periodic work. The caller holds the directory's lock. @returns the function that ends the work. */
  keep(stores: SpaceKeeperOptions["stores"]): () => Promise<void>;
}

/** Call this before the directory is locked, because even the lock needs the room that the ballast may have to give. */
export async function wireDisk(
  dir: string,
  files: Files,
  settings: Settings,
  log: Log,
  housekeeping: Housekeeping,
): Promise<WiredDisk> {
  const space = new DiskSpace({
    volume: volumeOf(dir),
    clock: systemClock,
    reserveBytes: settings.diskReserveBytes,
    onWrite: (bytes) => housekeeping.wrote(bytes),
  });
  const ballast = new Ballast(files, dir, space);
  space.measure();
  // If the directory is not usable, the lock reports why.
  await ballast.dropIfNeeded().catch(() => undefined);
  return {
    space,
    keep: (stores) => {
      const keeper = new SpaceKeeper({ space, ballast, stores, clock: systemClock, log, housekeeping });
      keeper.start();
      return () => keeper.stop();
    },
  };
}
