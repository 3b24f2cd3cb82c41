/** The CSV input of `kv import` (docs/reference/FORMATS.md): no cell is changed or left out without a word. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { csvEntries } from "#services/transfer/csv-source";
import type { SourceOptions } from "#services/transfer/source";
import { collect, listening, streamOf } from "./sources.ts";

async function read(text: string, flags: Partial<SourceOptions> = {}) {
  const { options, said } = listening(flags);
  const entries = await collect(csvEntries(streamOf(text.split("\n")), options));
  return { entries, said: [...new Set(said)] };
}

it.each<[string, number, unknown, string[]?, Partial<SourceOptions>?]>([
  ["key,value\nk,v", 2, "v"],
  ["value|KEY\nv,w|k", 2, "v,w"],
  ["key\tvalue\nk\t", 2, ""],
  ["\n ;\nkey;value\n\n ; \nk;v", 6, "v"],
  ["sep=;\nkey;value\nk;v", 3, "v"],
  ['"sep=,"\nkey,value\nk,v', 3, "v"],
  ["key,value,,\nk,v, ,", 2, "v", ["white space at an end"]],
  ["key,value,\nk,v", 2, "v"],
  ["key,value,type,ttlMs\nk,v", 2, "v"],
  ["key, value\n k , v ", 2, "v"],
  ["key ,value\n k , v ", 2, "v"],
  ['key,value\nk," ""v"" "', 2, ' "v" '],
  ["key,value\nk, v", 2, " v", ["white space at an end, which is kept"]],
  ["key,value\nk,value", 2, "value"],
  ["key,value\n key , value\nk,v", 3, "v", ["line 2 repeats the header"]],
  ["Title\n\nkey,value\nk,v", 4, "v", ["the header is in line 3"]],
  ['5" disks\nkey,value\nk,v', 3, "v", ["the header is in line 2"]],
  ['5" disks\nkey,value\nk,"v\nw"', 3, "v\nw", ["the header is in line 2"]],
  ['"Users, by name"\nkey,value\nk,v', 3, "v", ["the header is in line 2"]],
  ["Exported on Jan 5, 2027\nkey;value\nk;v", 3, "v", ["the header is in line 2"]],
  ["Exported on Jan 5, 2027\nid,a,b\nk,1,2", 3, { a: "1", b: "2" }, ["the header is in line 2"], { keyField: "id" }],
  [",key,value\n0,k,v", 2, "v", ["a column without a name"]],
  ["key,,value\nk,0,v", 2, "v", ["a column without a name"]],
  ["key,value,type,ttlMs\nk,'=1,,", 2, "=1"],
  ["key,value,type\nk,'=1,", 2, "'=1"],
  ["key,value,ttlMs\nk,'=1,", 2, "'=1"],
  ["key,v\nk,1", 2, "1", [], { valueField: "v" }],
  ["id\nk", 2, {}, [], { keyField: "id" }],
  ["id\nid,v\nk,1", 3, "1", ["the header is in line 2"], { keyField: "id", valueField: "v" }],
  ["id,a,\nk,1,", 2, { a: "1" }, [], { keyField: "id" }],
  ["x,id,y;id;z;w\n1;k;2;3", 2, { "x,id,y": "1", z: "2", w: "3" }, [], { keyField: "id" }],
  ['id,"a\n, b",c\nk,1," 2"', 3, { "a\n, b": "1", c: " 2" }, [], { keyField: "id" }],
  ['id,"","a\nb"\nk,,1', 3, { "a\nb": "1" }, [], { keyField: "id" }],
])("%j has in line %d the value %j", async (text, line, value, warnings = [], flags = {}) => {
  expect(await read(text, flags)).toEqual({
    entries: [{ place: `line ${line}`, key: "k", value }],
    said: warnings.map((warning) => expect.stringContaining(warning)),
  });
});

it.each([
  ["\nkey,value,Key\nk,v,w", 'f, line 2: two columns have the name "Key"'],
  ["key,value\nk,v,w", "f, line 2: a cell has no column in the header"],
  ["key,value,\nk,v,w", "f, line 2: a cell has no column in the header"],
  ['key,value\na,"1\n2"\nk', 'f, line 4: the row has no cell for the column "value"'],
  ["key,value\n k,v", 'f, line 2: the key " k" has white space at an end'],
  ['key,value\na,"1\n2"\nb,2\nk,"v', "f, line 5: a double quote is not closed"],
  ['key,value\nk,5" disk', "f, line 2: a cell that contains a double quote must be in double quotes"],
  ["a,b\n1,2", /CSV with "key" and "value" in a header among its first 50 lines: add the header key,value/],
])("%j is refused: %s", async (text, message) => {
  await expect(read(text)).rejects.toThrow(message);
});

it("a line above the header that has the cells of a row is refused, whatever they hold", async () => {
  const plain = fc.constantFrom("", "1", "Ada Lovelace", "# a", "sep=x", " padded", '5" disk', '"a, b"', '"a\nb"');
  const headers = fc.constantFrom(["key", "value"], ["value", "key"], ["key", "value", "type", "TTL_MS"]);
  const gaps = fc.constantFrom([], [""], ["", "Title", ""]);
  const tables = fc.constantFrom(",", ";", "\t", "|").chain((separator) => {
    const cells = fc.oneof(plain, fc.constantFrom("London, UK", ";", "|")).filter((cell) => !cell.includes(separator));
    return fc.tuple(
      fc.constant(separator),
      fc.tuple(cells, cells).filter((row) => row.join("") !== ""),
    );
  });
  await fc.assert(
    fc.asyncProperty(tables, headers, gaps, async ([separator, row], header, gap) => {
      const lines = [row.join(separator), ...gap, header.join(separator), `k${separator}v`];
      await expect(read(lines.join("\n"))).rejects.toThrow(/line [12]: .*move the header to the top/);
    }),
    { numRuns: 500, examples: [[[",", ['"open', "1"]], ["key", "value"], []]] },
  );
});

it("a key in quotes keeps its white space", async () => {
  expect(await read('key,value\n" k",v')).toMatchObject({ entries: [{ key: " k" }], said: [] });
});

it("the header may begin in line 50, and have 1,000 lines", async () => {
  const text = (above: number, lines: number) => `${"\n".repeat(above)}key,value,"a${"\n".repeat(lines - 1)}"\nk,v,`;
  expect((await read(text(49, 1))).entries).toMatchObject([{ place: "line 51" }]);
  expect((await read(text(0, 1000))).entries).toMatchObject([{ place: "line 1001" }]);
  for (const past of [text(50, 1), text(0, 1001)]) await expect(read(past)).rejects.toThrow("is neither JSON, nor CSV");
});

it("yields rows before the end of a long input, and each row once", async () => {
  const keys = Array.from({ length: 200 }, (_, index) => `k${index}`);
  let linesRead = 0;
  function* lines(): Generator<string> {
    yield "key,value";
    for (const key of keys) yield ((linesRead += 1), `${key},${"v".repeat(4000)}`);
  }
  const entries = csvEntries(streamOf(lines()), listening().options);
  const first = await entries.next();
  expect(linesRead).toBeLessThan(keys.length);
  expect([first.value, ...(await collect(entries))].map(({ key }) => key)).toEqual(keys);
});
