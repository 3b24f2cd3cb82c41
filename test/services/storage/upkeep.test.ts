/** What the background work moves and frees, and what it leaves alone. */
import { describe, expect, it, vi } from "vitest";
import type { DiskSpace } from "#services/storage/space/disk-space";
import { Upkeep } from "#services/storage/upkeep";
import { makeObject } from "#test/support/suites/storage-parts";
import { durable, gaugeOf, large, many, shardsOf, spoilText, writerRig } from "./rigs.ts";
import { isPending } from "./trace.ts";

async function upkeepRig(checkpointBytes = 1, space?: DiskSpace) {
  const rig = await writerRig(0, space);
  const { contents, log, stored, writer, told } = rig;
  const limits = { ...rig.tuning, checkpointBytes };
  const upkeep = new Upkeep({
    ...{ contents, log, stored, writer, space, tuning: limits },
    persist: async (objects) => {
      await rig.write({ objects: objects.map(({ ensemble, object }) => [ensemble, object]) });
      told.push(`moved ${objects.map(({ object }) => object.key).join()}`);
    },
    damaged: (ensemble, keys) => told.push(`damaged ${ensemble}: ${keys.join()}`),
    failed: (error) => told.push(`failed: ${String(error)}`),
  });
  /** Fills a log file with these live values and with garbage. */
  const addFile = async (live: Record<string, string>, garbageBytes: number): Promise<void> => {
    await rig.put({ ...live, garbage: "g".repeat(garbageBytes) });
    await rig.remove("garbage").then(rig.endFile);
  };
  /** Returns the moves, checkpoints and failures of `work`, whose steps must not overlap. */
  const toldBy = async (work: () => unknown): Promise<string[]> => {
    told.length = 0;
    const steps = await rig.trace.of(work);
    expect(steps.filter((step) => step.startsWith("&") && step !== "& syncdir log")).toEqual([]);
    return told.splice(0);
  };
  const idle = () => rig.trace.idle();
  const run = () => toldBy(() => (upkeep.schedule(), idle()));
  /** Starts the upkeep, and holds it at a step. */
  const runUntil = (step: RegExp) => {
    const held = rig.trace.hold(step);
    told.length = 0;
    upkeep.schedule();
    return held;
  };
  return { ...rig, upkeep, limits, addFile, toldBy, run, runUntil, idle };
}

/** Two of these values fill a step of a compaction. */
const half = "v".repeat(2 ** 17);

describe("a compaction", () => {
  it("moves only the objects of sparse files, once the garbage exceeds the live bytes by two checkpoints and 4 KiB", async () => {
    const { addFile, limits, contents, run, log, read, put } = await upkeepRig();
    await addFile({ sparse: large, small: "1" }, 30_000);
    await addFile({ dense: large }, 100);
    await put({ other: large.repeat(5) }, "b");
    const garbage = [1, 2].reduce((sum, file) => sum + log.sizes.get(file)! - contents.usage.files.get(file)!, 0);
    limits.checkpointBytes = (garbage - contents.usage.liveBytes - 4096) / 2;
    expect(await run()).toEqual([]);
    limits.checkpointBytes -= 1;
    expect([await run(), log.numbers]).toEqual([
      ["moved sparse,small", "checkpoint"],
      [2, 3],
    ]);
    expect([read("sparse"), read("small"), await run()]).toEqual([`=${large}`, "=1", []]);
  });

  it("takes the sparsest files first, and about a checkpoint's size of them in a round", async () => {
    const { addFile, run } = await upkeepRig(8000);
    for (const [key, garbageBytes] of Object.entries({ a: 8000, b: 10_000, c: 9000, d: 7000 }))
      await addFile({ [key]: "1" }, garbageBytes);
    expect([await run(), await run()]).toEqual([["moved b,c", "checkpoint"], []]);
  });

  it("moves about 256 KiB at a time", async () => {
    const { addFile, run } = await upkeepRig();
    await addFile(many(3, half), 2 ** 19);
    expect(await run()).toEqual(["moved k0,k1", "moved k2", "checkpoint"]);
  });

  it.each(["spoiled", "b".repeat(500)])(
    "reports a damaged object, and keeps its file until the key is written (%#)",
    async (bad) => {
      const { addFile, run, memory, log, put, read, writer } = await upkeepRig();
      await addFile({ bad, good: large }, 9000);
      spoilText(memory, bad);
      expect([await run(), await run(), log.numbers]).toEqual([
        ["moved good", "checkpoint", "damaged a: bad"],
        [],
        [1, 2],
      ]);
      expect(read("bad")).toBe("damaged");
      await put({ bad: "repaired" }).then(() => writer.checkpoint());
      expect(log.numbers).toEqual([2]);
    },
  );

  it("moves no object whose checksum fits, but whose content hash does not", async () => {
    const { addFile, run, write } = await upkeepRig();
    await write({ objects: ["k", "l"].map((key) => ["a", { ...makeObject(key, "value"), value: new Uint8Array(0) }]) });
    await addFile({}, 9000);
    expect(await run()).toEqual(["checkpoint", "damaged a: k,l"]);
  });

  it("does not undo a write or a removal that comes while it reads", async () => {
    const { addFile, runUntil, idle, told, put, remove, read } = await upkeepRig();
    await addFile({ written: large, removed: "1", kept: "1" }, 9000);
    const resume = await runUntil(/^pause/);
    // The new key takes the row of the removed one.
    await Promise.all([put({ written: "new" }), remove("removed"), put({ another: "2" })]);
    resume();
    await idle();
    expect(told).toEqual(["moved kept", "checkpoint"]);
    expect(["written", "removed", "another"].map(read)).toEqual(["=new", "absent", "=2"]);
  });

  it("is reported if it fails, and tried again", async () => {
    const { addFile, run, contents } = await upkeepRig();
    await addFile({ k: large }, 9000);
    vi.spyOn(contents.reads, "readAll").mockRejectedValueOnce(new Error("EMFILE"));
    expect([await run(), await run()]).toEqual([["failed: Error: EMFILE"], ["moved k", "checkpoint"]]);
  });

  it("is waited for by a stop, moves nothing more after it, and ends quietly", async () => {
    const { addFile, upkeep, runUntil, told } = await upkeepRig();
    await addFile(many(3, half), 2 ** 21);
    const [resume, stopped] = [await runUntil(/^sync/), upkeep.stop()];
    const waiting = upkeep.pressure(2 ** 30);
    expect([await isPending(stopped), await isPending(waiting)]).toEqual([true, true]);
    resume();
    await Promise.all([stopped, waiting]);
    await expect(upkeep.release("a", false)).rejects.toMatchObject({ code: "CLOSED" });
    expect(told).toEqual(["moved k0,k1"]);
  });

  it("that has fallen behind makes a writer wait until twice its bytes are moved, or the round ends", async () => {
    const { addFile, upkeep, runUntil, trace, idle } = await upkeepRig();
    await addFile(many(4, half), 2 ** 20);
    expect(upkeep.pressure(1)).toBeUndefined();
    let resume = await runUntil(/^sync/);
    const writers = [2 ** 17, 2 ** 17 + 1000, 2 ** 20].map((bytes) => upkeep.pressure(bytes));
    const waiting = () => Promise.all(writers.map(isPending));
    expect(await waiting()).toEqual([true, true, true]);
    for (const [step, expected] of [
      [/^sync/, [false, true, true]],
      [/^batch/, [false, false, true]],
    ] as const) {
      const held = trace.hold(step);
      resume();
      resume = await held;
      expect(await waiting()).toEqual(expected);
    }
    resume();
    await idle();
    expect([await waiting(), upkeep.pressure(1)]).toEqual([[false, false, false], undefined]);
  });

  it("that keeps up makes no writer wait", async () => {
    const { addFile, upkeep, runUntil } = await upkeepRig();
    await addFile(many(4, half), 1.4 * 2 ** 19);
    await runUntil(/^sync/);
    expect(upkeep.pressure(1)).toBeUndefined();
  });

  it("is left to `reclaim` while the disk is full", async () => {
    const { space } = gaugeOf(8000);
    const { addFile, run, toldBy, upkeep } = await upkeepRig(1, space);
    await addFile({ fits: large }, 30_000);
    await addFile({ tooLarge: large.repeat(9) }, 30_000);
    expect(await run()).toEqual([]);
    expect((await toldBy(() => upkeep.reclaim(space))).filter((one) => one !== "checkpoint")).toEqual(["moved fits"]);
  });
});

describe("the stored index", () => {
  it("has its snapshot continued, and the space of the old chunks freed afterwards if it is scarce", async () => {
    const { space } = gaugeOf(12_000);
    const { put, writer, stored, upkeep, trace, idle, run } = await upkeepRig(1, space);
    const holdBack = vi.spyOn(space, "holdBack");
    await put(many(10)).then(() => writer.checkpoint());
    stored.renew();
    expect([await run(), holdBack.mock.lastCall, stored.uncompactedBytes]).toEqual([["checkpoint"], [1000], 806]);
    const steps = await trace.of(() => (upkeep.schedule(), idle()));
    expect(steps).toEqual([0, 1, 2, 3, 4].map((shard) => `compact ${shard}d`));
    expect([holdBack.mock.calls.slice(1).flat(), stored.uncompactedBytes, await run()]).toEqual([[0, 1000], 0, []]);
  });

  it("leaves the old chunks to the database while the disk has ample room", async () => {
    const { put, writer, stored, upkeep, trace, idle, run } = await upkeepRig(1, gaugeOf(13_000).space);
    await put(many(10)).then(() => writer.checkpoint());
    stored.renew();
    expect([await run(), stored.uncompactedBytes]).toEqual([["checkpoint"], 806]);
    expect([await trace.of(() => (upkeep.schedule(), idle())), stored.uncompactedBytes]).toEqual([[], 0]);
  });
});

describe("a release", () => {
  it("leaves an ensemble alone that has objects, and writes nothing for one that never had any", async () => {
    const { upkeep, put, trace, contents } = await upkeepRig();
    await put({ k: "1" });
    expect(await trace.of(() => upkeep.release("a", true).then(() => upkeep.release("b", false)))).toEqual([]);
    expect([...contents.ensembles.keys()]).toEqual(["a"]);
  });

  it.each([true, false])("stores the removals before it forgets the index (hasRemoved: %s)", async (hasRemoved) => {
    const { upkeep, put, remove, writer, trace, contents, memory } = await upkeepRig();
    await put({ k: "1" }).then(() => writer.checkpoint());
    await remove("k");
    const steps = durable(await trace.of(() => upkeep.release("a", hasRemoved)));
    expect([steps.slice(2, 4), contents.ensembles.size]).toEqual([["batch", "remove log/000001.wal"], 0]);
    expect([steps.includes("compact 0d"), memory.records.size === shardsOf().length]).toEqual([hasRemoved, hasRemoved]);
  });

  it("keeps the objects of an ensemble that is written to meanwhile", async () => {
    const { upkeep, trace, put, read } = await upkeepRig();
    const [held, released] = [trace.hold(/^batch/), upkeep.release("a", true)];
    const resume = await held;
    await put({ k: "1" });
    resume();
    await released;
    expect(read("k")).toBe("=1");
  });

  it("keeps the index until removals that came meanwhile are stored", async () => {
    const { upkeep, trace, put, remove, contents } = await upkeepRig();
    const [held, released] = [trace.hold(/^batch/), upkeep.release("a", true)];
    const resume = await held;
    await put({ k: "1" }).then(() => remove("k"));
    resume();
    await released;
    expect(contents.ensembles.has("a")).toBe(true);
  });

  it("compacts nothing once the store stops", async () => {
    const { upkeep, trace, put, remove } = await upkeepRig();
    await put({ k: "1" }).then(() => remove("k"));
    const [held, released] = [trace.hold(/^compact/), upkeep.release("a", true)];
    const [resume, stopped] = [await held, upkeep.stop()];
    expect(await trace.of(() => (resume(), Promise.allSettled([released, stopped])))).toEqual([]);
  });

  it("moves other ensembles' objects out of small files, whatever their garbage", async () => {
    const { upkeep, addFile, toldBy, run } = await upkeepRig(10_000);
    await addFile({ k: large }, 100);
    await addFile({ stays: large.repeat(2) }, 100);
    expect([await run(), await toldBy(() => upkeep.release("b", false))]).toEqual([[], []]);
    expect((await toldBy(() => upkeep.release("b", true))).slice(0, 3)).toEqual([
      "checkpoint",
      "moved k",
      "checkpoint",
    ]);
    expect(await toldBy(() => upkeep.release("b", true))).not.toContain("moved stays");
  });

  it("writes no snapshot for which the disk has no room", async () => {
    const { upkeep, put, writer, stored } = await upkeepRig(2 ** 30, gaugeOf(999).space);
    for (let round = 0; round < 2; round++) await put(many(10)).then(() => writer.checkpoint());
    await upkeep.release("b", true);
    expect(stored.hasGarbage).toBe(true);
  });
});

describe("a nearly full disk", () => {
  async function withFiles(checkpointBytes: number) {
    const rig = await upkeepRig(checkpointBytes);
    await rig.addFile({ some: large.repeat(7) }, 4000);
    await rig.addFile({ most: large.repeat(7) }, 20_000);
    await rig.addFile({ dense: large.repeat(70) }, 100);
    await rig.addFile({ more: large.repeat(7) }, 9000);
    return rig;
  }

  it.each([
    [1, 1e6, "most; more; some"],
    [14_206, 1e6, "most,more; some"],
    [1e6, 16_236, "most,more; some"],
    [1e6, 8118, "most; more; some"],
    [1e6, 8117, ""],
  ])("with steps of %i bytes and %i free bytes moves %j", async (checkpointBytes, freeBytes, moves) => {
    const { upkeep, toldBy } = await withFiles(checkpointBytes);
    const told = await toldBy(async () => expect(await upkeep.reclaim(gaugeOf(freeBytes).space)).toBe(true));
    const expected = moves.split("; ").flatMap((keys) => (keys === "" ? [] : [`moved ${keys}`, "checkpoint"]));
    // The first checkpoint stores the recent changes, and the last one a new snapshot.
    expect(told).toEqual(["checkpoint", ...expected, "checkpoint"]);
  });

  it("is left alone as soon as it has room, and the work then counts as unfinished", async () => {
    const { upkeep, toldBy, trace } = await withFiles(1);
    const { space, volume } = gaugeOf(1.2e9);
    trace.before = (step) => step.startsWith("remove") && (volume.freeBytes = 1e11);
    const told = await toldBy(async () => expect(await upkeep.reclaim(space)).toBe(false));
    expect(told).toEqual(["checkpoint", "moved most", "checkpoint"]);
  });

  it("gets a checkpoint of the recent removals first", async () => {
    const { upkeep, addFile, remove, log, trace, contents } = await upkeepRig();
    await addFile({ k: large }, 100).then(() => remove("k"));
    expect((await trace.of(() => upkeep.reclaim(gaugeOf(1e6).space))).at(-1)).toBe("compact all");
    expect(log.numbers).toEqual([3]);
    vi.spyOn(contents.db, "compactAll").mockResolvedValue(false);
    expect(await upkeep.reclaim(gaugeOf(1e6).space)).toBe(false);
  });

  it("stops when a compaction has gained nothing, because the garbage was only headers", async () => {
    const { upkeep, put, endFile, toldBy, tuning } = await upkeepRig();
    tuning.checkpointBytes = 1000;
    for (const key of ["k1", "k2"]) await put({ [key]: large }).then(endFile);
    expect(await toldBy(() => upkeep.reclaim(gaugeOf(1e6).space))).toEqual([
      "checkpoint",
      "moved k1",
      "checkpoint",
      "checkpoint",
    ]);
  });
});

it("frees the rows of removed keys, also if they are too few for a new snapshot", async () => {
  const { put, remove, writer, contents, upkeep, idle } = await upkeepRig();
  await put(many(300));
  await remove(...Object.keys(many(290)));
  await writer.checkpoint();
  const { rows } = contents.of("a");
  expect(rows.freedBytes).toBeGreaterThan(0);
  upkeep.shrink();
  await idle();
  expect([rows.count, rows.freedBytes]).toEqual([10, 0]);
});
