/** The reader of LevelDB's tables checks the bounds of each field. */
import { describe, expect, it } from "vitest";
import { readTable } from "#services/storage/leveldb/table-file";
import { block, dataBlock, entry, internalKey, join, shownEntries, table } from "./made-files.ts";
import { flip } from "../trace.ts";

const highSequence = 2 ** 48 + 5;

describe("a table", () => {
  const blocks = [dataBlock(1, ["a", "1"]), dataBlock(highSequence, ["", null])];
  const read = (bytes: Buffer) => {
    const { damages, isReadable, entries } = readTable(bytes);
    return { damages, isReadable, entries: shownEntries(entries()) };
  };
  const all = ["a=1@1", `=null@${highSequence}`];

  it("gives puts and deletions, expands shared prefixes, and skips a key that is too short", () => {
    expect(read(table(blocks))).toEqual({ damages: [], isReadable: true, entries: all });
    const first = internalKey("ab", 1);
    const shared = block(entry(first, "1"), entry(internalKey("c", 2), "2", 1), entry("", "3", 10), entry("", "4", 7));
    expect(read(table([shared])).entries).toEqual(["ab=1@1", "ac=2@2", "ac=3@2"]);
  });

  it.each<[string, number, string[]]>([
    ["the filter fails its checksum", 0, all],
    ["a data block fails its checksum", 11 + 12, ["a=0@1?", all[1]!]],
    ["the block of names fails its checksum", table(blocks).lastIndexOf("filter"), all],
    ["the index fails its checksum", -49, []],
    ["its footer is damaged", -1, []],
    ["its footer is damaged", -8, []],
  ])("reports that %s", (damage, at, entries) => {
    expect(read(flip(table(blocks), at))).toEqual({ damages: [damage], isReadable: entries.length > 0, entries });
  });

  it("reports a footer that is too short, or has no places", () => {
    const bytes = table(blocks);
    const filled = (from: number) => Buffer.from(bytes).fill(255, bytes.length - 48 + from, bytes.length - 8);
    for (const damaged of [bytes.subarray(-47), filled(0), filled(1), filled(2)])
      expect(read(damaged)).toEqual({ damages: ["its footer is damaged"], isReadable: false, entries: [] });
    expect(read(bytes.subarray(-48)).damages).toEqual([
      ...["the block of names lies outside of the file", "the index lies outside of the file"],
    ]);
  });

  it("reports blocks that are compressed, or whose places are wrong", () => {
    expect(read(table([blocks[0]!], { type: 1 })).damages).toEqual(["a data block is compressed"]);
    const withPlace = (...place: number[]) => table(blocks, { index: block(entry("k", place)) });
    const { length } = withPlace(100, 1);
    const outside = ["a data block lies outside of the file"];
    expect(read(withPlace(100, length - 100))).toMatchObject({ damages: outside, isReadable: true });
    expect(read(withPlace(100, length - 99))).toMatchObject({ damages: outside, isReadable: false });
    expect(read(withPlace(10, length - 10 - 52)).damages).toEqual(outside);
    expect(read(withPlace(...Buffer.alloc(9, 255))).damages).toEqual(["a data block has no place in the file"]);
  });

  it.each<[string, Buffer]>([
    ["no count of restarts", join([0, 0, 0])],
    ["more restarts than bytes", join([0, 0, 0, 2, 0, 0, 0])],
    ["a cut first length", block(entry("k", [11, 1]), [128])],
    ["a cut second length", block(entry("k", [11, 1]), [0])],
    ["a cut third length", block(entry("k", [11, 1]), [0, 0])],
    ["a cut value", block(entry("k", [11, 1]).subarray(0, -1))],
    ["a prefix that the previous key lacks", block(entry(internalKey("k", 1), [11, 1]), entry("", [11, 1], 10))],
  ])("takes nothing of a block with %s", (_, malformed) => {
    expect(read(table(blocks, { index: malformed }))).toMatchObject({
      damages: ["the index is malformed"],
      entries: [],
    });
    expect(read(table([malformed, blocks[0]!])).entries).toEqual(["a=1@1"]);
  });

  it("takes an index without entries for well formed", () => {
    for (const index of [block(), join([0, 0, 0, 0])])
      expect(read(table([], { index }))).toEqual({ damages: [], isReadable: false, entries: [] });
  });
});
