// @module-tag slow
/** `quorate kv import` and `kv export` (docs/guides/IMPORT.md). */
import { readFileSync } from "node:fs";
import { parse } from "csv-parse/sync";
import fc from "fast-check";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { jsonEntries } from "#services/transfer/json-source";
import type { EnsembleClient } from "#services/types/public-types";
import { patience, storeOf } from "#test/support/test-cluster";
import { savedForms, useCommandLine } from "./in-process.ts";

const { cluster, path, quorate, run, save } = useCommandLine("to", "from");
let to: EnsembleClient;
let from: EnsembleClient;

beforeAll(async () => {
  [to, from] = [await storeOf(cluster(), "to"), await storeOf(cluster(), "from")];
});
beforeEach(() => Promise.all([to.clear({ prefix: "" }), from.clear({ prefix: "" })]));

const contents = async (store = to) => new Map((await store.list({}).toArray()).map(({ key, value }) => [key, value]));
const load = (content: string | Buffer, ...flags: string[]) => quorate("kv import to", save("in", content), ...flags);
const base64 = (text: string) => Buffer.from(text).toString("base64");

it("--replace gives an equal value its new expiry", async () => {
  await load("key,value\ntoken,same\n", "--ttl", "1d");
  await load("key,value\ntoken,same\n", "--ttl", "1h", "--replace");
  expect((await to.get("token"))?.expiresInMs).toBeLessThan(2 * 3_600_000);
});

it("refuses to export into a file whose name promises another format", async () => {
  expect(await quorate("kv export from --out", path("x.XLSX"))).toMatchObject({ code: 2 });
});

describe("every format", () => {
  const expected = new Map([
    ["007", "12345678901234567890"],
    ["é", 'a, "b"\nc'],
  ]);
  const records = [...expected].map(([key, value]) => ({ key, value }));
  const kvs = records.map(({ key, value }) => ({ key: base64(key), create_revision: 2, value: base64(value) }));
  const csv = 'key,value\n007,12345678901234567890\né,"a, ""b""\nc"\n';

  it.each([
    ["JSON Lines", records.map((record) => `${JSON.stringify(record)}\n`).join("")],
    ["an array", `${JSON.stringify(records, null, 2)}\n`],
    ["an object", `${JSON.stringify(Object.fromEntries(expected), null, 2)}\n`],
    ["etcd", `{"header":{"cluster_id":14841639068965178418},"kvs":${JSON.stringify(kvs)},"count":2}\n`],
    ["CSV", csv],
  ])("%s gives the same entries however it is saved", async (_, text) => {
    expect((await load(text)).out).toBe("2 entries: 2 created, 0 replaced, 0 skipped, 0 unchanged\n");
    expect(await contents()).toEqual(expected);
    for (const [form, bytes] of savedForms(text))
      expect([form, await load(bytes)]).toEqual([form, { code: 0, out: expect.stringMatching(/ 2 unch/), err: "" }]);
  });

  it.each([
    ["semicolons", 'sep=;\nKey;VALUE\n007;12345678901234567890\né;"a, ""b""\nc"'],
    ["tabs, and swapped columns", 'value\tkey\n12345678901234567890\t007\n"a, ""b""\nc"\té'],
    ["spaces after commas", 'key, value\n007, 12345678901234567890\né, "a, ""b""\nc"'],
    ["a title and empty rows", `Our "keys" of 2026\n,\n${csv.replace("\n", ",\n\n,,\n")},\n`],
    ["a repeated header and row", csv + csv],
    ["comments between entries", `// ours\n[ # two\n${JSON.stringify(records).slice(1)} // end`],
    ["etcd's fields in another order", JSON.stringify({ count: 2, kvs, header: {} })],
    ["capitals in JSON", JSON.stringify(records).replaceAll('"key"', '"Key"').replace(/]$/, ",]")],
  ])("reads %s", async (_, text) => {
    expect((await load(text)).code).toBe(0);
    expect(await contents()).toEqual(expected);
  });

  it("reads JSON however it is cut into chunks", async () => {
    const text = `${JSON.stringify({ 'a"\\': [{ "}": "]\\" }], n: -1.5, t: true }, null, 1)}\n`;
    const entries = [];
    const characters = (async function* () {
      yield* text;
    })();
    for await (const entry of jsonEntries(characters, "object", {
      name: "f",
      warn: expect.unreachable,
    }))
      entries.push([entry.key, entry.value]);
    expect(Object.fromEntries(entries)).toEqual(JSON.parse(text));
  });
});

it("takes other columns and fields, types, a prefix and an expiry", async () => {
  await load("id,name,zip\n1,Ann,01234\n", "--key-field", "id", "--add-prefix", "p/");
  await load('[{"id":2,"n":12345678901234567890,"x":0}]', "--key-field", "id", "--value-field", "n");
  await load("key,value\nj,[1]\n", "--type", "JSON", "--ttl", "1h");
  await load('{"key":"k","value":"v"}', "--format", "object");
  expect(Object.fromEntries(await contents())).toEqual({
    ...{ "p/1": { name: "Ann", zip: "01234" }, 2: 12345678901234567890n, j: [1], key: "k", value: "v" },
  });
  expect((await to.get("j"))?.expiresInMs).toBeGreaterThan(3_000_000);
});

it("leaves out an unnamed index column, with a warning", async () => {
  const { code, err } = await load(",id,x\n0,1,a\n", "--key-field", "id", "--value-field", "x");
  expect([code, err]).toEqual([0, expect.stringContaining("a column without a name is not imported")]);
  expect(await contents()).toEqual(new Map([["1", "a"]]));
});

it("warns of what it leaves out", async () => {
  expect((await load('{"key":"a","value":1,"comment":5}')).err).toContain('"comment" is not imported');
  expect((await load('{"kvs":[{"key":"Yg==","value":"Yg=="}],"more":true}')).err).toContain("--limit");
});

it("imports etcd's keys with a lease only as --leased says", async () => {
  const text = '{"kvs":[{"key":"YQ==","value":"YQ=="},{"key":"Yg==","value":"Yg==","lease":7}]}';
  expect([(await load(text)).code, (await contents()).size]).toEqual([1, 0]);
  expect((await load(text, "--leased", "skip")).out).toMatch(/^1 entries/);
  expect((await load(text, "--leased", "keep")).out).toMatch(/^2 entries: 1 created/);
});

it.each([
  ["line 3: a cell has no column", "key,value\na,1\nb,1,5\n"],
  ['line 5: the row has no cell for the column "value"', 'key,value\na,"1\n2"\n\nb\n'],
  ["line 3: a double quote is not closed", 'key,value\na,1\nb,"2\nc,3\n'],
  ['line 3: the key "a" has another entry in line 2', "key,value\na,1\na,2\n"],
  ['line 3: the key "b " has white space', "key,value\na,1\nb ,2\n"],
  ["line 3: the key is empty", "key,value\na,1\n,2\n"],
  ["two columns have the name", "key,value,Value\na,1,2\n"],
  ["add the header key,value", "a,1\nb,2\n"],
  ["not valid UTF-8", Buffer.from("key,value\na,é\n", "latin1")],
  ["line 2: this is not JSON: a comma is expected", '{"key":"a","value":1}\n{"key":"b" "value":1}\n'],
  ["truncated", '[{"key":"a","value":1},\n'],
  ["truncated", '{"a":1,"b":{"c":'],
  ['line 2: there is no field "value"', '{"key":"a","value":1}\n{"key":"b","isDeleted":true}\n'],
  ["--key-field", '{"id":"a"}\n{"id":"b"}\n'],
  ["would be stored as Infinity", '{"a":1,"b":1e999}'],
  ["line 1: the expiry must be", '{"key":"a","value":1,"ttlMs":0}'],
  ["must be base64", '{"key":"a","value":"no!","type":"bytes"}'],
  ['the tag "$when"', '{"key":"a","value":{"$when":"1"},"type":"tagged"}'],
  ["is not UTF-8, which a key must be", '{"header":{"member_id":1},"kvs":[{"key":"YQ=="},{"key":"/w=="}]}'],
  ["JSON has no NaN", '{"key":"a","value":1}\n{"key":"b","value":NaN}\n'],
  ["Markdown fence", "```csv\nkey,value\na,1\n```\n"],
  ["a number has at most 2500 characters", `{"key":"a","type":"tagged","value":{"$bigint":"${"7".repeat(2501)}"}}`],
  ["use quorate restore", '{"quorate":"backup","format":1}\n'],
])("writes nothing, and names the cause: %s", async (cause, text) => {
  expect(await load(text)).toEqual({ code: 1, out: "", err: expect.stringContaining(cause) });
  expect((await contents()).size).toBe(0);
});

describe("existing keys", () => {
  const file = '{"new":1,"same":2,"other":3}';
  const before = new Map(Object.entries({ other: 0, same: 2 }));
  beforeEach(() => Promise.all([...before].map(([key, value]) => to.put(key, value))));

  it("stop an import that does not say what to do with them", async () => {
    expect(await load(file)).toMatchObject({ code: 1, err: expect.stringMatching(/"other".*--replace/) });
    expect(await contents()).toEqual(before);
  });

  it.each([
    ["--replace", { replaced: 1, skipped: 0 }, 3],
    ["--skip-existing", { replaced: 0, skipped: 1 }, 0],
  ])("with %s, the dry run counts what the import does", async (flag, counts, other) => {
    const report = { created: 1, unchanged: 1, ...counts };
    expect(JSON.parse((await load(file, flag, "--json", "--dry-run")).out)).toEqual({ ...report, dryRun: true });
    expect(await contents()).toEqual(before);
    expect(JSON.parse((await load(file, flag, "--json")).out)).toEqual({ ...report, dryRun: false });
    expect(Object.fromEntries(await contents())).toEqual({ new: 1, same: 2, other });
  });

  it("are replaced on a terminal only after a yes", async () => {
    const ended = await run(["kv", "import", "to", save("in", file), "--replace"], { ask: async () => "" });
    expect([ended.code, await contents()]).toEqual([1, before]);
  });
});

describe("a header with quoted names", () => {
  it.each([
    ["a separator and a space", 'id,"city, state",note', "city, state"],
    ["a space and a separator", 'id,"a ""b"" ,c",note', 'a "b" ,c'],
    ["a line break", 'id,"first\r\nname",note', "first\nname"],
    ["an empty line, below a title with a stray quote", '5" disks\nid,"a\n\nb, c",note', "a\n\nb, c"],
  ])("keeps the cells as they are: %s", async (_, header, name) => {
    expect((await load(`${header}\n1,"x\ny",  indented\n2,,\n`, "--key-field", "id")).code).toBe(0);
    expect(Object.fromEntries(await contents())).toEqual({
      1: { [name]: "x\ny", note: "  indented" },
      2: { [name]: "", note: "" },
    });
  });

  it("counts all its lines", async () => {
    expect((await load('"a\nb",key,value\n,k,1\n,,2\n')).err).toContain("line 4: the key is empty");
  });
});

describe("the output of etcdctl", () => {
  const kvs = [{ key: base64("a"), create_revision: 2 }];
  const response = JSON.stringify({ header: { member_id: 1 }, kvs, count: 1 });

  it.each([response, JSON.stringify(kvs)])("with --keys-only is refused: %s", async (text) => {
    expect(await load(text)).toMatchObject({ code: 1, err: expect.stringContaining("--keys-only") });
    await to.put("a", "stored");
    expect(await load(text, "--replace")).toMatchObject({ code: 1, err: expect.stringContaining("--keys-only") });
    expect((await to.get("a"))?.value).toBe("stored");
  });

  it("may have some empty values", async () => {
    const both = [...kvs, { key: base64("b"), value: base64("v") }];
    expect(await load(JSON.stringify({ kvs: both, count: 2 }))).toMatchObject({ code: 0, err: "" });
  });

  it("with --count-only is refused", async () => {
    const ended = await load('{"header":{"member_id":1},"count":5}');
    expect(ended).toMatchObject({ code: 1, err: expect.stringContaining("--count-only") });
  });
});

describe("what the nodes would refuse", () => {
  /** Sets the rights, and waits until the leader applies them. */
  async function allow(write: string[], forbidden: string): Promise<void> {
    const { admin } = await cluster().connect();
    const probe = () => to.safeDelete(forbidden, "0.0");
    await admin.setAccess("any", { read: ["*"], write });
    onTestFinished(async () => {
      await admin.openAccess();
      await vi.waitFor(() => expect(probe()).rejects.toMatchObject({ code: "PRECONDITION_FAILED" }), patience);
      await vi.waitFor(() => from.clear({ prefix: "" }), patience);
    });
    await vi.waitFor(() => expect(probe()).rejects.toMatchObject({ code: "FORBIDDEN" }), patience);
  }

  it("fails a dry run, and an import before its first write: a key without the right", async () => {
    const { version } = await to.put("a", "a prefix of a key");
    await allow(["to/a", "to/b/"], "c");
    for (const flags of [["--dry-run"], []])
      expect(await load('{"a1":1,"b/1":1,"b2":1}', ...flags)).toMatchObject({
        code: 1,
        err: expect.stringMatching(/may not write "to\/b2".*Nothing was written/),
      });
    expect((await load('{"a1":1,"b/1":1,"b/2":1}', "--dry-run")).code).toBe(0);
    expect(await to.list({}).toArray()).toMatchObject([{ key: "a", version }]);
  });

  it.each([["--dry-run"], ["--replace"]])("fails with %s before the first write: a large value", async (flag) => {
    const ended = await load(JSON.stringify({ a: 1, big: "x".repeat(600_000) }), flag);
    expect(ended).toMatchObject({ code: 1, err: expect.stringMatching(/"big" cannot be imported.*Nothing was/) });
    expect((await contents()).size).toBe(0);
  });

  it("does not stop the export of a user who may read only its prefix", async () => {
    await from.put("a1", 1);
    const { admin } = await cluster().connect();
    await admin.setAccess("any", { read: ["from/a"], write: [] });
    onTestFinished(async () => {
      await admin.openAccess();
      await vi.waitFor(() => Promise.all([to, from].map((store) => store.clear({ prefix: "" }))), patience);
    });
    await vi.waitFor(() => expect(from.get("b")).rejects.toMatchObject({ code: "FORBIDDEN" }), patience);
    const args = ["kv export from a --out", path("a.jsonl")] as const;
    expect(await quorate(...args)).toMatchObject({ code: 0, err: expect.stringMatching(/counters.*quorate backup/) });
    expect(readFileSync(path("a.jsonl"), "utf8")).toBe('{"key":"a1","value":1}\n');
    expect(await quorate(...args, "--no-counters")).toMatchObject({ code: 0, err: "" });
  });

  it("says how far it has come if a right is revoked after the check", async () => {
    await to.put("a", 0);
    const ask = () => allow(["to/a"], "b").then(() => "y");
    const ended = await run(["kv", "import", "to", save("in", '{"a":1,"b":1}'), "--replace"], { ask });
    expect(ended).toMatchObject({ code: 1, err: expect.stringMatching(/stopped at the key "b".*written 1 entries/) });
  });
});

const formulas = ["=1+1", "+1", "-1+1", "@a", " =1", "\t=1", "\r=1", "＝1"];
const texts = [
  ...formulas,
  "",
  " ",
  "007",
  "1e5",
  "-5",
  "true",
  "TRUE",
  "'",
  "'=1",
  '\'"a"',
  '"',
  "a\r\nb",
  "\ufeff",
  "::error::x",
  "a ##[error]x",
  "a\u202eb",
  "key",
];
const values = [
  ...[...texts, null, true, 0, -0, -1.5, 1e21, 2 ** 60, Number.NaN, -Infinity, 5n, -(2n ** 80n), [undefined], {}, []],
  ...[
    new Date(1),
    new Date(Number.NaN),
    new Map([[{ a: 1n }, new Set([Buffer.of(1)])]]),
    Buffer.of(),
    Buffer.of(251, 0),
  ],
  ...[
    Uint8Array.of(1),
    Float64Array.of(0.1),
    BigInt64Array.of(1n),
    new DataView(new ArrayBuffer(3)),
    new ArrayBuffer(2),
  ],
  ...[{ base64: "AA==" }, { $date: "x" }, [{ $bigint: "1" }, 1n], { a: undefined }],
  ...fc.sample(
    fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withTypedArray: true,
      key: fc.constantFrom("a", "$a", ""),
    }),
    { seed: 1, numRuns: 40 },
  ),
].filter((value) => value !== undefined);

it.each(["jsonl", "json", "csv"])("export and import give back every type of value: %s", async (format) => {
  await Promise.all(values.map((value, index) => from.put(`v${index}`, value)));
  await Promise.all(texts.filter(Boolean).map((key) => from.put(key, "value")));
  await from.put("expires", 1, { ttlMs: 3_600_000 });
  const file = path(`out.${format}`);
  expect((await quorate("kv export from --out", file)).out).toContain(`exported ${values.length + texts.length} `);
  expect(await quorate("kv import to", file)).toMatchObject({ code: 0, err: "" });
  expect(await contents()).toStrictEqual(await contents(from));
  expect((await to.get("expires"))?.expiresInMs).toBeGreaterThan(3_000_000);
});

it("exports no cell that a spreadsheet would run", async () => {
  await Promise.all(formulas.map((text) => from.put(text, text)));
  await quorate("kv export from --out", path("out.csv"));
  const [, ...rows] = parse(readFileSync(path("out.csv")), { bom: true });
  expect(rows.map(([key, value]) => `${key?.[0]}${value?.[0]}`)).toEqual(formulas.map(() => "''"));
});

it("reads the output of kv list --json", async () => {
  await from
    .atomic()
    .put("a", { b: Buffer.of(1) })
    .put("t", "007", { ttlMs: 3_600_000 })
    .commit();
  expect(await load((await quorate("kv list from --json")).out)).toMatchObject({ code: 0, err: "" });
  expect(await contents()).toEqual(await contents(from));
  expect((await to.get("t"))?.expiresInMs).toBeGreaterThan(3_000_000);
});
