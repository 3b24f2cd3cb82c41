/** The reader of LevelDB's manifest finds the live tables. */
import { describe, expect, it } from "vitest";
import { liveTables } from "#services/storage/leveldb/manifest-file";
import { addedTable, join, record } from "./made-files.ts";
import { flip } from "../trace.ts";

describe("a manifest", () => {
  const others = join([1, 2], "ab", [2, 1, 3, 1, 4, 1, 5, 0, 1], "k", [9, 0]);

  it("lists the tables that were added and not deleted", () => {
    const edits = [join(others, addedTable(5), addedTable(300)), join([6, 0, 5]), addedTable(7), join([2, 7, 5, 7, 0])];
    expect(liveTables(join(...edits.map((edit) => record(edit))))).toEqual(new Set([300, 7]));
  });

  it.each<[string, Buffer]>([
    ["a bad checksum", flip(record(addedTable(5)), 0)],
    ["a fragment without its start", record(addedTable(5), 4)],
    ["an unknown tag", record([8, 0])],
    ["a cut tag", record([128])],
    ["a missing number", record([6, 0])],
    ["a cut string", record(addedTable(5).subarray(0, -1))],
  ])("is unreadable with %s", (_, bytes) => {
    expect(liveTables(join(record(others), bytes))).toBeUndefined();
  });
});
