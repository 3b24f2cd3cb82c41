/** docs/internals/STORAGE.md "Free space": the gauge, the ballast, and the space that real stores give back. */
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { ClientResponse } from "#protocol/messages";
import { makeSettings } from "#protocol/settings";
import { removeUnfinishedTables } from "#services/storage/leveldb/salvage";
import { nodeFiles } from "#services/storage/disk/node-files";
import { openStorage, openVnodes } from "#services/node/open-stores";
import { Ballast, ballastName } from "#services/storage/space/ballast";
import { DiskSpace, reserveFor } from "#services/storage/space/disk-space";
import { volumeOf } from "#api/wiring/node-volume";
import { makeObject } from "#test/support/suites/storage-parts";
import { VirtualClock } from "#test/support/virtual-clock";
import { decodeFrame, encodeFrame, splitMessages } from "#transport/codec";

const mebibyte = 2 ** 20;
let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "quorate-disk-space-"))));
afterEach(() => rmSync(dir, { recursive: true }));

/** A file system of 64 MiB, of which 16 MiB are the reserve. */
function gauge(freeMebibytes: number, reserveBytes = 16 * mebibyte) {
  const [clock, disk] = [new VirtualClock(), { freeBytes: freeMebibytes * mebibyte, measurements: 0 }];
  const volume = () => ((disk.measurements += 1), { freeBytes: disk.freeBytes, totalBytes: 64 * mebibyte });
  const space = new DiskSpace({ volume, clock, reserveBytes });
  const stayAt = async (mebibytes: number, ms: number): Promise<boolean> => {
    disk.freeBytes = mebibytes * mebibyte;
    for (let passed = 0; passed < ms; passed += 250) await clock.advance(250).then(() => space.tick());
    return space.isFull;
  };
  space.measure();
  return { space, disk, stayAt };
}

const usedBytes = (): number =>
  readdirSync(dir, { recursive: true }).reduce((sum, name) => sum + statSync(join(dir, String(name))).size, 0);

it("limits the reserve on small file systems, and refuses a useless setting", () => {
  const reserves = [8, 32, 64, 256, 1024, 2 ** 22].map(
    (size) => reserveFor(256 * mebibyte, size * mebibyte) / mebibyte,
  );
  expect(reserves).toEqual([4, 16, 32, 64, 256, 256]);
  expect(() => makeSettings({ diskReserveBytes: 256 })).toThrow(/diskReserveBytes >= 33554432/);
  const { space } = gauge(0, 0);
  expect([space.admit(mebibyte, "usual"), space.isFull, space.isFilling]).toEqual([true, false, false]);
  expect(volumeOf(dir)()?.totalBytes).toBeGreaterThan(0);
  expect(volumeOf(join(dir, "missing"))()).toBeUndefined();
});

it("stops at the reserve with few measurements, although writes take a tenth more than estimated", () => {
  const { space, disk } = gauge(60);
  let writes = 0;
  for (; !space.isFull && space.admit(500, "usual"); writes += 1) {
    disk.freeBytes -= 550;
    space.wrote(500);
  }
  expect(disk.freeBytes).toBeGreaterThan(11.5 * mebibyte);
  expect(disk.measurements).toBeLessThan(writes / 500);
});

it("counts admitted writes before they reach the disk", () => {
  const { space } = gauge(20);
  expect(Array.from({ length: 10 }, () => space.admit(mebibyte, "usual")).filter(Boolean)).toHaveLength(8);
  expect([space.isFull, space.admit(mebibyte, "urgent")]).toEqual([true, true]);
});

it("does not flap with the temporary files of a compaction, or near the reserve", async () => {
  const { stayAt } = gauge(20);
  expect([await stayAt(8, 1000), await stayAt(20, 250), await stayAt(15, 2500)]).toEqual([false, false, true]);
  expect([await stayAt(17, 5000), await stayAt(30, 1000), await stayAt(19, 1500)]).toEqual([true, true, false]);
  expect(await stayAt(0, 250)).toBe(true);
});

it("gives the ballast up for an exhausted disk, also after a restart, and writes it again when there is room", async () => {
  const { space, stayAt } = gauge(40);
  const path = join(dir, ballastName);
  await new Ballast(nodeFiles, dir, space).restoreIfPossible();
  expect(statSync(path).size).toBe(2 * mebibyte);
  const ballast = new Ballast(nodeFiles, dir, space);
  const existsAt = async (mebibytes: number): Promise<boolean> => {
    await stayAt(mebibytes, 3000);
    await ballast.dropIfNeeded();
    await ballast.restoreIfPossible();
    return existsSync(path);
  };
  for (const [free, exists] of [
    [10, true],
    [0, false],
    [19, false],
    [30, true],
  ] as const)
    expect([free, await existsAt(free)]).toEqual([free, exists]);
});

it.each([1000, 4000, 400_000])("frees the space of every third value of %i bytes", async (bytes) => {
  const store = openStorage({ dir, cluster: "c", node: "n1", backend: "level", space: gauge(10).space });
  await store.open();
  const keys = Array.from({ length: Math.ceil(6_000_000 / bytes) }, (_, at) => `k${at}`);
  const write = async (some: readonly string[], text: string | null, epoch: number): Promise<void> => {
    const objects = some.map((key, at) => ({ ensemble: "e", object: makeObject(key, text, epoch, at + 1) }));
    await store.persist({ records: new Map(), objects, removed: [] });
    await store.reclaim();
  };
  await write(keys, "v".repeat(bytes), 1);
  const before = usedBytes();
  await write(
    keys.filter((_, at) => at % 3 === 0),
    null,
    2,
  );
  expect(before - usedBytes()).toBeGreaterThan(1_900_000);
  expect(store.read("e", "k1")).toMatchObject({ object: { value: { length: bytes } } });
  await store.close();
});

it("frees the space of deleted values of the ring, and of an interrupted compaction", async () => {
  const store = openVnodes({ dir, backend: "level", space: gauge(10).space, onLost: expect.unreachable });
  await store.open();
  const write = async (step: number, value: Uint8Array | null): Promise<void> => {
    const entry = { value, stamp: { ms: step, count: 0, writer: "w" } };
    await store.persist(Array.from({ length: 600 / step }, (_, at) => ({ partition: at * step, key: "k", entry })));
    await store.reclaim?.();
  };
  await write(1, new Uint8Array(10_000));
  const before = usedBytes();
  await write(3, null);
  expect(before - usedBytes()).toBeGreaterThan(1_900_000);
  await store.close();

  const sound = readdirSync(join(dir, "ring"));
  writeFileSync(join(dir, "ring/999999.ldb"), "half a table");
  expect(await removeUnfinishedTables(nodeFiles, join(dir, "ring"))).toBe(true);
  expect(readdirSync(join(dir, "ring"))).toEqual(sound);
});

it("sends NO_SPACE as a code that every release knows, with a field that earlier ones skip", () => {
  const plain: ClientResponse = {
    ...{ type: "response", id: 1, code: "UNAVAILABLE", value: null, version: "", message: "full" },
    ...{ leader: "n1", epoch: 1, nodeTime: 1 },
  };
  const messages = [plain, { ...plain, noSpace: true }, plain];
  const frame = encodeFrame(
    { cluster: "", sender: "n1", boot: "b", frame: 1 },
    splitMessages(messages, mebibyte)[0] ?? [],
  );
  expect(decodeFrame(frame, mebibyte)).toMatchObject({ batch: { messages } });
});
