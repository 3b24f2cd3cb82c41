/** A write stores what its user meant, or nothing (docs/reference/CLI.md, "quorate kv"). */
import { readFileSync } from "node:fs";
import fc from "fast-check";
import { beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { duration } from "#cli/input/parse";
import { printTerm } from "#cli/shell/terms";
import { showValue } from "#services/rpc/values/value-text";
import { typedValueOf } from "#services/transfer/value-types";
import type { EnsembleClient } from "#services/types/public-types";
import { storeOf } from "#test/support/test-cluster";
import { useCommandLine } from "../in-process.ts";

const { cluster, path, quorate, run, save } = useCommandLine("e");
let store: EnsembleClient;
beforeAll(async () => void (store = await storeOf(cluster(), "e")));
beforeEach(() => store.put("k", "old"));
const stored = async (): Promise<unknown> => (await store.get("k"))?.value;

async function expectRefusal(remedy: string, words: string, ...more: string[]): Promise<void> {
  expect(await quorate(words, ...more)).toEqual({ code: 2, out: "", err: expect.stringContaining(remedy) });
  expect(await store.get("k")).toEqual({ key: "k", value: "old", version: expect.any(String) });
}

it("a bare number is printed back as it was typed, or refused", () => {
  fc.assert(
    fc.property(fc.stringMatching(/^-?\d{1,22}(\.\d{1,3})?([eE]\d{1,2})?$/), (text) => {
      let value: unknown;
      try {
        value = typedValueOf(text);
      } catch (error) {
        return void expect(error).toMatchObject({ code: "INVALID_ARGUMENT" });
      }
      expect(showValue(value)).toBe(text);
    }),
  );
});

it("JSON with one character left out never becomes text", () => {
  // A string that loses its quote would set its brackets free, and the rest could then be any text.
  const values = fc
    .array(fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 2 }), { minKeys: 1 }), { minLength: 1 })
    .map((list) => JSON.stringify(list).replaceAll(/"(?:[^"\\]|\\.)*"/g, (text) => text.replaceAll(/[[\]{}]/g, "_")))
    .map((json) => JSON.parse(json) as unknown);
  const preambles = fc.constantFrom("", "// ours\n", "/* a\nb */ ", "# ours\n\n", "```json\n");
  fc.assert(
    fc.property(values, fc.nat(), preambles, fc.boolean(), (list, position, preamble, isList) => {
      const json = JSON.stringify(isList ? list : { list }, null, 1);
      const cut = 2 + (position % (json.length - 2));
      let value: unknown;
      try {
        value = typedValueOf(preamble + json.slice(0, cut) + json.slice(cut + 1));
      } catch (error) {
        value = error;
      }
      expect(typeof value).toBe("object");
    }),
  );
});

it("JSON that words follow is text, and so are several lines of JSON", () => {
  const json = fc.oneof(fc.string(), fc.array(fc.jsonValue()), fc.dictionary(fc.string(), fc.jsonValue()));
  const words = fc.stringMatching(/^[,:.]? [a-e]+( [a-z\d]+){0,3}[.!?]?$/);
  const lines = fc.array(fc.jsonValue(), { minLength: 1 }).map((all) => all.map((one) => `\n${JSON.stringify(one)}`));
  fc.assert(
    fc.property(
      json,
      fc.oneof(
        words,
        lines.map((all) => all.join("")),
      ),
      (value, rest) => {
        const text = JSON.stringify(value) + rest;
        expect(typedValueOf(text)).toBe(text);
      },
    ),
  );
});

it.each([
  ["1.10", "--type json"],
  ["{'a': 1}", "double quotes"],
  ['{"a":1}"', "--type text"],
  ['{"a":1},"b":2', "--type text"],
  ['{1: "a"}', "--type text"],
  ["['a']", "double quotes"],
  ["{“a”: 1}", "double quotes"],
  ['{\\"a\\":1}', "double quotes"],
  ["[1,2,]", "remove the comma"],
  ["[1 2]", "a comma is expected"],
  ["[[1,2],[3", "--type text"],
  ['{"a":"hel', "not closed"],
  ['{"a":1}}', "continues after the value"],
  ['{"a":1};', "continues after the value"],
  ['{"a":1} // ours', "comments are not allowed"],
  ['{"a":1},\n{"a":2}', "continues after the value"],
  ["1234e56", "--type text"],
  ["-", "--stdin"],
  ['{"a":1,}', "(line 1, column 8): remove the comma"],
  ["{balance:10}", "names and strings need double quotes"],
  ["'{\"a\":1}'", "--type text"],
  ["[a,b]", "--type text"],
  ["[NaN]", "JSON has no NaN"],
  ['"C:\\dir"', "a backslash"],
  ['"a": 1,\n"b": 2', "--type text"],
])("%j is refused, unless --type text keeps it", async (text, remedy) => {
  for (const command of ["kv put e k", "kv create e new", "ring put b k"]) await expectRefusal(remedy, command, text);
  expect(await quorate("kv put e k --type text", text)).toMatchObject({ code: 0, err: "" });
  expect(await stored()).toBe(text);
});

it.each([
  "1.2.0",
  "007",
  "[todo]",
  "[1/3] done",
  "[ ] buy milk",
  "[2027-01-09]",
  "[3 items]",
  "[WARN, db] slow",
  "[[wiki]]",
  "[a-z]+",
  "{name}",
  "{name}, hi",
  "{0} of {1}",
  "{name:>10} has {count}",
  "{count, plural, one {# item}}",
  "{3F2504E0-4F89-11D3-9A0C-0305E82C3301}",
  '"Hi" he said',
  '"Hi", he said, "bye"',
  '"Dune": 5 stars',
  "[INFO] started",
  "[server]\nports = [1, 2]\n",
  '# ours\n[remote "origin"]\nurl = a\n',
  "[::1]:80",
  "{{ name }}",
  '"id","name"\n1,Ann\n',
  "# Title\n\n[link](a)\n",
])("the ordinary text %j is stored as it is", async (text) => {
  expect(await quorate("kv put e k --file", save("text", text))).toMatchObject({ code: 0, err: "" });
  expect(await stored()).toBe(text);
});

it("a file *.json loses its comments only with --type json, and has exact numbers", async () => {
  const put = (text: string) => ["kv put e k --file", save("settings.JSON", text)] as const;
  const commented = '// ours\n{"id": 12345678901234567891, "a": [1.10,], /* é */}';
  await expectRefusal("JSON has no Infinity", ...put('{"a": Infinity}'));
  await expectRefusal("is not JSON", ...put("retries = 5"));
  await expectRefusal("--type json", ...put(commented));
  expect(await quorate(...put('{"a": "// b"}'))).toMatchObject({ code: 0, err: "" });
  expect(await quorate(...put(commented), "--type", "json")).toMatchObject({ err: "" });
  expect(await stored()).toEqual({ id: 12345678901234567891n, a: [1.1] });
});

it("a file that is not text is stored as its bytes, unless it was to be text or JSON", async () => {
  const starts = fc.constantFrom(Buffer.from("\x89PNG\r\n", "latin1"), Buffer.of(31, 139, 8), Buffer.of(97, 0));
  await expectRefusal("save it as UTF-8", "kv put e k --type text --file", save("bytes", Buffer.of(252)));
  await expectRefusal("save it as UTF-8", "kv put e k --file", save("a.json", Buffer.from('"Müller"', "latin1")));
  for (const [start, rest] of fc.sample(fc.tuple(starts, fc.uint8Array()), 10)) {
    const bytes = Buffer.concat([start, rest]);
    expect(await quorate("kv put e k --file", save("bytes", bytes))).toMatchObject({ code: 0, err: "" });
    expect(await stored()).toEqual(bytes);
  }
});

it.each(['{"n":1}\n', '{"n":1}\n{"n":2}\n', '{"n":1,}\n'])("a file *.jsonl with %j is text", async (text) => {
  for (const name of ["events.jsonl", "events.NDJSON"]) {
    await store.put("k", "old");
    expect(await quorate("kv put e k --file", save(name, text))).toMatchObject({ code: 0, err: "" });
    expect(await stored()).toBe(text);
  }
});

it("a dash is no byte either", () => expectRefusal("--stdin", "kv put e k - --type bytes"));

it.each(["60", "1M", "6 M", "1.5"])("the time %j needs a clear unit", async (time) => {
  for (const command of ["kv put e k v --ttl", "kv touch e k --ttl", "kv import e --ttl"])
    await expectRefusal("with a unit", command, time);
  await expectRefusal("with a unit", "lock job --ensemble e --wait", time, "--", "true");
});

it.each(["1", "5", "99"])("the time %j could be seconds, so no flag takes it for milliseconds", async (time) => {
  for (const command of [
    "kv put e k v --timeout",
    "gateway --nats nats://127.0.0.1:1 --timeout",
    "lock job --ensemble e --ttl",
  ])
    await expectRefusal(`needs a unit, as in ${time}s`, command, time);
  expect([duration(1, 1000)(`${time}ms`), duration(1, 1000)("100")]).toEqual([Number(time), 100]);
});

it("the value of an election follows the same rule", () =>
  expectRefusal("double quotes", "elect job --ensemble e --value 1.10 -- true"));

it("an argument that was not UTF-8 names nothing new, but an existing key can be read and deleted", async () => {
  const key = "M\ufffdller";
  for (const words of [
    `kv put e ${key} 1`,
    `kv put e k ${key}`,
    `ring put ${key} k 1`,
    `kv import e --add-prefix ${key}`,
  ])
    await expectRefusal("as UTF-8", words);
  await store.put(key, "x");
  expect((await quorate(`kv get e ${key} --raw`)).out).toBe("x");
  expect(await quorate(`kv delete e ${key}`)).toEqual({ code: 0, out: "deleted\n", err: "" });
});

it.each(["::1", "::/0", "::ffff:10.0.0.7"])("the IPv6 address %s is listed and exported as it is", async (address) => {
  await store.put(address, address);
  onTestFinished(() => store.delete(address));
  expect((await quorate("kv list e --keys", address)).out).toBe(`${address}\n`);
  await quorate("kv export e --out", path("addresses.csv"), address);
  expect(readFileSync(path("addresses.csv"), "utf8")).toContain(`${address},${address},text`);
});

it("no output has a command for a CI runner, or reorders its line", async () => {
  const parts = fc.constantFrom("::error::", "##[error]", "##vso[task]", "\u202e", " ", "\n", "a");
  const texts = fc.sample(fc.string({ unit: parts, minLength: 1, maxLength: 3 }), 30);
  await Promise.all(texts.map((text) => store.put(text, text)));
  const lock = await store.acquire("##[error]\u202e");
  const commands = [
    ...["", " --keys", " --json"].map((flags) => `kv list e${flags}`.split(" ")),
    ...["", " --json"].map((flags) => `locks --ensemble e${flags}`.split(" ")),
    ["kv", "import", "e", "--dry-run", save("odd", '{"key":"z","value":1,"##[error]":1}')],
    ...texts.flatMap((text) => ["get", "delete", "delete"].map((name) => ["kv", name, "e", text])),
  ];
  for (const [command = "", ...args] of commands) {
    const { code, out, err } = await quorate(command, ...args);
    expect([args, code, out + err]).toEqual([args, 0, expect.not.stringMatching(/^\s*::|##[a-z]*\[|\u202e/m)]);
  }
  await lock.release();
});

it("nor has a backup, or a term of the shell, which still reads as itself", async () => {
  const key = "##[error]\u202e";
  await store.put(key, 1);
  expect((await quorate("backup e --out", path("odd.backup"))).code).toBe(0);
  const printed = printTerm({ kind: "binary", text: key });
  expect(readFileSync(path("odd.backup"), "utf8") + printed).not.toMatch(/##\[|\u202e/);
  expect(await run(["shell"], { script: `${printed}.\n` })).toMatchObject({
    code: 0,
    out: expect.stringContaining(printed),
  });
});
