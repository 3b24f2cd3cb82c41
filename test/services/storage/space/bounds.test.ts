/** The thresholds of the gauge, the ballast, the keeper and the list of full nodes. Source: docs/internals/STORAGE.md "Free space". */
import { describe, expect, it, vi } from "vitest";
import { Ballast } from "#services/storage/space/ballast";
import { DiskSpace, diskBytesOf } from "#services/storage/space/disk-space";
import { FullNodes, majorityOf } from "#services/storage/space/full-nodes";
import { compactionLimitsFor, levelSizesFor, tuningFor } from "#services/storage/space/sizes";
import { SpaceKeeper } from "#services/storage/space/space-keeper";
import { VirtualClock } from "#test/support/virtual-clock";
import { isPending, tracedMemory } from "../trace.ts";

function gauge(freeBytes: number | undefined, reserveBytes = 1600, totalBytes = 100_000) {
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

describe("the ballast", () => {
  const written = ["open ballast", "write ballast", "close ballast"];

  it.each([
    [undefined, []],
    [1999, []],
    [2000, written],
    [25_600, written],
    [25_601, []],
  ])("with %s free bytes is written by %j, once", async (freeBytes, steps) => {
    const { files, trace } = await tracedMemory();
    const ballast = new Ballast(files, "memory", gauge(freeBytes).space);
    expect(await trace.of(() => ballast.dropIfNeeded().then(() => ballast.restoreIfPossible()))).toEqual(steps);
    expect(await trace.of(() => ballast.restoreIfPossible())).toEqual([]);
  });

  it("is dropped when less is free than it takes, and stays away while the disk counts as full", async () => {
    const [{ files, trace, put }, { space, measure }] = [await tracedMemory(), gauge(200)];
    await put("ballast", Buffer.alloc(200));
    const ballast = new Ballast(files, "memory", space);
    const drop = () => trace.of(() => ballast.dropIfNeeded());
    expect([await drop(), await measure(199), await drop(), await drop()]).toEqual([[], true, ["remove ballast"], []]);
    await measure(9000, 0);
    expect(await trace.of(() => ballast.restoreIfPossible())).toEqual([]);
  });

  it.each([1.5, 2])("of %d MiB is written in chunks, and removed if a write fails", async (mebibytes) => {
    const { files, trace, bytesOf } = await tracedMemory();
    const ballast = new Ballast(files, "memory", gauge(1e8, mebibytes * 2 ** 23, 1e12).space);
    trace.failAt(/^write/);
    expect(await trace.of(() => expect(ballast.restoreIfPossible()).rejects.toThrow("has failed"))).toEqual([
      ...written,
      "remove ballast",
    ]);
    trace.before = () => undefined;
    expect(await trace.of(() => ballast.restoreIfPossible())).toEqual(written.toSpliced(1, 0, "write ballast"));
    expect(bytesOf("ballast").length).toBe(mebibytes * 2 ** 20);
  });
});

describe("the keeper", () => {
  async function keeperAt(freeBytes: number, reclaims: (() => Promise<void>)[] = []) {
    const [disk, { space, clock, ...rest }] = [await tracedMemory(), gauge(freeBytes)];
    const log = { write: vi.fn() };
    const [ballast, stores] = [new Ballast(disk.files, "memory", space), reclaims.map((reclaim) => ({ reclaim }))];
    return { ...disk, ...rest, clock, log, keeper: new SpaceKeeper({ space, ballast, stores, clock, log }) };
  }

  it("measures at each tick, changes the ballast one step at a time, and waits for that when it stops", async () => {
    const reclaim = vi.fn(async () => undefined);
    const { keeper, clock, disk, trace, log } = await keeperAt(9000, [reclaim]);
    const adjusted = () => trace.of(() => (keeper.start(), clock.advance(500).then(() => keeper.stop())));
    trace.failAt(/^open/);
    await adjusted();
    expect([disk.measurements, clock.armed, log.write.mock.calls.map(([level]) => level)]).toEqual([4, 0, ["debug"]]);
    trace.before = () => undefined;
    expect([await adjusted(), reclaim.mock.calls]).toEqual([["open ballast", "write ballast", "close ballast"], []]);
    disk.freeBytes = 0;
    expect(await adjusted()).toEqual(["remove ballast"]);
  });

  it("lets the stores free space in turn, also after a failure, and then rests for as long, at least 500 ms", async () => {
    const [calls, takesMs] = [[] as string[], [1000, 0, 0]];
    const note = (name: string): void => void calls.push(`${name} ${clock.now() - 1000}`);
    const slow = async (): Promise<void> => {
      note("slow");
      await new Promise<void>((resolve) => clock.setTimer(resolve, takesMs.shift() ?? 0));
      throw new Error("EIO");
    };
    const { keeper, clock, log } = await keeperAt(2000, [slow, async () => note("next")]);
    keeper.start();
    await clock.advance(2500);
    expect(calls).toEqual(["slow 0", "next 1000", "slow 2000", "next 2000", "slow 2500", "next 2500"]);
    expect([log.write.mock.calls.map(([level]) => level), await isPending(keeper.stop())]).toEqual([
      ["warn", "warn", "warn"],
      false,
    ]);
  });
});

describe("the full nodes", () => {
  it("include this one, which announces that while it lasts, and its end once", async () => {
    const [{ space, clock, measure }, announce] = [gauge(9000), vi.fn()];
    const nodes = new FullNodes({ self: "n1", clock, space, announce });
    const seen = () => (space.tick(), [nodes.mayHaveAny, nodes.has("n1"), nodes.has("n2")]);
    expect([seen(), await measure(0), seen()]).toEqual([[false, false, false], true, [true, true, false]]);
    await measure(9000).then(seen);
    expect(announce.mock.calls.flat()).toEqual([true, true, false]);
  });

  it("include others for five seconds, and refuse a write only if too few have room", async () => {
    const clock = new VirtualClock();
    const nodes = new FullNodes({ self: "n1", clock, space: undefined, announce: () => undefined });
    for (const name of ["n2", "n3", "n4"]) nodes.receive(name, true);
    nodes.receive("n4", false);
    await clock.advance(5000);
    expect([nodes.mayHaveAny, nodes.shortage(["n1", "n2", "n4"], 2), nodes.shortage(["n1"], 2)]).toEqual([
      true,
      null,
      null,
    ]);
    expect(nodes.shortage(["n3", "n1", "n2"], 2)).toMatch(/^the disks of n2, n3 are full/);
    expect(nodes.shortage(["n2", "n2"], 1)).toMatch(/^the disk of n2 is full/);
    await clock.advance(1);
    expect([nodes.has("n2"), nodes.mayHaveAny, majorityOf([1, 2, 3]), majorityOf([1, 2, 3, 4])]).toEqual([
      false,
      false,
      2,
      3,
    ]);
  });
});
