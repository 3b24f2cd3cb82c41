// @module-tag slow
/** Copies stores of format 5 that are made by hand. test/releases/migration.test.ts has those that the releases wrote. */
import { setImmediate } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { QuorateError } from "#common/errors";
import type { StoredObject } from "#protocol/consensus/object";
import { Contents } from "#services/storage/contents";
import { encodeRecord } from "#services/storage/database/records";
import { copyObjects } from "#services/storage/format-5/copy";
import { openOldStore } from "#services/storage/format-5/old-store";
import { hashOfSegment } from "#services/storage/format-5/segments";
import { encodeStartFrame, NewFrame, type ReadFrame, readFrames } from "#services/storage/log/frame";
import { objectKeyOf } from "#services/storage/objects/object-codec";
import { Sum } from "#services/storage/tree/hashes";
import { segmentOf } from "#services/storage/tree/shape";
import { makeObject, shown } from "#test/support/suites/storage-parts";
import { encodeObject } from "#test/support/stored";
import { spoil } from "../rigs.ts";
import { flip, times, tracedMemory } from "../trace.ts";
import { names, segmentContent, twins } from "./old-records.ts";

function segmentsOf(objects: readonly StoredObject[]): StoredObject[][] {
  const bySegment = new Map<number, StoredObject[]>();
  for (const one of objects) bySegment.set(segmentOf(one.key), [...(bySegment.get(segmentOf(one.key)) ?? []), one]);
  return [...bySegment.values()];
}

function sumOf(objects: readonly StoredObject[]): Uint8Array {
  const sum = new Sum();
  for (const group of segmentsOf(objects)) sum.add(hashOfSegment(segmentContent(group)), 0);
  return sum.toBytes();
}

const recordOf = (object: StoredObject): Buffer => encodeObject(objectKeyOf("a", object.key), object);

/** A store with these objects in the ensemble `a`. */
async function oldStore(objects: StoredObject[], tree = {}) {
  const { memory, db, files, put } = await tracedMemory();
  const seal = (name: string, content: Buffer) =>
    memory.records.set(name, encodeRecord(Buffer.from(name, "latin1"), content));
  const putObject = (object: StoredObject) => memory.records.set(names.object(object.key), recordOf(object));
  const putSegment = (group: StoredObject[]) => seal(names.segment(group[0]!.key), segmentContent(group));
  objects.forEach(putObject);
  segmentsOf(objects).forEach(putSegment);
  const trees = [{ ensemble: "a", sum: Buffer.from(sumOf(objects)).toString("hex"), ...tree }];
  seal("k", Buffer.from(JSON.stringify({ turn: 5, chain: 1, file: 1, trees })));
  await put("log/000001.wal", encodeStartFrame({ turn: 5, chain: 1 }, 1));
  /** @param frames stand for the tail of the log. */
  const copy = async (...frames: Partial<ReadFrame>[]) => {
    const old = await openOldStore("memory", { db, files, mark: undefined, wasClosed: false, format: 5 });
    const readTail: typeof old.readTail = async (replay) => {
      for (const frame of frames)
        await replay({ dropped: [], removed: [], objects: [], records: [], ...frame } as never);
      return old.readTail(replay);
    };
    const written: NewFrame[] = [];
    let writing = 0;
    const contents = new Contents(
      db,
      ({ file, offset, length }) => written[file]?.head.subarray(offset, offset + length),
      0,
    );
    const copied = await copyObjects(
      { ...old, readTail },
      {
        contents,
        write: async (batch) => {
          expect(writing++, "unfinished writes").toBe(0);
          await setImmediate();
          writing -= 1;
          written.push(new NewFrame(batch, { file: written.length, offset: 0 }, Infinity));
          contents.apply(written.at(-1)!);
        },
      },
    );
    const keys = contents.of("a").entries(null, Infinity);
    return {
      values: Object.fromEntries(keys.map(({ key }) => [key, shown(contents.read("a", key))])),
      damaged: [...(copied.damagedKeys.get("a")?.keys() ?? [])],
      problem: copied.problem ?? copied.problems.get("a"),
      batches: written.map((frame) => frame.objects.length),
    };
  };
  const remove = (...records: string[]) => records.forEach((name) => memory.records.delete(name));
  return { memory, db, putObject, putSegment, remove, copy };
}

type Old = Awaited<ReturnType<typeof oldStore>>;

const [k, gone] = [makeObject("k", "now", 2, 3), makeObject("gone", null)];
const [older, newer] = [makeObject("k", "older", 2, 2), makeObject("k", "newer", 2, 4)];
const small = times(2001, (n) => makeObject(`k${n}`, "")).sort((a, b) => (a.key < b.key ? -1 : 1));
const whole = { values: { k: "=now", gone: null }, damaged: [], problem: undefined };
const withoutK = { values: { k: "damaged", gone: null }, damaged: ["k"], problem: undefined };

describe("the records", () => {
  it.each<[string, (old: Old) => unknown, object]>([
    ["nothing", () => undefined, whole],
    ["a damaged segment", ({ memory }) => spoil(memory, names.segment("k")), whole],
    ["a lost segment", ({ remove }) => remove(names.segment("k")), whole],
    ["an outdated segment", ({ putSegment }) => putSegment([older]), whole],
    ["an object that the tree does not name", ({ putObject }) => putObject(makeObject("stray", "1")), whole],
    ["a malformed key", ({ memory }) => memory.records.set("o", Buffer.alloc(1)), whole],
    ["a damaged object", ({ memory }) => spoil(memory, names.object("k")), withoutK],
    ["a lost object", ({ remove }) => remove(names.object("k")), withoutK],
    ["an outdated object", ({ putObject }) => putObject(older), withoutK],
    ["an object that is newer than the whole tree", ({ putObject }) => putObject(newer), withoutK],
    [
      "a damaged tombstone",
      ({ memory }) => spoil(memory, names.object("gone")),
      { values: { k: "=now", gone: "damaged" }, damaged: ["gone"], problem: undefined },
    ],
    [
      "a damaged object, and an outdated segment of another key",
      ({ memory, putSegment }) => (spoil(memory, names.object("gone")), putSegment([older])),
      { values: { k: "=now", gone: "damaged" }, damaged: ["gone"], problem: undefined },
    ],
  ])("are proved by their sum after %s", async (_, damage, expected) => {
    const old = await oldStore([k, gone]);
    damage(old);
    expect(await old.copy()).toEqual({ ...expected, batches: expect.any(Array) });
  });

  it("are not proved if an object is lost with its segment, or the tree was in doubt", async () => {
    const old = await oldStore([k, gone]);
    old.remove(names.object("k"), names.segment("k"));
    expect(await old.copy()).toMatchObject({ values: { gone: null }, problem: expect.stringContaining("missing") });
    expect((await (await oldStore([k], { isInDoubt: true })).copy()).problem).toContain("may lack entries");
  });

  it("are all kept without a checkpoint, also if no segment is left", async () => {
    const old = await oldStore([k, gone]);
    old.remove("k", names.object("k"));
    expect(await old.copy()).toMatchObject({ ...withoutK, problem: expect.stringContaining("no checkpoint") });
    old.putObject(k);
    old.remove(names.segment("k"), names.segment("gone"));
    expect((await old.copy()).values).toEqual(whole.values);
  });

  it("are found through their segments if their scan ends at damage", async () => {
    const { db, copy } = await oldStore([k, gone]);
    const errors = [new Error("EIO"), new QuorateError("CORRUPT", "unreadable")];
    const scan = vi.spyOn(db, "scan");
    for (const error of errors)
      scan.mockImplementationOnce(() => {
        throw error;
      });
    await expect(copy()).rejects.toThrow("EIO");
    expect(await copy()).toMatchObject(whole);
  });

  it("are all known as damaged if only the segments of their ensemble are left", async () => {
    const old = await oldStore(small);
    old.remove(...small.map(({ key }) => names.object(key)));
    expect(await old.copy()).toMatchObject({ damaged: { length: 2001 }, batches: [2000, 1], problem: undefined });
    old.remove("k");
    expect((await old.copy()).damaged, "without a checkpoint").toHaveLength(2001);
  });

  it("are written in batches of 2,000 objects or 4 MiB", async () => {
    expect(await (await oldStore(small)).copy()).toMatchObject({ batches: [2000, 1], problem: undefined });
    const big = await oldStore(times(3, (n) => makeObject(`k${n}`, "v".repeat(2 ** 21 - 2))));
    expect((await big.copy()).batches).toEqual([2, 1]);
  });
});

describe("the tail", () => {
  const putting = (object: StoredObject, all: StoredObject[], record = recordOf(object)): Partial<ReadFrame> => ({
    objects: [{ ensemble: "a", object }],
    records: [record],
    sums: new Map([["a", sumOf(all)]]),
  });

  it("replaces a damaged object, and removes a key", async () => {
    const { memory, copy } = await oldStore([k, gone]);
    spoil(memory, names.object("k"));
    const copied = await copy({ ...putting(newer, [newer]), removed: [{ ensemble: "a", key: "gone" }] });
    expect([copied.values, copied.damaged, copied.problem]).toEqual([{ k: "=newer" }, [], undefined]);
  });

  it("keeps no older value of a key whose newest record is damaged", async () => {
    const { copy } = await oldStore([k, gone]);
    expect(await copy(putting(newer, [newer, gone], flip(recordOf(newer), -1)))).toMatchObject(withoutK);
  });

  it("empties a segment that the old store has dropped, with the keys of earlier frames", async () => {
    const [first, second] = twins.map((key) => makeObject(key, "1")) as [StoredObject, StoredObject];
    const dropped = [{ ensemble: "a", segment: segmentOf(first.key) }];
    const { copy } = await oldStore([first]);
    const { values, problem } = await copy(putting(second, [first, second]), { ...putting(k, [k]), dropped });
    expect([values, problem]).toEqual([{ k: "=now" }, undefined]);
  });

  it("has the dropped segments of a frame that release 0.3.0 has encoded", () => {
    const frame =
      "UUxPR+8LxxCADeR6QBgAAAAAAAAAAAAtAAAAAPApH/EAAAAAAAAAAANvAWEAARFwAQAAAARvAWFrAwAAAANvAWEAAAAAAAAAAAAAAAAAAAAA";
    expect([...readFrames(1, Buffer.from(frame, "base64"))]).toMatchObject([
      { dropped: [{ ensemble: "a", segment: 70_000 }], removed: [{ ensemble: "a", key: "k" }] },
    ]);
  });

  it("is written in batches too", async () => {
    const objects = small.map((object) => ({ ensemble: "a", object }));
    const frame = { objects, records: small.map(recordOf), sums: new Map([["a", sumOf(small)]]) };
    expect(await (await oldStore([])).copy(frame)).toMatchObject({ batches: [2000, 1], problem: undefined });
  });

  it("must end at the sum of its last frame", async () => {
    expect((await (await oldStore([k])).copy(putting(gone, [gone]))).problem).toContain("missing");
  });
});
