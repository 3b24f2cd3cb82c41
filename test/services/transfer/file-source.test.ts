/** How `kv import` opens a file, and recognizes its format (docs/reference/FORMATS.md). */
import { mkdtempSync, openSync, ReadStream, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it, vi } from "vitest";
import { fileEntries, type ImportFormat } from "#services/transfer/file-source";
import { collect, listening } from "./sources.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-source-"));
const file = join(directory, "in");
afterAll(() => rmSync(directory, { recursive: true }));

async function read(text: string, format?: ImportFormat, path = file) {
  writeFileSync(file, text);
  const { options, said } = listening();
  const entries = await collect(fileEntries(path, format, options));
  return { values: Object.fromEntries(entries.map(({ key, value }) => [key, value])), said };
}

const record = '{"key":"k","value":1}';

it.each<[string, ImportFormat | undefined, object]>([
  ["key,value\nk,1", undefined, { k: "1" }],
  ["[draft] keys\nkey,value\nk,1", undefined, { k: "1" }],
  ["{draft}\nkey,value\nk,1", "csv", { k: "1" }],
  [`# ours\n[ // one\n${record}]`, undefined, { k: 1 }],
  ['{"k":1}', "json", { k: 1 }],
  [record, "json", { k: 1 }],
  [record, "object", { key: "k", value: 1 }],
])("%j with the format %s gives %j", async (text, format, values) => {
  expect((await read(text, format)).values).toEqual(values);
});

it("asks whether records with the fields of Consul have values in base64, however they are indented", async () => {
  const text = JSON.stringify([{ key: "theme", flags: 0, value: "dark" }], null, "\t");
  await expect(read(text)).rejects.toThrow("--format consul");
  expect((await read(text, "jsonl")).values).toEqual({ theme: "dark" });
});

it("a format that is given is not second-guessed", async () => {
  await expect(read("key,value\nk,1", "jsonl")).rejects.toThrow("this is not JSON");
});

it("reads on after a long run of white space", async () => {
  expect(await read(`${" ".repeat(70_000)}${record}`, "json")).toEqual({ values: { k: 1 }, said: [] });
});

it("yields the first entry before it has read the whole file, and closes the file when the reader stops", async () => {
  writeFileSync(file, Buffer.concat([Buffer.from(record + " ".repeat(300_000)), Buffer.of(255)]));
  const destroy = vi.spyOn(ReadStream.prototype, "destroy");
  const entries = fileEntries(file, undefined, listening().options);
  expect((await entries.next()).value).toMatchObject({ key: "k" });
  expect(destroy).not.toHaveBeenCalled();
  await entries.return(undefined);
  expect(destroy).toHaveBeenCalled();
});

it("an empty file is a warning, and an empty stream an error", async () => {
  expect(await read(" \n")).toEqual({ values: {}, said: ["f is empty"] });
  // The reader closes the descriptor.
  const fd = openSync(file, "r");
  await expect(read("", undefined, `/dev/fd/${fd}`)).rejects.toThrow("f is empty");
});

it("names a backup, and a file that cannot be read", async () => {
  await expect(read('{"quorate":"backup","format":1}')).rejects.toThrow(/^f is a backup: use quorate restore/);
  await expect(read("", undefined, join(directory, "none"))).rejects.toMatchObject({
    code: "CONFIG",
    message: expect.stringMatching(/^f cannot be read: ENOENT/),
  });
});

it("a file is not taken for empty because its first chunk is blank", async () => {
  const { push } = ReadStream.prototype;
  vi.spyOn(ReadStream.prototype, "push").mockImplementationOnce(function (this: ReadStream, chunk: Buffer) {
    setImmediate(() => push.call(this, chunk.subarray(1024)));
    this.unshift(chunk.subarray(0, 1024));
    return true;
  });
  expect(await read(" ".repeat(1024) + record, "jsonl")).toEqual({ values: { k: 1 }, said: [] });
});
