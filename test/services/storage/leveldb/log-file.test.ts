/** The reader of LevelDB's logs checks the bounds of each field. ../leveldb.test.ts reads files that LevelDB wrote. */
import { describe, expect, it } from "vitest";
import { checkLog, hasDamagedBatch, readLog, readRecords, unreachableWrites } from "#services/storage/leveldb/log-file";
import { batch, join, record, shownEntries } from "./made-files.ts";
import { flip } from "../trace.ts";

const highSequence = 2 ** 48 + 5;

describe("a log", () => {
  const put = (n: number) => record(batch(n, [`k${n}`, "v"]));
  const read = (...parts: Buffer[]) => shownEntries(readLog(join(...parts)));
  const inBlock = (...parts: Buffer[]) => Buffer.concat(parts, 32_768);
  const badHeader = (bytes: Buffer) => bytes.fill(9, 6, 7);

  it("numbers the puts and deletions of a batch", () => {
    expect(read(record(batch(highSequence, ["a", ""], ["b", null], ["c", "3"])), record(batch(1)))).toEqual([
      ...[`a=@${highSequence}`, `b=null@${highSequence + 1}`, `c=3@${highSequence + 2}`],
    ]);
  });

  it("takes nothing of a malformed batch", () => {
    const whole = batch(1, ["a", "1"], ["b", "2"]);
    for (const cut of [1, 2, 3, 4, 11, 20]) expect(read(record(whole.subarray(0, -cut))), `cut ${cut}`).toEqual([]);
    expect([read(record(join(whole, [2, 1], "c"))), read(record(join(whole, [0, 2], "c")))]).toEqual([[], []]);
  });

  it("joins fragments, and takes none whose first or middle part is lost", () => {
    const [first, middle, last] = [record("a", 2), record("b", 3), record("c", 4)];
    const contents = (...parts: Buffer[]) =>
      [...readRecords(join(...parts))].map((one) => one && `${String(one.content)}${one.isUnverified ? "?" : ""}`);
    expect(contents(first, middle, last, last, first, record("d"))).toEqual(["abc", null, "d"]);
    expect(contents(first, flip(record("b", 3), 0), last)).toEqual(["abc?"]);
    expect(contents(inBlock(first, badHeader(record("b", 3))), last)).toEqual([null, null]);
    expect([[first], [first, middle], [first, last]].map((parts) => checkLog(join(...parts)).isCut)).toEqual([
      ...[true, true, false],
    ]);
  });

  it("skips padding, and reads an empty fragment at the very end of a block", () => {
    expect([read(inBlock(put(1)), put(2)), checkLog(inBlock(put(1)))]).toEqual([
      ["k1=v@1", "k2=v@2"],
      { damagedAt: [], isCut: false },
    ]);
    // The first record is no batch, and leaves exactly one header's room in the block.
    const filler = record(Buffer.alloc(32_768 - 14, 9));
    expect(read(filler, record("", 2), record(batch(1, ["k", "v"]), 4))).toEqual(["k=v@1"]);
    expect(checkLog(join(put(1).fill(0, 6, 7))).damagedAt).toEqual([0]);
  });

  it("takes a bad batch for torn at its end, and for damage before a good one", () => {
    const [torn, damaged] = [join(put(1), flip(put(2), 0)), join(put(1), flip(put(2), 0), put(3))];
    expect([read(torn), hasDamagedBatch(torn)]).toEqual([["k1=v@1"], false]);
    expect([read(damaged), hasDamagedBatch(damaged)]).toEqual([["k1=v@1", "k2=v@2?", "k3=v@3"], true]);
    expect(checkLog(damaged)).toEqual({ damagedAt: [put(1).length], isCut: false });
    expect(read(inBlock(badHeader(put(1)), put(2)), put(3))).toEqual(["k3=v@3"]);
  });

  it("tells a cut from a damaged header", () => {
    expect(checkLog(join(put(1), put(2)).subarray(0, -1))).toEqual({ damagedAt: [], isCut: true });
    for (const bytes of [badHeader(put(1)), join(inBlock(put(1).fill(255, 4, 6)), put(2))])
      expect(checkLog(bytes)).toEqual({ damagedAt: [0], isCut: false });
  });

  it("finds the whole and valid batches behind a damaged header, and no others", () => {
    const unreachable = (...parts: Buffer[]) => shownEntries(unreachableWrites(join("pad", ...parts).subarray(3)));
    const [fragment, cut] = [record(batch(5, ["k", "v"]), 2), put(6).subarray(0, -1)];
    expect(unreachable(put(1), put(2))).toEqual([]);
    expect(unreachable(put(1), badHeader(put(2)), put(3))).toEqual(["k3=v@3?"]);
    expect(unreachable(badHeader(put(1)), put(2), flip(put(3), 0), fragment, cut)).toEqual(["k2=v@2?"]);
  });
});
