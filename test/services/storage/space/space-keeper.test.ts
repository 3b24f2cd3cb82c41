/** The keeper acts on the gauge's readings. Source: docs/internals/STORAGE.md "Free space". */
import { describe, expect, it, vi } from "vitest";
import { Ballast } from "#services/storage/space/ballast";
import { SpaceKeeper } from "#services/storage/space/space-keeper";
import { isPending, tracedMemory } from "../trace.ts";
import { gauge } from "./gauge.ts";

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
