/** The ballast reserves space on the disk. Source: docs/internals/STORAGE.md "Free space". */
import { describe, expect, it } from "vitest";
import { Ballast } from "#services/storage/space/ballast";
import { tracedMemory } from "../trace.ts";
import { gauge } from "./gauge.ts";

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
