/** The frames, the files of the log and the high-water mark. */
import { describe, expect, it, vi } from "vitest";
import { encodeStartFrame, headerBytes, type LogPlace, NewFrame, readFrames } from "#services/storage/log/frame";
import { checkGeneration, HighWater, higherOf, readMark, readMarks } from "#services/storage/log/high-water";
import { Log, maxOpenFiles } from "#services/storage/log/log";
import { decodeVerified, uncheckedPlaceIn } from "#services/storage/objects/object-codec";
import { makeObject } from "#test/support/suites/storage-parts";
import { flip, times, tracedMemory } from "../trace.ts";

const first = { turn: 0, chain: 0 };
const sumOf = (ensemble: string) => Buffer.alloc(16, ensemble);

function frameOf(place: LogPlace, ...values: (string | null)[]): NewFrame {
  const objects = values.map((value, n) => ({ ensemble: "a", object: makeObject(`é${n}`, value, 2, n) }));
  const removed = [{ ensemble: "ccc", key: "gone" }];
  const frame = new NewFrame({ removed, objects }, place, 20);
  frame.seal(first, sumOf);
  return frame;
}

describe("a frame", () => {
  const values = ["x".repeat(19), "y".repeat(20), null, "", "z".repeat(21)];
  const frame = frameOf({ file: 3, offset: 2 }, ...values);
  const content = Buffer.concat([Buffer.alloc(2), frame.head, ...frame.values]);

  it("comes back with its changes, its sums and its values, of which the large ones follow the records", () => {
    const [read, ...others] = readFrames(3, content);
    expect([read, others]).toMatchObject([{ turn: 1, offset: 2, isStart: false, isBodyIntact: true }, []]);
    expect([read!.dropped, read!.removed]).toEqual([[], frame.removed]);
    expect(read!.sums).toEqual(new Map(["ccc", "a"].map((name) => [name, sumOf(name)])));
    expect(read!.records.map((record) => uncheckedPlaceIn(record)?.length ?? 0)).toEqual([0, 20, 0, 0, 21]);
    for (const [n, { object }] of read!.objects.entries()) {
      const { key, ballot, hash } = frame.objects[n]!.object;
      expect(object).toEqual({ key, ballot, hash: Buffer.from(hash) });
      const stored = decodeVerified("a", key, read!.records[n]!, ({ offset, length }) =>
        content.subarray(offset, offset + length),
      );
      expect(stored.ok && (stored.value.value?.toString() ?? null)).toBe(values[n]);
    }
  });

  it("verifies only in its own place", () => {
    expect([...readFrames(4, content), ...readFrames(3, content.subarray(1))]).toEqual([]);
  });

  it("keeps its index if only its body is cut or flipped, and is never intact then", () => {
    const bodyAt = 2 + headerBytes + frame.head.readUInt32BE(20);
    for (let at = 2; at < content.length; at += 1)
      for (const damaged of [content.subarray(0, at), flip(Buffer.from(content), at)])
        expect([...readFrames(3, damaged)].map((one) => one.isBodyIntact).join(), `byte ${at}`).toBe(
          at < bodyAt ? "" : "false",
        );
  });

  it("begins a file with the position of the frame before it", () => {
    const position = { turn: 9, chain: 4 };
    expect([...readFrames(2, encodeStartFrame(position, 2))]).toMatchObject([{ ...position, isStart: true }]);
  });
});

describe("the log", () => {
  it("syncs each new file with its folder, and each frame, and closes the file that it leaves", async () => {
    const { files, trace } = await tracedMemory();
    const log = new Log(files, "memory/log");
    const begun = (name: string) => [`open ${name}`, `write ${name}`, `sync ${name}`, "& syncdir log"];
    const [one, two] = ["log/000001.wal", "log/000002.wal"];
    expect(await trace.of(log.roll(first))).toEqual(begun(one));
    expect(await trace.of(log.append(frameOf(log.end, "v")))).toEqual([`write ${one}`, `sync ${one}`]);
    expect(await trace.of(log.roll(first))).toEqual([`close ${one}`, ...begun(two)]);
    expect(await trace.of(() => log.close().then(() => log.close()))).toEqual([`close ${two}`]);
    const rewritten = await trace.of(() => log.rewrite({ file: 1, offset: 0 }, encodeStartFrame(first, 1)));
    expect(rewritten).toEqual(["open", "write", "sync", "close"].map((step) => `${step} ${one}`));
    trace.failAt(/^sync/);
    await expect(log.rewrite({ file: 1, offset: 0 }, Buffer.alloc(1))).rejects.toThrow("has failed");
    expect(trace.handles).toBe(0);
  });

  it("fills the file with zeros ahead of small frames, when they have used up the earlier zeros", async () => {
    const { length } = frameOf({ file: 1, offset: 0 }, "v");
    const lengthsAfter = async (aheadBytes: number, count: number) => {
      const { files, bytesOf } = await tracedMemory();
      const log = new Log(files, "memory/log", aheadBytes);
      await log.roll(first)();
      const lengths: number[] = [];
      for (let n = 0; n < count; n += 1) {
        await log.append(frameOf(log.end, "v"))();
        lengths.push((bytesOf("log/000001.wal").length - headerBytes) / length);
      }
      return lengths;
    };
    expect(await lengthsAfter(9 * length, 11)).toEqual([...Array<number>(10).fill(10), 20]);
    expect(await lengthsAfter(8 * length, 2)).toEqual([1, 2]);
  });

  it("finds its files and the value files of format 3, and removes any but the newest", async () => {
    const { files, put, trace } = await tracedMemory();
    for (const name of ["log/1000000.wal", "log/000003.wal", "log/000002.wal", "values/000001.vlog", "log/notes"])
      await put(name, "abc");
    const log = await new Log(files, "memory/log").list("memory/values");
    expect([log.numbers, log.end.file]).toEqual([[1, 2, 3, 1_000_000], 1_000_000]);
    expect(String(log.read({ file: 1, offset: 1, length: 2 }))).toBe("bc");
    expect(await trace.of(() => log.remove(1))).toEqual(["remove values/000001.vlog"]);
    expect([log.numbers, [...log.sizes].join(" ")]).toEqual([[2, 3, 1_000_000], "2,3 3,3"]);
    await expect(log.remove(1_000_000)).rejects.toThrow("broken invariant");
  });

  it("counts the zeros of a file that it leaves, as the next start does", async () => {
    const { files } = await tracedMemory();
    const log = new Log(files, "memory/log", 10_000);
    await log.roll(first)();
    await log.append(frameOf(log.end, "v"))();
    await log.roll(first, 7)();
    expect([log.numbers, log.sizes]).toEqual([[1, 8], (await new Log(files, "memory/log").list()).sizes]);
  });

  it("keeps a bounded number of files open for reads, and none that is removed or closed", async () => {
    const { files, put } = await tracedMemory();
    const numbers = times(maxOpenFiles + 9, (n) => n + 1);
    for (const file of numbers) await put(`log/${String(file).padStart(6, "0")}.wal`, Uint8Array.of(file));
    let [open, opened] = [0, 0];
    const openReadable = (path: string) => {
      [open, opened] = [open + 1, opened + 1];
      return { ...files.openReadable(path)!, close: () => void (open -= 1) };
    };
    const log = await new Log({ ...files, openReadable }, "memory/log").list();
    const read = (file: number) => log.read({ file, offset: 0, length: 1 })?.[0];
    expect([numbers.map(read), open]).toEqual([numbers, maxOpenFiles]);
    expect([read(10), opened, read(1), open]).toEqual([10, numbers.length, 1, maxOpenFiles]);
    await log.remove(1);
    expect([read(1), open]).toEqual([undefined, maxOpenFiles - 1]);
    await log.close();
    expect([read(20), open]).toEqual([undefined, 0]);
  });

  it("refuses a frame that was encoded for another place", async () => {
    const log = new Log((await tracedMemory()).files, "memory");
    expect(() => log.append(frameOf({ file: 0, offset: 1 }))).toThrow("broken invariant");
  });

  it.each(["frame", "file"])("refuses a new %s while an earlier frame is not written", async (what) => {
    const log = new Log((await tracedMemory()).files, "memory/log");
    await log.roll(first)();
    log.append(frameOf(log.end, "skipped"));
    const step = what === "frame" ? log.append(frameOf(log.end, "v")) : log.roll(first);
    await expect(async () => step()).rejects.toThrow("broken invariant");
  });
});

describe("the high-water mark", () => {
  const mark = (turn: number, generation = 2) => ({ turn, chain: 100 + turn, generation });
  const path = "memory/mark";

  it("syncs one slot at a time when it opens, then writes the slots in turn, and syncs when it closes", async () => {
    const { files, trace } = await tracedMemory();
    expect([await readMarks(files, path), await readMark(files, path)]).toEqual([undefined, undefined]);
    const opening = HighWater.open(files, path, mark(1), () => expect.unreachable());
    const highWater = await opening;
    expect(trace.steps).toEqual(["open mark", "write mark", "sync mark", "write mark", "sync mark"]);
    expect(await readMarks(files, path)).toEqual([mark(1), mark(1)]);
    for (const turn of [2, 3, 4]) highWater.write(mark(turn));
    expect(await readMarks(files, path)).toEqual([mark(4), mark(3)]);
    expect(() => highWater.write(mark(3))).toThrow("broken invariant");
    expect(await trace.of(() => highWater.close())).toEqual(["sync mark", "close mark"]);
  });

  it("falls back to the other slot if any byte of one is flipped or cut off", async () => {
    const { files, bytesOf, put } = await tracedMemory();
    (await HighWater.open(files, path, mark(1), () => undefined)).write(mark(2));
    const whole = Buffer.from(bytesOf("mark"));
    for (let at = 0; at < 28; at += 1) {
      await put("mark", flip(Buffer.from(whole), at));
      expect(await readMark(files, path)).toEqual(mark(1));
      await put("mark", whole.subarray(0, 512 + at));
      expect([await readMarks(files, path), await readMark(files, path)]).toEqual([[mark(2), undefined], mark(2)]);
    }
  });

  it("orders marks by turn, then by generation", () => {
    for (const lower of [mark(1, 9), mark(2, 2)]) {
      expect(higherOf([lower, mark(2, 3)])).toEqual(mark(2, 3));
      expect(higherOf([mark(2, 3), lower])).toEqual(mark(2, 3));
    }
  });

  it("reports a write that fails, and closes its file if it cannot begin", async () => {
    const { files, trace, memory } = await tracedMemory();
    const onFailure = vi.fn();
    const highWater = await HighWater.open(files, path, mark(1), onFailure);
    trace.failAt(/^sync/);
    await expect(HighWater.open(files, path, mark(1), onFailure)).rejects.toThrow("has failed");
    expect(trace.handles).toBe(1);
    memory.cutOff();
    highWater.write(mark(2));
    expect(onFailure.mock.calls).toMatchObject([[{ code: "CLOSED" }]]);
  });

  it("refuses only promises that are older than itself", () => {
    for (const known of [undefined, mark(1, 2), mark(1, 3)]) checkGeneration("dir", 3, known);
    expect(() => checkGeneration("dir", 3, mark(1, 4))).toThrow(/save 3, but save 4 was made.*empty directory/);
  });
});
