/** The gauge of a disk has thresholds. Source: docs/internals/STORAGE.md "Free space". */
import { describe, expect, it } from "vitest";
import { diskBytesOf } from "#services/storage/space/disk-space";
import { compactionLimitsFor, levelSizesFor, tuningFor } from "#services/storage/space/sizes";
import { gauge } from "./gauge.ts";

describe("the gauge", () => {
  it.each([
    ["isFilling", 5000],
    ["isTight", 2400],
    ["isFull", 1600],
  ] as const)("has %s below %i free bytes, and never without a reserve or a size", (name, bound) => {
    const gauges = [gauge(bound), gauge(bound - 1), gauge(0, 0), gauge(undefined)];
    expect(gauges.map(({ space }) => space[name])).toEqual([false, true, false, false]);
  });

  it("admits writes down to the share of their priority, and tells at once when they fill the disk", () => {
    const { space, changes } = gauge(2000, 1600, 10_000);
    expect([space.admit(801, "usual"), space.admit(400, "usual"), space.isFilling, changes]).toEqual([
      false,
      true,
      true,
      [],
    ]);
    expect([space.admit(400, "usual"), changes]).toEqual([true, [true]]);
    expect([space.admit(1101, "urgent"), space.admit(1100, "urgent"), changes]).toEqual([false, true, [true]]);
    expect([diskBytesOf("ab", null), diskBytesOf("ab", Buffer.alloc(3))]).toEqual([262, 265]);
  });

  it("counts a write once, halves the admitted bytes at each tick, and measures after a part of the reserve", () => {
    const { space, disk, changes } = gauge(3000);
    const hasRoomFor = (bytes: number) => !space.admit(bytes + 1, "usual") && space.admit(bytes, "usual");
    space.admit(20, "usual");
    space.wrote(49);
    expect([disk.measurements, hasRoomFor(1751)]).toEqual([1, true]);
    disk.freeBytes = 2950;
    space.wrote(1);
    space.wrote(0);
    expect(disk.measurements).toBe(2);
    space.tick();
    expect([disk.measurements, changes]).toEqual([3, [true, false, false]]);
    expect(hasRoomFor(875)).toBe(true);
    const unlimited = gauge(3000, 0);
    unlimited.space.wrote(5000);
    expect([unlimited.disk.measurements, unlimited.space.admit(1, "usual")]).toEqual([1, true]);
  });

  it("believes an unexplained loss after two seconds, or at once if the disk is exhausted", async () => {
    const { measure } = gauge(9000);
    expect([await measure(200, 1999), await measure(200, 1)]).toEqual([false, true]);
    expect(await gauge(9000).measure(199, 0)).toBe(true);
  });

  it("stays full until an eighth more than the reserve has been free for two seconds", async () => {
    const { measure, space } = gauge(1000);
    expect([await measure(1799), await measure(9000, 1999), space.isTight, await measure(1800, 1)]).toEqual([
      ...[true, true, true, false],
    ]);
    expect(await measure(1799)).toBe(false);
  });

  it("holds back the part of the next snapshot that exceeds a quarter of the reserve", async () => {
    const { space, measure } = gauge(3000);
    space.holdBack(400);
    expect(space.heldBytes).toBe(0);
    space.holdBack(1400);
    expect([space.heldBytes, space.room()?.freeBytes, space.admit(801, "usual")]).toEqual([1000, 2000, false]);
    expect([await measure(2600), await measure(2599), await measure(2799), await measure(2800)]).toEqual([
      false,
      true,
      true,
      false,
    ]);
    const unlimited = gauge(3000, 0).space;
    unlimited.holdBack(1400);
    expect(unlimited.heldBytes).toBe(0);
  });

  it("scales the stores' sizes to the reserve", () => {
    const [{ space }, usual] = [gauge(800), tuningFor(undefined)];
    expect([tuningFor(space).checkpointBytes, tuningFor(gauge(0, 0).space), usual.checkpointBytes]).toEqual([
      200,
      usual,
      2 ** 25,
    ]);
    expect(levelSizesFor(space)).toEqual({ writeBufferSize: 25, maxFileSize: 12 });
    const limits = [compactionLimitsFor(space, () => true), compactionLimitsFor(gauge(799).space, () => false)];
    limits.push(compactionLimitsFor(gauge(9000).space, () => true));
    expect(limits.map((one) => [one.maxLiveBytes, one.isWanted()].join())).toEqual([
      "Infinity,true",
      "399.5,false",
      "Infinity,false",
    ]);
  });
});
