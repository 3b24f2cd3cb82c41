/** A migration begins only if its copy fits. */
import { expect, it } from "vitest";
import { DiskSpace } from "#services/storage/space/disk-space";
import { checkMemory, checkRoom, NoRoomError } from "#services/storage/space/migration-room";
import { ManualClock } from "#test/support/manual-clock";

const migrated = {
  dir: "data",
  format: 5,
  files: { list: async () => ["one", "two"], size: async () => 100 } as never,
};

it("needs the disk space of all files, each with the factor of its folder", async () => {
  const check = (freeBytes: number) => {
    const space = new DiskSpace({
      volume: () => ({ freeBytes, totalBytes: 1000 }),
      clock: new ManualClock(),
      reserveBytes: 0,
    });
    return checkRoom({ ...migrated, space }, { log: 1, objects: 2 });
  };
  await check(600);
  await expect(check(599)).rejects.toThrow(NoRoomError);
});

it("needs the memory of its indexes", () => {
  const check = (bytes: number) =>
    checkMemory({ ...migrated, memorySpace: { capacityBytes: 100, limitBytes: 400 } as never }, bytes);
  check(100);
  expect(() => check(101)).toThrow(NoRoomError);
});
