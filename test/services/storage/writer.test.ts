/** The order of a checkpoint's steps, when one is due, and what it records. */
import { expect, it, vi } from "vitest";
import { readCheckpoint } from "#services/storage/snapshot/checkpoint";
import { headerBytes } from "#services/storage/log/frame";
import { storedRows } from "#simulation/stored-rows";
import { durable, large, loseStripe, many, writerRig } from "./rigs.ts";
import { isPending } from "./trace.ts";

it("begins the new log file, then writes the batch, and only then removes the old file", async () => {
  const { writer, trace, put, remove, told, contents } = await writerRig();
  await put({ k: "1" }).then(() => remove("k"));
  const steps = await trace.of(() => Promise.all([writer.checkpoint(), writer.checkpoint()]));
  expect(durable(steps)).toEqual(["sync log/000002.wal", "& syncdir log", "batch", "remove log/000001.wal"]);
  expect([told, writer.checkpointedFile, contents.of("a").hasChanges]).toEqual([["checkpoint"], 2, false]);
});

it("writes the batch only when the turns of its cut are durable", async () => {
  const { writer, trace, put, db } = await writerRig();
  const [held, written] = [trace.hold(/^sync/), put({ k: "1" })];
  const [resume, checkpoint] = [await held, writer.checkpoint()];
  expect([await isPending(checkpoint), readCheckpoint(db)?.turn]).toEqual([true, 0]);
  resume();
  await Promise.all([written, checkpoint]);
  expect(readCheckpoint(db)?.turn).toBe(1);
});

it("continues a log file with live objects until it has three quarters of a checkpoint's size", async () => {
  const { writer, put, log, tuning, db } = await writerRig();
  await put({ k: large });
  const { offset } = log.end;
  tuning.checkpointBytes = (4 * offset) / 3 + 1;
  await writer.checkpoint();
  expect(readCheckpoint(db)).toMatchObject({ turn: 1, file: 1, offset });
  tuning.checkpointBytes -= 2;
  await writer.checkpoint();
  expect([readCheckpoint(db), log.numbers]).toMatchObject([{ turn: 1, file: 2, offset: headerBytes }, [1, 2]]);
});

it("keeps the turns that follow the cut out of a running checkpoint, and serves both", async () => {
  const { writer, trace, put, db, memory, read } = await writerRig();
  await put({ before: "1" });
  const [held, checkpoint] = [trace.hold(/^batch/), writer.checkpoint()];
  const resume = await held;
  await put({ after: "2" });
  expect([read("before"), read("after"), await isPending(writer.drained())]).toEqual(["=1", "=2", true]);
  resume();
  await checkpoint;
  expect([readCheckpoint(db)?.turn, [...storedRows(memory.records).get("a")!.keys()]]).toEqual([1, ["before"]]);
});

it.each(["sync log/000002", "syncdir", "batch", "remove"])("fails once and for good at %s", async (step) => {
  const { writer, trace, put, remove, told, memory } = await writerRig();
  await put({ k: "1" }).then(() => remove("k"));
  trace.failAt(new RegExp(step));
  await expect(writer.checkpoint()).rejects.toThrow("has failed");
  trace.before = () => undefined;
  await expect(put({ k: "2" })).rejects.toThrow("has failed");
  await writer.drained();
  expect([told, memory.files.has("memory/log/000001.wal")]).toEqual([["Error: the disk has failed"], true]);
});

it("takes no checkpoint of a turn that was applied in part", async () => {
  const { writer, contents, put } = await writerRig();
  await put({ k: "1" }).then(() => writer.checkpoint());
  vi.spyOn(contents.of("a").rows, "add").mockImplementation(() => {
    throw new Error("no memory");
  });
  expect(() => put({ k: "2", other: "1" })).toThrow("no memory");
  await expect(writer.checkpoint()).rejects.toThrow("no memory");
});

it("starts a checkpoint above the limit, and makes the commit wait above three times the limit", async () => {
  const outcomeAt = async (limitOf: (weight: number) => number) => {
    const { writer, tuning, put, log, told } = await writerRig();
    await put({ k: large });
    tuning.checkpointBytes = limitOf(8 * (log.end.offset - headerBytes) - 7 * large.length);
    const waits = writer.checkpointIfDue() !== undefined;
    await writer.drained();
    // A checkpoint resets the weight.
    expect([writer.checkpointIfDue(), await writer.drained(), told.length <= 1]).toEqual([undefined, undefined, true]);
    return waits ? "waits" : told.join();
  };
  expect([await outcomeAt((weight) => weight), await outcomeAt((weight) => weight - 1)]).toEqual(["", "checkpoint"]);
  expect([await outcomeAt((weight) => weight / 3), await outcomeAt((weight) => weight / 3 - 1)]).toEqual([
    "checkpoint",
    "waits",
  ]);
});

it("starts a checkpoint when removals have freed much of the log, without making them wait", async () => {
  const { writer, tuning, put, remove, log } = await writerRig();
  await put({ k: large.repeat(20) }).then(() => writer.checkpoint());
  await remove("k");
  tuning.checkpointBytes = 5000;
  expect(writer.checkpointIfDue()).toBeUndefined();
  await writer.drained();
  expect(log.numbers).toEqual([2]);
});

it("starts a checkpoint after 4,096 keys, and yields while it writes them", async () => {
  const { writer, trace, put, told } = await writerRig();
  await put(many(4096));
  expect(await trace.of(() => (void writer.checkpointIfDue(), writer.drained()))).toEqual([]);
  await put({ more: "v" });
  const steps = await trace.of(() => (void writer.checkpointIfDue(), writer.drained()));
  expect([told, steps]).toEqual([["checkpoint"], ["pause", "batch"]]);
});

it("keeps a log file as long as any ensemble has a live object in it", async () => {
  const { put, remove, log, endFile } = await writerRig();
  await put({ k: large }).then(() => put({ k: null }, "b"));
  await endFile().then(() => remove("k"));
  await endFile();
  expect(log.numbers).toEqual([1, 3]);
  await put({ k: "1" }, "b").then(endFile);
  expect(log.numbers).toEqual([3, 4]);
});

it("keeps a log file whose last object is replaced after the cut", async () => {
  const { writer, put, log, trace, endFile } = await writerRig();
  await put({ k: "1" }).then(endFile);
  const [held, checkpoint] = [trace.hold(/^batch/), writer.checkpoint()];
  const resume = await held;
  await put({ k: "2" });
  resume();
  await checkpoint;
  expect(log.numbers).toEqual([1, 2]);
});

it("records no empty tree, and takes no turn after the final checkpoint", async () => {
  const { writer, put, contents, db, memory } = await writerRig();
  await put({ k: "1", l: null });
  contents.of("empty");
  await writer.finish();
  expect(readCheckpoint(db)?.trees).toEqual([
    { ensemble: "a", rows: 2, sum: Buffer.from(contents.of("a").sum).toString("hex") },
  ]);
  expect(() => put({ k: "2" })).toThrow("broken invariant");
  loseStripe(memory);
  expect(readCheckpoint(db)).toBeUndefined();
});
