// @module-tag slow
/** The steps of a store's commits, checks and stop: their order, their failures, and what they tell others. */
import { setImmediate } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { afterAllKeys } from "#protocol/operations/key-order";
import { readMark } from "#services/storage/log/high-water";
import type { Files } from "#services/storage/disk/files";
import { makeBatch, makeObject, makeRecord, sound } from "#test/support/suites/storage-parts";
import { VirtualClock } from "#test/support/virtual-clock";
import { durable, gaugeOf, large, many, shardsOf, spoil, spoilText, storedRow, StoreRig } from "./rigs.ts";
import { isPending } from "./trace.ts";

const spoilValue = (rig: StoreRig) => spoilText(rig.memory, large);

describe("a commit", () => {
  const facts = ["write facts.a", "sync facts.a", "write facts.b", "sync facts.b"];
  const frame = ["write log/000001.wal", "sync log/000001.wal"];

  it("makes its records durable, then its objects, and then writes the mark", async () => {
    const rig = await StoreRig.with({ first: "1" });
    const stepsOf = (parts: Parameters<StoreRig["persist"]>[0]) => rig.trace.of(() => rig.persist(parts));
    const records = { "a/n1": makeRecord(2) };
    expect(await stepsOf({ records, objects: [["a", makeObject("k", "1")]] })).toEqual([
      ...[...facts, ...frame, "write high-water"],
    ]);
    expect(await stepsOf({ records })).toEqual([...facts, "write high-water"]);
    expect(await stepsOf({ removed: [["a", "k"]] })).toEqual([...frame, "write high-water"]);
    const files = { read: async () => rig.file("high-water") } as Partial<Files> as Files;
    expect(await readMark(files, "")).toMatchObject({ turn: 3, generation: 4 });
  });

  it.each([true, false])(
    "stores its objects beside a manager's state that has only new ages: %s",
    async (hasOnlyAges) => {
      const rig = await StoreRig.with({ first: "1" });
      const batch = makeBatch({ manager: new Uint8Array([1]), objects: [["a", makeObject("k", "1")]] });
      rig.trace.steps = [];
      const held = rig.trace.hold(/^write facts/);
      const stored = rig.store.persist({ ...batch, hasOnlyAges });
      const resume = await held;
      // The disk is in memory, so its steps need only these turns of the event loop.
      for (let turn = 0; turn < 10; turn += 1) await setImmediate();
      expect(rig.trace.steps.some((step) => step.includes("sync log"))).toBe(hasOnlyAges);
      expect(await isPending(stored)).toBe(true);
      resume();
      await stored;
      expect(rig.trace.steps.at(-1)).toBe("write high-water");
    },
  );

  it.each([/^sync facts/, /^sync log/])(
    "fails if %s fails beside the other write of a batch with ages",
    async (step) => {
      const rig = await StoreRig.with({ first: "1" });
      const batch = makeBatch({ manager: new Uint8Array([1]), objects: [["a", makeObject("k", "1")]] });
      rig.trace.failAt(step);
      const steps = await rig.trace.of(() =>
        expect(rig.store.persist({ ...batch, hasOnlyAges: true })).rejects.toThrow("the disk has failed"),
      );
      expect(steps.join()).not.toContain("high-water");
    },
  );

  it("waits for the save of its ages if the write of its objects throws at once", async () => {
    const rig = await StoreRig.with({ first: "1" });
    const batch = makeBatch({ manager: new Uint8Array([1]), objects: [["a", makeObject("k", "1")]] });
    rig.trace.failAt(/^write facts/);
    const steps = await rig.trace.of(() => {
      // The trace notes a synchronous write within that write.
      const note = rig.trace.steps.push.bind(rig.trace.steps);
      rig.trace.steps.push = (step) => {
        if (step.includes("write log")) throw new Error("the file is too large");
        return note(step);
      };
      return expect(rig.store.persist({ ...batch, hasOnlyAges: true })).rejects.toThrow("the disk has failed");
    });
    expect(steps.join()).toContain("write facts.a");
  });

  it("serves a large value from memory until it is in the log, and from the log afterwards", async () => {
    const rig = await StoreRig.with();
    const [held, first] = [rig.trace.hold(/^sync/), rig.put({ first: "1" })];
    const [resume, second] = [await held, rig.put({ k: large })];
    expect([rig.read("k"), await rig.store.verify("a"), await isPending(first)]).toEqual([`=${large}`, sound, true]);
    resume();
    await second;
    spoilValue(rig);
    expect(rig.read("k")).toBe("damaged");
  });

  it("waits for a checkpoint that has fallen behind", async () => {
    const rig = await StoreRig.with({}, { tuning: { checkpointBytes: 1000 } });
    expect(await rig.trace.of(() => rig.put(many(20)))).toContain("batch");
  });

  it("waits for a compaction that has fallen behind, unless it has no objects", async () => {
    const rig = await StoreRig.with({ k: "1", garbage: large.repeat(300) }, { tuning: { checkpointBytes: 50_000 } });
    await rig.idle();
    const held = rig.trace.hold(/^pause/);
    await rig.put({ garbage: null });
    const [resume, written] = [await held, rig.put({ next: "2" })];
    await rig.persist({ records: { "a/n1": makeRecord(2) } });
    expect(await isPending(written)).toBe(true);
    resume();
    await written;
  });

  it("tells the watcher once that it failed, and the stop then writes no checkpoint", async () => {
    const rig = await StoreRig.with();
    rig.trace.failAt(/^sync log/);
    for (const value of ["1", "2"]) await expect(rig.put({ k: value })).rejects.toThrow("has failed");
    expect(durable(await rig.trace.of(() => rig.store.close()))).toEqual(["sync high-water"]);
    expect([rig.told, rig.events, rig.trace.handles]).toEqual([["Error: the disk has failed"], [], 0]);
  });

  it("tells the gauge the size of its objects and removals", async () => {
    const { space } = gaugeOf(1e11);
    const rig = await StoreRig.with({}, { space });
    const wrote = vi.spyOn(space, "wrote");
    await rig.persist({ records: { "a/n1": makeRecord(2) } });
    await rig.persist({ objects: [["a", makeObject("key", "12345")]], removed: [["a", "k"]] });
    expect(wrote.mock.calls).toEqual([[256 + 9 + 5 + (256 + 3)]]);
  });
});

describe("a stop", () => {
  it("writes the checkpoint and the marker in this order, and closes everything", async () => {
    const clock = new VirtualClock();
    const rig = await StoreRig.with({ k: "1" }, { clock });
    const steps = await rig.trace.of(() => rig.store.close());
    expect(steps.filter((step) => !/^(write|close (log|facts|high))/.test(step))).toEqual([
      ...["batch", "flush", "open closed", "close closed", "syncdir .", "sync high-water", "close database"],
    ]);
    expect([rig.trace.handles, clock.armed, rig.store.size("a")]).toEqual([0, 0, undefined]);
    await rig.store.reclaim();
  });

  it.each(["batch", "sync log", "flush", "open closed"])(
    "that fails at %s says so, and loses nothing",
    async (step) => {
      const rig = await StoreRig.with({ k: "1" });
      // The newest file has no live object, so the stop begins another one.
      await rig.restart("kill").then(() => rig.persist({ removed: [["a", "none"]] }));
      rig.trace.failAt(new RegExp(step));
      await rig.store.close();
      expect([rig.eventTypes, rig.told, rig.memory.files.has("memory/closed")]).toEqual([["notClean"], [], false]);
      rig.trace.before = () => undefined;
      expect([await rig.open(), rig.read("k")]).toEqual([[], "=1"]);
    },
  );
});

describe("a scan", () => {
  const all = { start: "", end: afterAllKeys, reverse: false, limit: 9, maxBytes: Infinity, settledEpoch: Infinity };
  const shownBy = async (rig: StoreRig) =>
    (await rig.store.scan("a", all)).keys.map(({ key, isDeleted, object }) => [key, isDeleted, object?.value?.length]);

  it("reads small and large values, and leaves damaged ones to the reader", async () => {
    const rig = await StoreRig.with({ a: "12", b: large, c: "spoiled", e: `rotten${large}` });
    await rig.put({ d: null });
    spoilText(rig.memory, "rotten");
    spoilText(rig.memory, "spoiled");
    expect(await shownBy(rig)).toEqual([
      ["a", false, 2],
      ["b", false, large.length],
      ["c", false, undefined],
      ["d", true, undefined],
      ["e", false, undefined],
    ]);
  });

  it("gives no object for a key that is written or removed during the read", async () => {
    const rig = await StoreRig.with({ a: "1", b: "1", c: "1" });
    const scanned = shownBy(rig);
    await Promise.all([rig.put({ a: "22" }), rig.persist({ removed: [["a", "b"]] })]);
    expect((await scanned).map(([, , length]) => length)).toEqual([undefined, undefined, 1]);
  });
});

it("hashes the pages and sums the keys of a large ensemble in steps, which a stop ends", async () => {
  const rig = await StoreRig.with(many(17_000));
  await rig.idle();
  const ranges = [{ start: "", end: afterAllKeys }];
  expect((await rig.trace.of(() => rig.store.hashPages("a"))).length).toBeGreaterThan(30);
  expect(await rig.trace.of(() => rig.store.hashPages("a"))).toEqual([]);
  expect(await rig.trace.of(async () => expect((await rig.store.sums("a", ranges))[0]?.count).toBe(17_000))).toEqual([
    "pause",
  ]);
  await rig.put({ k: "1" }, "b");
  expect(rig.store.indexBytes()).toBeGreaterThan(17_000 * 80);
  expect(rig.store.indexBytes()).toBeLessThan(17_000 * 250);
  await rig.restart("close");
  await Promise.all([expect(rig.store.sums("a", ranges)).rejects.toMatchObject({ code: "CLOSED" }), rig.store.close()]);
});

describe("the scrub", () => {
  it.each(["small", large])("begins a second after the start, and reports a damaged value (%#)", async (value) => {
    const clock = new VirtualClock();
    const rig = await StoreRig.with({ k: value }, { clock });
    await rig.put({ k: "fine" }, "b");
    await rig.restart("close", () => spoilText(rig.memory, value));
    await clock.advance(999).then(() => rig.idle());
    expect(rig.store.hasDamage("a")).toBe(false);
    await clock.advance(1).then(() => rig.idle());
    expect([rig.store.hasDamage("a"), rig.told, rig.eventTypes]).toEqual([true, ["damaged a"], ["valueDamaged"]]);
  });

  it("reports nothing of a sound store, also while its objects are on their way to the log", async () => {
    const rig = await StoreRig.with(many(3000));
    const [held, first] = [rig.trace.hold(/^sync/), rig.put({ first: "1" })];
    const [resume, second] = [await held, rig.put({ k1: large, k2: "small" })];
    await rig.store.scrub();
    resume();
    await Promise.all([first, second]);
    expect([rig.events, rig.told]).toEqual([[], []]);
  });

  it.each(["chunk", "checkpoint"])("has the index written again if the parity of a %s is damaged", async (part) => {
    const rig = await StoreRig.with({ k: "1" });
    const stripe = () => shardsOf(part === "chunk" ? storedRow(rig.memory, "k").chunk : undefined);
    await rig.restart("close", () => spoil(rig.memory, stripe()[4]!));
    expect(rig.events).toEqual([]);
    await rig.store.scrub().then(() => rig.idle());
    await rig.store.scrub();
    expect([rig.eventTypes, rig.told]).toEqual([["indexRestored"], []]);
    expect([await rig.restart("kill", () => rig.memory.records.delete(stripe()[0]!)), rig.read("k")]).toEqual([
      [],
      "=1",
    ]);
  });

  it("does not take a checkpoint that is being written for a damaged one", async () => {
    const rig = await StoreRig.with({ k: "1" });
    const [held, checkpoint] = [rig.trace.hold(/^batch/), rig.store.checkpoint()];
    const resume = await held;
    // The database's thread may apply the batch between the reads of two shards.
    spoil(rig.memory, shardsOf()[4]!);
    const scrubbed = rig.store.scrub();
    await isPending(scrubbed);
    resume();
    await Promise.all([checkpoint, scrubbed]);
    expect(rig.events).toEqual([]);
  });

  it.each(["scrub", "verify"] as const)("fails the store if the files are damaged, as a %s finds", async (call) => {
    const rig = await StoreRig.with();
    rig.database = { check: async () => "a bad table" };
    await rig.restart("close");
    await expect(rig.store[call]("a")).rejects.toThrow("a bad table");
    await expect(rig.put({ k: "1" })).rejects.toMatchObject({ code: "CORRUPT" });
    expect(rig.told).toHaveLength(1);
  });

  it("is cancelled by a stop, which waits for it", async () => {
    const rig = await StoreRig.with();
    const answers: boolean[] = [];
    rig.database = {
      check: async (isCancelled) => {
        answers.push(isCancelled());
        await rig.trace.step("check", () => answers.push(isCancelled()));
        return undefined;
      },
    };
    await rig.restart("close");
    const [held, scrubbed] = [rig.trace.hold(/^check/), rig.store.scrub().catch(String)];
    const [resume, closed] = [await held, rig.store.close()];
    expect(await isPending(closed)).toBe(true);
    resume();
    await Promise.all([closed, scrubbed]);
    expect(answers).toEqual([false, true]);
  });
});

describe("verify", () => {
  it("looks behind the cache, and ends when the store closes", async () => {
    const rig = await StoreRig.with({ k: "1" });
    await rig.put({ k: "cached" });
    rig.read("k");
    spoilText(rig.memory, "cached");
    expect([rig.read("k"), await rig.store.verify("a"), rig.read("k")]).toEqual(["=cached", ["k"], "damaged"]);
    const [verified, closed] = [rig.store.verify("a"), rig.store.close()];
    await expect(verified).rejects.toMatchObject({ code: "CLOSED" });
    await closed;
  });
});

describe("the free space", () => {
  it("is reclaimed again only after a write, or if the work was left unfinished", async () => {
    const { space, volume } = gaugeOf(1e11);
    const rig = await StoreRig.with({}, { space });
    const compacts = async () => (await rig.trace.of(() => rig.store.reclaim())).includes("compact all");
    expect(await compacts()).toBe(false);
    volume.freeBytes = 0;
    expect([await compacts(), await compacts()]).toEqual([true, false]);
    await rig.persist({ records: { "a/n1": makeRecord(2) } });
    expect(await compacts()).toBe(false);
    await rig.put({ k: "1" });
    expect(await compacts()).toBe(true);
    await (await StoreRig.with()).store.reclaim();
  });

  it("reports a failure of its recovery, unless the store has closed", async () => {
    const rig = await StoreRig.with({}, { space: gaugeOf(0).space });
    rig.trace.failAt(/^compact all/);
    await expect(rig.store.reclaim()).rejects.toThrow("has failed");
    await rig.put({ k: "1" });
    await Promise.all([rig.store.reclaim(), rig.store.close()]);
  });

  it("is freed by a release before that resolves, and by a compaction after a checkpoint", async () => {
    const rig = await StoreRig.with({}, { tuning: { checkpointBytes: 4000 } });
    await rig.put(many(20), "b");
    await rig.persist({ removed: Object.keys(many(20)).map((key) => ["b", key]) }).then(() => rig.idle());
    await rig.store.release("b", true);
    expect([rig.memory.records.size, rig.logFiles.length]).toEqual([5, 1]);
    const [file] = rig.logFiles;
    await rig.put({ k: large, garbage: large.repeat(20) });
    await rig.put({ garbage: null }).then(() => rig.idle());
    expect([rig.logFiles.includes(file!), rig.read("k")]).toEqual([false, `=${large}`]);
  });
});
