/** When a snapshot is written, what a start finds between its slices, and which chunks are deleted. */
import { describe, expect, it } from "vitest";
import type { MemoryDisk } from "#services/storage/disk/memory-disk";
import { readCheckpoint } from "#services/storage/snapshot/checkpoint";
import type { DiskSpace } from "#services/storage/space/disk-space";
import { chunksIn } from "#simulation/stored-rows";
import { shown } from "#test/support/suites/storage-parts";
import { copyDisk } from "#test/support/copy-disk";
import { gaugeOf, many, shardsOf, StoreRig, writerRig } from "../rigs.ts";
import { times } from "../trace.ts";

/** The records that the checkpoint does not use. */
function strays({ records }: MemoryDisk): string[] {
  const used = new Set([...shardsOf(), ...chunksIn(records).flatMap((chunk) => shardsOf(chunk))]);
  return [...records.keys()].filter((name) => !used.has(name));
}

/** A writer with a snapshot of 200 rows of 80 bytes. A slice has 4,096 bytes. */
async function withSnapshot(space?: DiskSpace) {
  const rig = await writerRig(0, space);
  await rig.put(many(200));
  rig.tuning.checkpointBytes = 16 * 4096;
  await rig.writer.completeSnapshot();
  const lists = () => readCheckpoint(rig.db)!;
  return { ...rig, lists };
}

describe("a snapshot", () => {
  it("takes a slice with each checkpoint, and replaces the old chunks with its last one", async () => {
    const { stored, writer, lists, memory } = await withSnapshot();
    const { base } = lists();
    expect([stored.isPending, stored.hasGarbage, strays(memory)]).toEqual([false, false, []]);
    stored.renew();
    for (const slices of [1, 2, 3]) {
      await writer.checkpoint();
      expect([stored.isPending, lists().base, strays(memory).length]).toEqual([true, base, 5 * slices]);
      expect(stored.neededBytes).toBeLessThanOrEqual(1.25 * (16_000 - 4096 * slices));
    }
    stored.uncompactedBytes = 0;
    await writer.checkpoint();
    expect([stored.isPending, strays(memory), stored.uncompactedBytes]).toEqual([false, [], base.bytes]);
    expect(lists()).toMatchObject({ base: { first: base.end, end: base.end + 4 }, delta: { bytes: 0 } });
  });

  it.each([
    ["the changes outweigh the last one", 300, 4],
    ["many keys are removed", 100, 2],
  ])("begins when %s", async (what, notYet, more) => {
    const { put, remove, writer, stored, lists } = await withSnapshot();
    const { first } = lists().base;
    const begins = async (from: number, count: number) => {
      for (let at = from; at < from + count; at += 200) {
        const keys = times(Math.min(200, from + count - at), (n) => `k${(at + n) % 200}`);
        await (what.includes("removed") ? remove(...keys) : put(Object.fromEntries(keys.map((key) => [key, "w"]))));
        await writer.checkpoint();
      }
      return stored.isPending || lists().base.first > first;
    };
    expect([await begins(0, notYet), stored.hasGarbage, await begins(notYet, more)]).toEqual([false, true, true]);
  });

  it("ends although keys are added ahead of it all the time", async () => {
    const { put, writer, stored, lists } = await withSnapshot();
    const { first } = lists().base;
    stored.renew();
    for (let round = 0; round < 4; round++) await put(many(100, "v", `z${round} `)).then(() => writer.checkpoint());
    expect(lists().base.first).toBeGreaterThan(first);
  });

  it("is put off while the disk has no room for it", async () => {
    const { space, volume } = gaugeOf(1e6);
    const { put, writer, stored, lists } = await withSnapshot(space);
    const { first } = lists().base;
    const writesSnapshotAt = async (freeBytes: number) => {
      volume.freeBytes = freeBytes;
      space.measure();
      for (let round = 0; round < 3; round++) await put(many(150)).then(() => writer.checkpoint());
      return stored.isPending || lists().base.first > first;
    };
    expect([await writesSnapshotAt(19_999), await writesSnapshotAt(20_000)]).toEqual([false, true]);
  });

  it("makes the old chunks obsolete only when it is durable", async () => {
    const { stored, writer, trace, tuning } = await withSnapshot();
    const seen = () => [stored.obsoleteRanges, stored.firstChunks];
    const before = seen();
    tuning.checkpointBytes = 2 ** 30;
    stored.renew();
    const [held, checkpoint] = [trace.hold(/^batch/), writer.checkpoint()];
    const resume = await held;
    expect([stored.isPending, seen()]).toEqual([false, before]);
    resume();
    await checkpoint;
    expect(seen().map((one, at) => JSON.stringify(one) === JSON.stringify(before[at]))).toEqual([false, false]);
  });

  it("deletes the chunks of a longer one that a kill has interrupted", async () => {
    const rig = await StoreRig.with(many(400), { tuning: { checkpointBytes: 65_536 } });
    await rig.idle();
    // The scrub asks for a new snapshot.
    rig.memory.records.delete(shardsOf()[4]!);
    rig.trace.before = () => strays(rig.memory).length >= 25 && new Promise(() => rig.memory.cutOff());
    await rig.store.scrub();
    await expect.poll(() => strays(rig.memory).length).toBe(25);
    const next = new StoreRig({}, copyDisk(rig.memory));
    await next.open();
    await next.persist({ removed: Object.keys(many(400)).map((key) => ["a", key]) });
    await next.store.release("a", true);
    expect([...next.memory.records.keys()].toSorted()).toEqual(shardsOf());
  });
});

it("gives every start the acknowledged writes, at whichever step of snapshots and compactions a kill comes", async () => {
  const rig = await StoreRig.with(many(150), { tuning: { checkpointBytes: 20_000, cacheBytes: 0 } });
  const model = new Map(Object.entries<string | undefined>(many(150)));
  let pending = new Map(model);
  const kills: { disk: MemoryDisk; states: (typeof model)[] }[] = [];
  rig.trace.before = (step) =>
    /batch|remove/.test(step) && kills.push({ disk: copyDisk(rig.memory), states: [new Map(model), pending] });
  for (let turn = 0; turn < 60; turn++) {
    const [values, gone] = [
      times(9, (n) => [`k${(turn * 9 + n * n * 7) % 170}`, `${turn}`.padEnd(90)] as const),
      `k${turn * 4}`,
    ];
    pending = new Map([...model, ...values]);
    await rig.put(Object.fromEntries(values));
    for (const [key, value] of values) model.set(key, value);
    pending = new Map([...model, [gone, undefined]]);
    await rig.persist({ removed: [["a", gone]] });
    model.set(gone, undefined);
  }
  await rig.idle();
  expect(kills.filter(({ disk }) => strays(disk).length > 0).length).toBeGreaterThan(3);
  expect(rig.logFiles).not.toContain(1);
  const keys = times(170, (n) => `k${n}`);
  for (const { disk, states } of kills) {
    const next = new StoreRig({}, disk);
    expect([await next.open(), next.events]).toEqual([[], []]);
    const expected = states.map((state) =>
      keys.map((key) => (state.get(key) === undefined ? "absent" : `=${state.get(key)}`)).join(),
    );
    expect(expected).toContain(keys.map((key) => shown(next.store.read("a", key))).join());
  }
});
