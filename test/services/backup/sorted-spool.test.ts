/** The external sort of backups and imports: it loses no write, and its memory is bounded. */
import fs, { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { compareKeys } from "#protocol/operations/key-order";
import { merged, SortedSpool, type SpooledEntry } from "#services/backup/sorted-spool";
import { replace, scratch } from "./steps.ts";

type Write = readonly [key: string, value: string | null];

function spoolOf(writes: readonly Write[], bufferBytes: number, directory = scratch()): SortedSpool {
  const spool = new SortedSpool(directory, bufferBytes);
  onTestFinished(() => spool.close());
  for (const [key, value] of writes) spool.set(key, value === null ? null : Buffer.from(value));
  return spool;
}

const pairOf = (entry: SpooledEntry): Write => [entry.key, entry.value()?.toString() ?? null];

/** Returns the list that receives the length of each read. A read gives at most `maxBytes`. */
function watchReads(maxBytes = Infinity): number[] {
  const lengths: number[] = [];
  replace(fs, "readSync", (read) => (fd: number, bytes: Buffer, at: number, length: number, position: number) => {
    lengths.push(length);
    return read(fd, bytes, at, Math.min(length, maxBytes), position);
  });
  return lengths;
}

const long = (letter: string) => letter.repeat(5000);

const writes: Write[] = [
  ...([
    ["b", "1"],
    ["b", "2"],
    ["é", ""],
    ["a", "3"],
    ["d", long("d")],
    ["c", "4"],
    ["c", null],
  ] as const),
  ...([
    [long("k"), "5"],
    ["f", null],
    ["a", long("a")],
    ["g", "6"],
    ["f", "7"],
    ["h", "8"],
  ] as const),
];

const latest = [...new Map(writes)].sort(([a], [b]) => (a < b ? -1 : 1));

it.each([1, 400, 700, 6000, 12_000, 2 ** 20])("with a buffer of %d bytes, the last write of each key wins", (bytes) => {
  const directory = scratch();
  const spool = spoolOf(writes, bytes, directory);
  expect(Array.from(spool.entries(), pairOf)).toEqual(latest);
  // A value can still be read after the merge has gone on, and the system may give a read only in parts.
  watchReads(999);
  expect([...spool.entries()].map(pairOf)).toEqual(latest);
  expect(fs.readdirSync(directory)).toEqual([]);
});

it("goes to disk exactly when its buffer is full, and says what to do if it cannot", () => {
  const missing = join(scratch(), "missing");
  const two: Write[] = [
    ["ab", "123"],
    ["c", null],
  ];
  expect(Array.from(spoolOf(two, 407, missing).entries(), pairOf)).toEqual(two);
  expect(() => spoolOf(two, 406, missing)).toThrow(/ENOENT.*set TMPDIR/);
});

it("reads keys that came in order as one run, in one block", () => {
  const inOrder: Write[] = [
    ["a", "1"],
    ["b", null],
    ["c", "3"],
  ];
  const spool = spoolOf(inOrder, 1);
  const reads = watchReads();
  expect([Array.from(spool.entries(), pairOf), reads]).toEqual([inOrder, [29]]);
});

it.each([
  [1, 4096],
  [50_000, 50_000],
  [300_000, 2 ** 18],
])("with a buffer of %d bytes, it reads blocks of %d bytes", (bufferBytes, blockBytes) => {
  const spool = spoolOf([["a", "v".repeat(300_000)]], bufferBytes);
  const reads = watchReads();
  expect([Array.from(spool.entries(), ({ key }) => key), reads]).toEqual([["a"], [blockBytes]]);
});

it("closes its file once", () => {
  const spool = spoolOf(writes, 1);
  const close = vi.fn(fs.closeSync);
  replace(fs, "closeSync", () => close);
  spool.close();
  spool.close();
  expect(close).toHaveBeenCalledOnce();
});

it("a merge takes each key from the last source that has it", () => {
  const sources = ["ace", "", "bcf", "ad"].map((keys, at) =>
    Array.from(keys, (key) => ({ key, value: () => Buffer.from(String(at)) })),
  );
  const textOf = (count: number) =>
    Array.from(merged(sources.slice(0, count)), pairOf)
      .flat()
      .join("");
  expect([0, 1, 2, 3, 4].map(textOf)).toEqual(["", "a0c0e0", "a0c0e0", "a0b2c2e0f2", "a3b2c2d3e0f2"]);
});

it("a spool gives the last write of each key in key order, and leaves no file", () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-spool-"));
  const key = fc.string({ unit: fc.constantFrom("a", "\u0000", "\ufeff", "\uffff", "😀"), maxLength: 3 });
  const write = fc.tuple(key, fc.option(fc.oneof(fc.nat(10), fc.nat(9000))));
  fc.assert(
    fc.property(fc.array(write, { size: "medium" }), fc.nat(20_000), (sizes, bufferBytes) => {
      const writes = sizes.map(([name, size], n) => [name, size === null ? null : Buffer.alloc(size, n)] as const);
      const spool = new SortedSpool(directory, bufferBytes + 1);
      for (const [name, value] of writes) spool.set(name, value);
      const found = Array.from(spool.entries(), (entry) => [entry.key, entry.value()?.toString()]);
      const expected = [...new Map(writes)].sort(([a], [b]) => compareKeys(a, b));
      expect(found).toEqual(expected.map(([name, value]) => [name, value?.toString()]));
      expect(readdirSync(directory)).toEqual([]);
      spool.close();
    }),
  );
  rmSync(directory, { recursive: true });
  expect(() => new SortedSpool(directory, 1).set("k", null)).toThrow("set TMPDIR");
});
