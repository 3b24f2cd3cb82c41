/** The reader of line-oriented input. */
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { readLines } from "#common/input/lines";

async function linesOf(chunks: Iterable<Uint8Array>, maxLength?: number) {
  const lines = [];
  for await (const line of readLines("f", Readable.from(chunks), maxLength)) lines.push(line);
  return lines;
}

const utf16 = (text: string) => Buffer.from(text, "utf16le");
const text = "aé😀\r\n\nb\u2028\ufeff\nlast";

it.each([
  ["UTF-8", Buffer.from(text)],
  ["UTF-8 with a mark", Buffer.from(`\ufeff${text}`)],
  ["UTF-16LE with a mark", utf16(`\ufeff${text}`)],
  ["UTF-16BE with a mark", utf16(`\ufeff${text}\r\n`).swap16()],
])("reads %s, however it is cut into chunks", async (_, bytes) => {
  for (const chunks of [[bytes], Array.from(bytes, (byte) => Buffer.of(byte))])
    expect(await linesOf(chunks)).toEqual(["aé😀", "", "b\u2028\ufeff", "last"]);
});

it("ends a line at a single CR", async () => {
  const bytes = Buffer.from("a\rb\r\n\rc\r");
  for (const chunks of [[bytes], Array.from(bytes, (byte) => Buffer.of(byte))])
    expect(await linesOf(chunks)).toEqual(["a", "b", "", "c"]);
});

it("reads an empty input, and one of a single byte", async () => {
  expect([await linesOf([]), await linesOf([Buffer.from("a")])]).toEqual([[], ["a"]]);
});

it("accepts a line of the greatest length, and refuses an endless one", async () => {
  expect(await linesOf([Buffer.from("abc\r"), Buffer.from("\n")], 3)).toEqual(["abc"]);
  await expect(linesOf([Buffer.from("abc\nabcd\n")], 3)).rejects.toThrow("line 2 is too long: a line has at most 3");
  function* endless() {
    for (;;) yield Buffer.alloc(1000);
  }
  await expect(linesOf(endless(), 10_000)).rejects.toMatchObject({ code: "CONFIG" });
});

it.each([
  ["is not valid UTF-8", Buffer.from("caf\xe9\n", "latin1")],
  ["is not valid UTF-8", Buffer.from("ab😀").subarray(0, 4)],
  ["has a NUL in line 2", Buffer.from("a\nb\0\nc\n")],
  ["without compression", gzipSync("a\n")],
  ["save it as UTF-8", utf16("key,value\n")],
  ["save it as UTF-8", utf16("ключ,значение\n").swap16()],
])("refuses other bytes: %s", async (message, bytes) => {
  await expect(linesOf([bytes])).rejects.toMatchObject({ code: "CONFIG", message: expect.stringContaining(message) });
});
