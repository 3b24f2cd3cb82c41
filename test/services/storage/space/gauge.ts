import { DiskSpace } from "#services/storage/space/disk-space";
import { VirtualClock } from "#test/support/virtual-clock";

/** Returns a `DiskSpace` on a disk whose free bytes the test sets. */
export function gauge(freeBytes: number | undefined, reserveBytes = 1600, totalBytes = 100_000) {
  const [clock, disk, changes] = [new VirtualClock(), { freeBytes, measurements: 0 }, [] as boolean[]];
  const volume = () => {
    disk.measurements += 1;
    return disk.freeBytes === undefined ? undefined : { freeBytes: disk.freeBytes, totalBytes };
  };
  const space = new DiskSpace({ volume, clock, reserveBytes });
  space.listen(() => changes.push(space.isFull));
  const measure = async (bytes: number, afterMs = 2000): Promise<boolean> => {
    await clock.advance(afterMs);
    disk.freeBytes = bytes;
    space.measure();
    return space.isFull;
  };
  space.measure();
  return { space, disk, clock, changes, measure };
}
