/** The format `consul` of docs/reference/FORMATS.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { jsonEntries, type JsonShape } from "#services/transfer/json-source";
import type { SourceOptions } from "#services/transfer/source";
import type { ValueType } from "#services/transfer/value-types";
import { collect, listening, streamOf } from "./sources.ts";

async function read(
  records: unknown,
  shape?: JsonShape,
  type?: ValueType,
  leased?: SourceOptions["leased"],
): Promise<{ pairs: unknown[]; said: string }> {
  const { options, said } = listening({ type, leased });
  const text = typeof records === "string" ? records : JSON.stringify(records, null, "\t");
  const entries = await collect(jsonEntries(streamOf([text]), shape, options));
  return { pairs: entries.map(({ key, value }) => [key, value]), said: said.join("\n") };
}

const base64 = (value: string | Buffer): string => Buffer.from(value).toString("base64");
const exported = (key: string, value: string | Buffer): object => ({ key, flags: 0, value: base64(value) });
const served: typeof exported = (Key, value) => ({ LockIndex: 0, Key, Flags: 0, Value: base64(value) || null });

it.each([
  ["the command", exported],
  ["the HTTP API", served],
])("the output of %s gives its texts and bytes, and its records alone do not prove the format", async (_, recordOf) => {
  const text = fc.string({ unit: "grapheme" });
  const bytes = fc.uint8Array().map((rest) => Buffer.from([0xff, ...rest]));
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(text, fc.oneof(text, bytes)), { minLength: 1 }), async (pairs) => {
      const records = pairs.map(([key, value]) => recordOf(key, value));
      expect(await read(records, "consul")).toEqual({ pairs, said: "" });
      await expect(read(records)).rejects.toThrow(/--format consul.*--format jsonl/);
      expect((await read(records, "jsonl")).pairs).toHaveLength(pairs.length);
    }),
    { examples: [[[["largest", "x".repeat(512 * 1024)]]]] },
  );
});

it("parses JSON values, and names the folders and flags that it leaves out", async () => {
  const text = `[{"key":"a/","flags":0,"value":""},{"key":"a/b","flags":42,"value":"${base64("[1]")}"}]`;
  expect(await read(text, "consul", "json")).toEqual({
    pairs: [["a/b", [1]]],
    said: expect.stringMatching(/folders.*flags/s),
  });
});

it.each([{ key: "a", value: "no base64!" }, { key: "a" }, { value: "" }])(
  "refuses %j with its line",
  async (record) => {
    await expect(read([record], "consul")).rejects.toThrow(/line 2.*an entry of Consul/);
  },
);

it.each([{ value: "abcd" }, { value: "abcd", flags: ["new"] }, { value: "a b!", flags: 1 }])(
  "does not take a record with %j for one of Consul",
  async (fields) => {
    expect(await read([{ key: "a", ...fields }])).toEqual({
      pairs: [["a", fields.value]],
      said: expect.not.stringContaining("Consul"),
    });
  },
);

it.each([
  [{ namespace: "billing" }, "namespace"],
  [{ Namespace: "billing" }, "namespace"],
  [{ partition: "eu", namespace: "default" }, "partition"],
  [{ Partition: "default", namespace: "" }, undefined],
])("says so if it drops the scope %j", async (scope, name) => {
  const { pairs, said } = await read([{ ...exported("db/host", "a"), ...scope }], "consul");
  expect(pairs).toEqual([["db/host", "a"]]);
  expect(/have a (\w+) in Consul/.exec(said)?.[1]).toBe(name);
});

it.each([
  ["a session", JSON.stringify({ ...served("held", "a"), Session: "adf4" })],
  ["a lock", `{"key":"held","flags":${0x2ddccbc058a50c18n},"value":""}`],
  ["a semaphore", `{"key":"held","flags":${0xe0f69a2baa414de0n},"value":"YQ=="}`],
  ["a semaphore in the HTTP API", `{"Key":"held","Flags":${0xe0f69a2baa414de0n},"Value":"YQ=="}`],
  [
    "a lock, whose flags a tool has rounded",
    JSON.stringify({ ...exported("held", "a"), flags: Number(0x2ddccbc058a50c18n) }),
  ],
])("the key of %s is imported only as --leased says, in any format", async (_, record) => {
  const text = `[{"key":"plain","flags":42,"value":"YQ=="},${record}]`;
  for (const [shape, type] of [["consul"], ["jsonl"], [undefined, "bytes"]] as const) {
    await expect(read(text, shape, type)).rejects.toThrow(/"held".*--leased skip/);
    expect((await read(text, shape, type, "skip")).pairs).toEqual([["plain", expect.anything()]]);
    expect((await read(text, shape, type, "keep")).pairs).toHaveLength(2);
  }
});
