/** `quorate kv import` and `kv export` (docs/CLI.md). */
import { readFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { jetstream } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { connect as connectNats } from "@nats-io/transport-node";
import { parse } from "csv-parse/sync";
import fc from "fast-check";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { jsonEntries } from "#cli/transfer/json-source";
import type { EnsembleClient } from "#machines/protocol/public-types";
import { startTestNats } from "#test/support/nats-server";
import { storeOf } from "#test/support/test-cluster";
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
    ["a title and empty rows", `Our "keys", 2026\n,\n${csv.replace("\n", ",\n\n,,\n")},\n`],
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
    for await (const entry of jsonEntries(characters, "object", { name: "f", warn: expect.unreachable }))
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

it("warns of what it leaves out", async () => {
  expect((await load('{"key":"a","value":1,"ttl":5}')).err).toContain('"ttl" is not imported; did you mean "ttlMs"?');
  const { err } = await load('{"header":{"member_id":1},"kvs":[{"key":"Yg==","lease":7}],"more":true}');
  expect(err).toMatch(/lease[^]*--limit/);
  expect((await to.get("b"))?.value).toBe("");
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

it("says how far it has come if the nodes refuse a value", async () => {
  const ended = await load(JSON.stringify({ a: 1, big: "x".repeat(600_000) }));
  expect(ended).toMatchObject({ code: 1, err: expect.stringMatching(/stopped at the key "big".*written 1 entries/) });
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

it("reads the latest live values of a NATS KV bucket, with their expiry", async () => {
  const server = await startTestNats({ args: ["-js", "-sd", path("jetstream")] });
  const connection = await connectNats({ servers: server.url });
  try {
    const buckets = new Kvm(jetstream(connection, { timeout: 300_000 }));
    const bucket = await buckets.create("b", { history: 5, ttl: 3_600_000 });
    await buckets.create("empty");
    for (const key of ["a.b", "deleted", "purged"]) await bucket.put(key, "old");
    await Promise.all([bucket.put("a.b", "007"), bucket.put("bin", Buffer.of(255)), bucket.put("none", "")]);
    await Promise.all([bucket.delete("deleted"), bucket.purge("purged")]);
    const pull = (...args: string[]) => quorate("kv import to --nats", server.url, "--from-nats-kv", ...args);
    expect(await pull("b")).toMatchObject({ code: 0, err: "" });
    expect(Object.fromEntries(await contents())).toEqual({ "a.b": "007", bin: Buffer.of(255), none: "" });
    expect((await to.get("bin"))?.expiresInMs).toBeGreaterThan(3_000_000);
    const typed = await buckets.create("typed", { history: 2 });
    for (const value of ["not JSON", "[1]"]) await typed.put("j", value);
    expect((await pull("typed", "--type", "json")).code).toBe(0);
    expect((await to.get("j"))?.value).toEqual([1]);
    expect((await pull("empty")).out).toContain("0 entries");
    expect(await pull("missing")).toMatchObject({ code: 1, err: expect.stringContaining("no KV bucket missing") });
  } finally {
    await connection.close();
    await server.stop();
  }
});

it("resumes a bucket after deliveries that never arrive", async () => {
  const server = await startTestNats({ args: ["-js", "-sd", path("lossy")] });
  const connection = await connectNats({ servers: server.url });
  // This proxy drops the first delivery of the key k1, as an overloaded or reconnecting client does.
  let hasDropped = false;
  const proxy = createServer((client) => {
    const upstream = createConnection(server.port, "127.0.0.1");
    client.on("error", () => undefined).pipe(upstream);
    upstream
      .on("error", () => undefined)
      .on("data", (chunk) => {
        const text = chunk.toString("latin1");
        const rest = hasDropped ? text : text.replace(/MSG \$KV\.b\.k1 .*\r\n.*\r\n/, "");
        hasDropped ||= rest !== text;
        client.write(rest, "latin1");
      });
  }).listen(0, "127.0.0.1");
  try {
    const bucket = await new Kvm(jetstream(connection, { timeout: 300_000 })).create("b");
    for (const key of ["k0", "k1", "k2"]) await bucket.put(key, "v");
    const url = `nats://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    expect((await quorate("kv import to --from-nats-kv b --nats", url)).code).toBe(0);
    expect([hasDropped, ...(await contents()).keys()]).toEqual([true, "k0", "k1", "k2"]);
  } finally {
    proxy.close();
    await connection.close();
    await server.stop();
  }
});
