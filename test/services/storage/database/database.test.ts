/** The adapter of the Level family, its compactions, and the checks of a user's backend. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { Level } from "level";
import { MemoryLevel } from "memory-level";
import { describe, expect, it, vi } from "vitest";
import { LevelDatabase } from "#services/storage/database/abstract-level-adapter";
import { clearRanges, type Database, eachRecord, hasRecords, rangeOf } from "#services/storage/database/database";
import { openBackend, openIfVolatile } from "#services/storage/database/user-backend";
import { nodeFiles } from "#services/storage/disk/node-files";
import { collect, tempDir, times, Trace } from "../trace.ts";

const bytes = (text: string): Buffer => Buffer.from(text);
const keysIn = async (db: Database, prefix: string) =>
  (await collect(eachRecord(db, rangeOf(bytes(prefix))))).map(([key]) => String(key));

/** A database in memory with traced compactions, syncs and closes, which counts its open iterators. */
async function traced(keys: string[], location?: string) {
  const [trace, level, iterators] = [new Trace(), new MemoryLevel(), { open: 0 }];
  await level.batch(keys.map((key) => ({ type: "put", key, value: "12345678" })));
  const [iterator, close] = [level.iterator.bind(level), level.close.bind(level)];
  Object.assign(level, {
    compactRange: (start: Buffer, end: Buffer) =>
      trace.step(`compact ${[start, end].map((key) => key.toString("latin1")).join(" ")}`, () => undefined),
    close: () => trace.step("close", close),
    iterator: (options: object) => {
      const one = iterator(options);
      const end = one.close.bind(one);
      iterators.open += 1;
      return Object.assign(one, { close: () => trace.step("end scan", end).then(() => void (iterators.open -= 1)) });
    },
  });
  vi.spyOn(nodeFiles, "syncDirectory").mockImplementation((path) => trace.step(`syncdir ${path}`, () => undefined));
  return { trace, level, iterators, db: new LevelDatabase(level, location) };
}

describe("the adapter", () => {
  it("syncs each batch and then its folder, flushes and closes only a database with a location", async () => {
    for (const location of ["there", undefined]) {
      const { db, trace } = await traced(["a1"], location);
      const [batch, record] = [db.batch(), Buffer.from([255, 0])];
      batch.put(bytes("a2"), record);
      batch.del(bytes("a1"));
      const steps = await trace.of(() => batch.write());
      expect([db.get(bytes("a1")), db.get(bytes("a2"))]).toEqual([undefined, Buffer.from([255, 0])]);
      steps.push(...(await trace.of(() => db.flush())), ...(await trace.of(() => db.close())));
      expect(steps).toEqual(location === undefined ? [] : ["syncdir there", "compact ÿ ÿ", "close"]);
    }
  });

  it("keeps bytes unchanged if only the keys are binary by default", async () => {
    const level = new MemoryLevel({ keyEncoding: "buffer" });
    await level.open();
    const db = new LevelDatabase(level);
    const batch = db.batch();
    batch.put(bytes("k"), Buffer.from([255]));
    await batch.write();
    expect(db.get(bytes("k"))).toEqual(Buffer.from([255]));
  });

  it("scans in lists, and closes its iterator also if the caller stops early", async () => {
    const { db, trace, iterators } = await traced([...times(1100, (n) => `a${n}`), "b"]);
    expect((await collect(db.scan(rangeOf(bytes("a"))))).map((list) => list.length)).toEqual([500, 500, 100]);
    expect(await trace.of(() => hasRecords(db, rangeOf(bytes("a"))))).toEqual(["end scan"]);
    expect([(await keysIn(db, "a")).length, iterators.open]).toEqual([1100, 0]);
    await clearRanges(db, [rangeOf(bytes("a"))]);
    expect(await hasRecords(db, rangeOf(bytes("a")))).toBe(false);
    expect([await keysIn(db, "a"), await keysIn(db, "b")]).toEqual([[], ["b"]]);
  });

  it("clears ranges in few batches of bounded size, and writes none for empty ranges", async () => {
    const { db, level } = await traced([...times(9000, (n) => `a${n}`), "b", "c"]);
    const sizes: number[] = [];
    level.on("write", (operations: unknown[]) => sizes.push(operations.length));
    for (let round = 0; round < 2; round++) await clearRanges(db, [rangeOf(bytes("a")), rangeOf(bytes("c"))]);
    expect([sizes, await level.keys().all()]).toEqual([[8500, 501], ["b"]]);
  });

  it("turns only corruption into an unreadable record or CORRUPT, also in a list that is read ahead", async () => {
    const { db, level } = await traced([]);
    for (const message of ["Corruption: bad block", "EIO"]) {
      const error = new Error(message);
      vi.spyOn(level, "getSync").mockImplementation(() => {
        throw error;
      });
      let reads = 0;
      const nextv = () => (reads++ === 0 ? Promise.resolve([["a", "1"]]) : Promise.reject(error));
      Object.assign(level, { iterator: () => ({ nextv, close: async () => undefined }) });
      const scan = async () => {
        for await (const entry of db.scan(rangeOf(bytes("a")))) expect(entry).toBeDefined();
      };
      await expect(scan()).rejects.toMatchObject(message === "EIO" ? { message } : { code: "CORRUPT" });
      if (message === "EIO") expect(() => db.get(bytes("a"))).toThrow("EIO");
      else expect(db.get(bytes("a"))).toHaveLength(0);
    }
  });

  it("compacts a range, spans it with two deletions, and compacts it again", async () => {
    const { db, trace, level } = await traced(["aa", "ac"], "there");
    const written: unknown[] = [];
    level.on("write", (operations: { key: Buffer }[]) => written.push(...operations.map(({ key }) => key)));
    expect(await trace.of(() => db.compact(rangeOf(bytes("ab"))))).toEqual([
      ...["compact ab ac", "syncdir there", "compact ab ac"],
    ]);
    expect([written, await keysIn(db, "a")]).toEqual([
      [bytes("ab"), Buffer.from("ab\xff", "latin1")],
      ["aa", "ac"],
    ]);
    await db.compact({ gte: Buffer.of(1, 0, 0), lt: Buffer.of(1, 2, 0) });
    expect(written.slice(2)).toEqual([Buffer.of(1, 0, 0), Buffer.of(1, 1, 255, 255)]);
  });

  it("compacts everything in slices, while that is wanted and the live data is small enough", async () => {
    const { db, trace } = await traced(times(5, (n) => `k${n}`));
    const run = async (maxLiveBytes: number, wantedSteps: number) => {
      let [isDone, asked] = [false, 0];
      const limits = { sliceBytes: 20, maxLiveBytes, isWanted: () => asked++ < wantedSteps };
      const steps = await trace.of(async () => (isDone = await db.compactAll(limits)));
      return [isDone, ...steps];
    };
    const slices = ["\0 k1", "k1 k3", "k3 ÿÿÿ"].flatMap((range) => ["end scan", `compact ${range}`]);
    expect(await run(Infinity, 3)).toEqual([true, ...slices]);
    expect(await run(Infinity, 1)).toEqual([false, ...slices.slice(0, 2)]);
    expect(await run(51, 3)).toEqual([true, "end scan", ...slices]);
    expect(await run(50, 3)).toEqual([false, "end scan"]);
    const limits = { sliceBytes: 1, maxLiveBytes: 0, isWanted: () => false };
    expect(await new LevelDatabase(new MemoryLevel()).compactAll(limits)).toBe(true);
  });
});

describe("a user's backend", () => {
  function declaring(supports: object, more: object = {}) {
    const level = new MemoryLevel();
    Object.defineProperty(level, "supports", { value: { ...level.supports, ...supports } });
    return Object.assign(level, more);
  }

  it.each<[string, object, object?]>([
    ["has no getSync", { getSync: false }],
    ["has no getSync", {}, { getSync: undefined }],
    ["does not iterate over a snapshot", { implicitSnapshots: false }],
    ["stores only text", { encodings: { utf8: true } }],
    ["cannot sync", { sync: false, permanence: true }],
  ])("is refused and closed if it %s", async (why, supports, more) => {
    const level = declaring(supports, more);
    const refused = openBackend(() => level, tempDir(), false);
    await expect(refused).rejects.toMatchObject({
      code: "CONFIG",
      message: expect.stringMatching(`^the backend ${why}`),
    });
    await expect(refused).rejects.not.toHaveProperty("cause");
    expect(level.status).toBe("closed");
  });

  it("is refused if it is no database, or does not open", async () => {
    for (const value of [undefined, Promise.resolve(new MemoryLevel()), { supports: {} }, { open: () => undefined }])
      await expect(openBackend(() => value as object, tempDir(), false)).rejects.toThrow(
        "must return an abstract-level",
      );
    const cause = new Error("not open", { cause: "the reason" });
    const level = declaring({}, { open: () => Promise.reject(cause) });
    await expect(openBackend(() => level, tempDir(), false)).rejects.toMatchObject({
      ...{ code: "CONFIG", cause, message: expect.stringMatching(/cannot be opened in .*: the reason$/) },
    });
  });

  it("is refused only if a known directory has files in which it finds no record", async () => {
    const dir = tempDir();
    const folderExists: boolean[] = [];
    await openBackend((at) => (folderExists.push(existsSync(at)), declaring({ sync: false })), dir, true);
    writeFileSync(`${dir}/backend/data`, "");
    await openBackend(() => declaring({ permanence: true }), dir, false);
    const [filled, empty] = [new MemoryLevel(), new MemoryLevel()];
    await filled.put("k", "checkpoint");
    await openBackend(() => filled, dir, true);
    await expect(openBackend(() => empty, dir, true)).rejects.toThrow(/finds no data.*remove that folder/);
    expect([folderExists, filled.status, empty.status]).toEqual([[true], "open", "closed"]);
  });

  it("holds no snapshot during a scan if it is a LevelDB", async () => {
    class Subclass extends Level {}
    let level!: Level;
    const db = await openBackend((location) => (level = new Subclass(location)), tempDir(), false);
    const snapshot = vi.spyOn(level, "snapshot");
    await keysIn(db, "a");
    await db.close();
    expect(snapshot).toHaveBeenCalledOnce();
  });

  it("is probed without a trace, and returned empty if it is not permanent", async () => {
    const root = tempDir();
    const [volatile, permanent] = [new MemoryLevel(), declaring({ permanence: true })];
    await Promise.all([volatile.put("a", "1"), permanent.put("a", "1")]);
    const db = await openIfVolatile(() => volatile, `${root}/x/y`);
    expect([await keysIn(db!, "a"), readdirSync(root)]).toEqual([[], []]);
    mkdirSync(`${root}/x`);
    const makeDirectory = vi.spyOn(nodeFiles, "makeDirectory");
    expect([await openIfVolatile(() => permanent, `${root}/x`), permanent.status]).toEqual([undefined, "closed"]);
    expect([readdirSync(root, { recursive: true }), makeDirectory.mock.calls]).toEqual([["x"], []]);
  });
});
