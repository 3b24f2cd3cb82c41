/** An import checks all entries before its first write, and then writes each key once, in bounded batches. */
import { expect, it, onTestFinished, vi } from "vitest";
import { SortedSpool } from "#services/backup/sorted-spool";
import type { SourceEntry, SourceOptions } from "#services/transfer/source";
import { StagedEntries } from "#services/transfer/staged-entries";
import { maxTtlMs } from "#protocol/operations/expiry";
import { defaultSettings } from "#protocol/settings";
import { encodeValue } from "#services/rpc/values/values";
import { listening } from "./sources.ts";

function stage(entries: readonly Partial<SourceEntry>[], isLog = false, flags: Partial<SourceOptions> = {}) {
  const { options, said } = listening(flags);
  const staged = new StagedEntries(options, isLog);
  onTestFinished(() => staged.close());
  for (const [index, entry] of entries.entries())
    staged.add({ place: `line ${index + 1}`, key: "k", value: 1, ...entry });
  const batches = [...staged.batches()];
  return { said, sizes: batches.map(({ length }) => length), entries: batches.flat() };
}

/** Returns a value whose encoding has exactly so many bytes. */
function sized(bytes: number): Buffer {
  return Buffer.alloc(2 * bytes - encodeValue(Buffer.alloc(bytes), Infinity).length);
}

it("gives each key once, in order, with its expiry", () => {
  const expiring = { key: "a", value: "x\ny", ttlMs: maxTtlMs, endMs: 5 };
  expect(stage([{ key: "b", ttlMs: 1 }, expiring, { key: "a0" }, expiring]).entries).toMatchObject([
    { ...expiring, place: "line 2" },
    { key: "a0", value: 1, ttlMs: undefined },
    { key: "b", ttlMs: 1 },
  ]);
});

it.each<[Partial<SourceEntry>, string]>([
  [{ key: "" }, "the key is empty"],
  [{ ttlMs: 0 }, "the expiry must be"],
  [{ ttlMs: 1.5 }, "the expiry must be"],
  [{ ttlMs: maxTtlMs + 1 }, "the expiry must be"],
  [{ value: 2 }, 'the key "k" has another entry in line 1'],
  [{ ttlMs: 5 }, 'the key "k" has another entry in line 1'],
])("refuses a second entry with %j: %s", (entry, cause) => {
  expect(() => stage([{}, entry])).toThrow(`f, line 2: ${cause}`);
});

it("of a key's revisions only the highest counts, and only that needs the type", () => {
  const revision = (key: string, number: number, text?: string) => ({
    ...{ key, revision: number },
    value: text === undefined ? undefined : Buffer.from(text),
  });
  const log = [revision("a", 9, "no JSON"), revision("a", 10, "[1]"), revision("a", 1)];
  log.push(revision("deleted", 3), revision("deleted", 2, "1"));
  expect(stage(log, true, { type: "json" }).entries).toMatchObject([{ key: "a", value: [1] }]);
  expect(() => stage(log.slice(0, 1), true, { type: "json" })).toThrow("f, line 1: the value is not JSON");
});

it("warns of a value above the nodes' default limit", () => {
  const { maxValueBytes } = defaultSettings;
  expect(stage([{ value: sized(maxValueBytes) }]).said).toEqual([]);
  expect(stage([{ value: sized(maxValueBytes + 1) }]).said).toEqual([expect.stringContaining("larger maxValueBytes")]);
});

it("a batch has at most 500 entries and 2 MiB, and a larger value is alone", () => {
  const batchesOf = (values: readonly unknown[]) => stage(values.map((value, at) => ({ key: `k${at}`, value }))).sizes;
  const [half, huge] = [sized(2 ** 20), sized(2 ** 21 + 1)];
  expect(batchesOf([])).toEqual([]);
  expect(batchesOf(Array(501).fill(1))).toEqual([500, 1]);
  expect(batchesOf([half, half, 1, 1])).toEqual([2, 2]);
  expect(batchesOf([huge, 1])).toEqual([1, 1]);
});

it("closes its spool", () => {
  const close = vi.spyOn(SortedSpool.prototype, "close");
  new StagedEntries(listening().options, false).close();
  expect(close).toHaveBeenCalledOnce();
});
