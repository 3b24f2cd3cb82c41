/** The JSON input of `kv import` (docs/reference/FORMATS.md). A pipe can cut it anywhere, so each text is read in chunks of several sizes. */
import { describe, expect, it } from "vitest";
import { jsonEntries, type JsonShape } from "#services/transfer/json-source";
import type { SourceOptions } from "#services/transfer/source";
import { collect, listening, streamOf } from "./sources.ts";

type Flags = Partial<SourceOptions> & { readonly shape?: JsonShape };

/** Returns the entries as `[place, key, value]` with the warnings, or the error's message. */
async function read(text: string, { shape, ...flags }: Flags = {}) {
  const inChunks = (size: number) => {
    const { options, said } = listening(flags);
    const chunks = streamOf(text.match(new RegExp(`[^]{1,${size}}`, "g")) ?? []);
    return collect(jsonEntries(chunks, shape, options)).then(
      (entries) => ({ entries: entries.map(({ place, key, value }) => [place, key, value]), said }),
      (error: Error) => error.message,
    );
  };
  const whole = await inChunks(10_000);
  for (const size of [1, 2, 7]) expect(await inChunks(size)).toEqual(whole);
  return whole;
}

const [a, b] = ['{"key":"a","value":1}', '{"value":2,"Key":"b"}'];

it.each([
  [`${a}\n\n${b}`, "line 1", "line 3"],
  [`${a}${b}`, "line 1", "line 1"],
  [`${a},\n\ufeff${b},\n`, "line 1", "line 2"],
  [`[\n${a} ,\n${b}\n]`, "line 2, entry 1", "line 3, entry 2"],
  [`[${a},][]\n[${b}]`, "line 1, entry 1", "line 2, entry 1"],
  [`# {"\n//\n${a} // ] # x\r\n# y\n${b} # end`, "line 3", "line 5"],
  ['{\n"a" : 1,\n\n"b":2}\n', "line 2, entry 1", "line 4, entry 2"],
  ['{"a":1 # one\n,"b":2 ,}', "line 1, entry 1", "line 2, entry 2"],
])("%j has its entries at %s and at %s", async (text, first, second) => {
  const entries = [
    [first, "a", 1],
    [second, "b", 2],
  ];
  expect(await read(text)).toEqual({ entries, said: [] });
});

it("a bracket, a quote or a comment sign in a string ends no value", async () => {
  const object = { 'a"\\': [{ "}": "]\\" }, [[]], "x"], "": "", "#": "// {", e: '\\"', n: -1.5, t: true, z: null };
  const entries = Object.entries(object).map((entry) => [expect.any(String), ...entry]);
  for (const indent of [0, 1]) expect(await read(JSON.stringify(object, null, indent))).toEqual({ entries, said: [] });
});

it.each<[string, Flags, unknown[][]]>([
  [
    a,
    { shape: "object" },
    [
      ["key", "a"],
      ["value", 1],
    ],
  ],
  ['{"id":"a","n":1}', { keyField: "id" }, [["a", { n: 1 }]]],
  ['{"id":"a","create_revision":1}', { keyField: "id" }, [["a", { create_revision: 1 }]]],
  ['{"a":"AQ=="}', { type: "bytes" }, [["a", Buffer.of(1)]]],
  ['{"header":{"title":1}}', {}, [["header", { title: 1 }]]],
  [
    `${a}{"key":"b","value":"AQ==","type":"bytes"}`,
    {},
    [
      ["a", 1],
      ["b", Buffer.of(1)],
    ],
  ],
  ["{}", {}, []],
  ["# nothing", {}, []],
])("%s with %j gives %j", async (text, flags, pairs) => {
  expect(await read(text, flags)).toEqual({ entries: pairs.map((pair) => [expect.any(String), ...pair]), said: [] });
});

it.each<[string, RegExp, Flags?]>([
  [`[${a} ${b}]`, /^f, line 1: this is not JSON: a comma or "]" is expected$/],
  ['{"a":1\n"b":2}', /^f, line 2: this is not JSON: a comma or "}" is expected$/],
  ['{"a" 1}', /a colon is expected$/],
  ["{1:1}", /a name in double quotes is expected$/],
  ["[1]", /"{" is expected$/, { shape: "object" }],
  ['{"kvs":{}}', /"\[" is expected$/, { shape: "etcd" }],
  [`[${a}`, /^f, line 1: the input is truncated$/],
  ['{"a":1,', /^f, line 1: the input is truncated$/],
  ['{"a":', /this is not JSON: .*, or the input is truncated$/],
  ['{"a":[1', /this is not JSON: .*, or the input is truncated$/],
  [`${a}\n{"key":"b",\n\n"value" 1}`, /^f, line 4: this is not JSON: a colon is expected$/],
  [`${a}\n{"key":"b,"value":1}\n${b}`, /^f, line 2: this is not JSON: (?!.*truncated)/],
  [`${a} /`, /this is not JSON/],
  [`${a} /x\n${b}`, /this is not JSON/],
  ["[1]", /^f, line 1, entry 1: an entry must be an object/],
  ['{"a":1}\n{"b":1}', /^f, line 2: a second value follows an object/],
  ['{"a":1}', /^f, line 1, entry 1: a value of the type text must be a string/, { type: "text" }],
])("%j is refused: %s", async (text, message, flags) => {
  expect(await read(text, flags)).toMatch(message);
});

describe("the output of etcdctl", () => {
  const header = '"header":{"cluster_id":1}';
  const full = '{"key":"YQ==","create_revision":2,"value":"WzFd","lease":0}';
  const bare = '{"key":"Yg==","create_revision":2}';
  const leased = '{"key":"Yg==","create_revision":2,"value":"eA==","lease":7587848875553470000}';

  it.each<[string, Flags, Record<string, unknown>, unknown[]]>([
    [`{${header},"kvs":[${full},${bare}],"more":false,"count":2}`, {}, { a: "[1]", b: "" }, []],
    [`{"count":1,"kvs":[${full}]}`, { type: "json" }, { a: [1] }, []],
    [`{${header},"kvs":[${full}]}\n{${header},"kvs":[${bare}]}`, { type: "text" }, { a: "[1]", b: "" }, []],
    [`{${header},"kvs":[${full}],"more":true}`, {}, { a: "[1]" }, [expect.stringContaining("--limit")]],
    [`{"kvs":[${full},${leased}]}`, { leased: "keep" }, { a: "[1]", b: "x" }, []],
    [`{"kvs":[${full},${leased}]}`, { leased: "skip" }, { a: "[1]" }, []],
    [`[${leased}]`, { leased: "skip" }, {}, []],
    [`[${bare},${full}]`, {}, { b: "", a: "[1]" }, []],
  ])("%s with %j gives %j", async (text, flags, values, said) => {
    const entries = Object.entries(values).map((pair) => [expect.any(String), ...pair]);
    expect(await read(text, flags)).toEqual({ entries, said });
  });

  it.each<[string, string, Flags?]>([
    [`{${header},"count":1}`, "etcd counts 1 keys, but this output has none"],
    [`{${header}}`, 'has no entry in "kvs"'],
    [`{${header},"count":0}`, 'has no entry in "kvs"'],
    [`[${bare}]`, "without --keys-only, or pass --type text"],
    [`{"kvs":[${bare}]}`, "--keys-only", { type: "bytes" }],
    [`{"kvs":[${full},${leased}]}`, 'the key "b" ends with a lease'],
    [`[${leased}]`, "--leased skip"],
    [`{${header},"extra":1}`, 'has no field "extra"'],
    [`{${header},"kvs":[null]}`, '"key" and "value" in base64'],
    ['{"kvs":[{"key":"no!","value":"YQ=="}]}', '"key" and "value" in base64'],
    ['{"kvs":[{"key":"YQ==","value":"no!"}]}', '"key" and "value" in base64'],
    ['{"kvs":[{"key":"/w=="}]}', 'the key "/w==" (base64) is not UTF-8'],
    [`{"kvs":[${bare}]}`, "entry 1: the value is empty, which is not JSON", { type: "json" }],
  ])("%s is refused: %s", async (text, cause, flags) => {
    expect(await read(text, flags)).toContain(cause);
  });
});
