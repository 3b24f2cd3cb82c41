/** The rows of an index, their table and their order, and what a snapshot gets of them. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { segmentCount } from "#protocol/consensus/tree";
import type { EnsembleIndex } from "#services/storage/index/ensemble-index";
import { keyAt } from "#services/storage/index/row";
import { offsetOf } from "#services/storage/index/rows";
import { leafRows } from "#services/storage/index/sorted-rows";
import { StoreUsage } from "#services/storage/index/usage";
import { ChunkPacker, unpackChunk } from "#services/storage/snapshot/chunks";
import { segmentOf } from "#services/storage/tree/shape";
import { byKeyBytes, collidingKeys, referenceTopHash } from "#test/support/reference-tree";
import { flip, times } from "../trace.ts";
import { entryOf, indexOf, insert, keyOf, somePlace } from "./indexes.ts";

const colliding = collidingKeys(2, 3);
const indexWith = (keys: readonly string[]) => indexOf(keys.map((key) => entryOf(key)));

/** Walks the keys in both directions. */
function keysOf({ sorted, rows }: EnsembleIndex): string[] {
  const [forward, backward]: [string[], string[]] = [[], []];
  for (let at = 0; at < sorted.end; at = sorted.after(at)) forward.push(rows.key(sorted.rowAt(at)));
  for (let at = sorted.before(sorted.end); at >= 0; at = sorted.before(at)) backward.push(rows.key(sorted.rowAt(at)));
  expect(backward.toReversed()).toEqual(forward);
  return forward;
}

describe("the rows", () => {
  it("hold keys that are empty, prefixes of each other or very long, and refuse longer ones", () => {
    const keys = ["", "\0", "a", "ab", "abcd", "abcde", "b", "漢".repeat(20_000), "～", "😀"];
    const index = indexWith(keys.toReversed());
    expect([keysOf(index), keys.map((key) => index.get(key))]).toEqual([keys, keys.map((key) => entryOf(key))]);
    expect(index.pages.topHash()).toEqual(referenceTopHash(keys.map((key) => entryOf(key))));
    expect(() => index.find("k".repeat(60_001))).toThrow("broken invariant");
  });

  it("keep every bit of a ballot and a place, and name only their own entry", () => {
    const [index, entry] = [indexOf([]), entryOf("k", 2 ** 53 - 1, "v", 2 ** 52)];
    const place = { file: 2 ** 32 - 1, offset: 2 ** 32 - 2, length: 2 ** 31, valueBytes: 2 ** 31 + 1, isLarge: true };
    index.put(entry, place);
    const row = index.find("k");
    expect([index.get("k"), index.placeOf(row)]).toEqual([entry, place]);
    const ballots = [{ epoch: 1 }, { seq: 1 }].map((other) => ({ ballot: { ...entry.ballot, ...other } }));
    const changes = [{}, ...ballots, { hash: flip(Buffer.from(entry.hash), -1) }];
    expect(changes.map((change) => index.names(row, { ...entry, ...change }))).toEqual([true, false, false, false]);
    const places = [{}, { file: 1 }, { offset: 1 }];
    expect(places.map((change) => index.isAt(row, { ...place, ...change }))).toEqual([true, false, false]);
    insert(index, entry);
    expect(index.placeOf(row)).toEqual(somePlace);
    index.remove("k");
    expect([index.placeOf(row), index.isAt(row, somePlace)]).toEqual([undefined, false]);
  });

  it("take little memory while they are few, and none for keys that replace removed ones", () => {
    expect(indexWith(["k"]).memoryBytes).toBeLessThan(1024);
    const index = indexWith(times(3000, keyOf));
    const { allocatedBytes, usedBytes } = index.rows;
    expect([usedBytes, allocatedBytes < usedBytes + 70_000]).toEqual([3000 * 88, true]);
    for (let n = 0; n < 3000; n++) index.remove(keyOf(n));
    expect([index.rows.count, index.rows.usedBytes, index.sorted.allocatedBytes]).toEqual([0, 0, 0]);
    for (let n = 3000; n < 6000; n++) insert(index, entryOf(keyOf(n)));
    expect([index.rows.allocatedBytes, keysOf(index)]).toEqual([allocatedBytes, times(3000, (n) => keyOf(3000 + n))]);
  });
});

describe("the table", () => {
  it("finds the same rows and has the same hashes at each of its sizes", () => {
    const keys = [...colliding, ...times(300, keyOf)];
    const index = indexWith(keys);
    const entries = keys.map((key) => entryOf(key));
    const inTreeOrder = entries.toSorted((a, b) => segmentOf(a.key) - segmentOf(b.key) || byKeyBytes(a, b));
    for (const [rows, buckets] of [
      [0, 512],
      [513, 1024],
      [1e7, segmentCount],
    ] as const) {
      index.table.reserve(rows);
      for (const key of keys) {
        index.remove(key);
        insert(index, entryOf(key));
      }
      expect([index.table.allocatedBytes, index.get("none")]).toEqual([4 * buckets, undefined]);
      expect([index.entries(null, 1000), index.pages.topHash()]).toEqual([inTreeOrder, referenceTopHash(entries)]);
    }
    for (const [at, { key }] of inTreeOrder.entries())
      if (colliding.includes(key)) expect(index.entries(key, 2)).toEqual(inTreeOrder.slice(at + 1, at + 3));
  });

  it("hashes a segment again for a change of any of its keys, but not for a move", () => {
    const index = indexWith(colliding);
    index.pages.refresh();
    index.put(entryOf(colliding[0]!), { ...somePlace, file: 2 });
    expect(index.pages.stalePages).toBe(0);
    const entries = colliding.map((key) => entryOf(key));
    for (const [at, key] of colliding.entries()) {
      insert(index, (entries[at] = entryOf(key, 1, "other")));
      expect([index.pages.topHash(), index.sum]).toEqual([referenceTopHash(entries), indexOf(entries).sum]);
    }
  });
});

describe("the order", () => {
  const count = 3 * leafRows;

  it.each<[string, (n: number) => number, number]>([
    ["ascending", (n) => n, 3],
    ["descending", (n) => count - 1 - n, 5],
    ["scattered", (n) => (n * 173) % count, 4],
  ])("is kept through the splits of leaves by %s keys", (_, numberOf, leaves) => {
    const index = indexWith(times(count, (n) => keyOf(numberOf(n))));
    expect([keysOf(index), index.sorted.end / leafRows]).toEqual([times(count, keyOf), leaves]);
  });

  it.each([0, 63, 64, 65, 127, 128])("is kept if a full leaf gets a key in slot %i", (slot) => {
    const keys = times(leafRows, (n) => keyOf(2 * n + 1));
    expect(keysOf(indexWith([...keys, keyOf(2 * slot)]))).toEqual(keys.toSpliced(slot, 0, keyOf(2 * slot)));
  });

  it("drops a leaf with its last row", () => {
    const index = indexWith(times(count, keyOf));
    for (let n = leafRows - 1; n < 2 * leafRows; n++) index.remove(keyOf(n));
    expect([keysOf(index), index.sorted.end / leafRows]).toEqual([
      times(count, keyOf).toSpliced(leafRows - 1, leafRows + 1),
      2,
    ]);
  });
});

it("counts keys, tombstones and the live bytes of each file, through replacements, moves and removals", () => {
  const usage = new StoreUsage();
  const index = indexOf([entryOf("é"), entryOf("t", 1, null), entryOf("\0lock/l")], usage);
  index.put(entryOf("b"), { ...somePlace, file: 2, valueBytes: 1000, isLarge: true });
  // An entry in the index of a frame takes 44 bytes and its key.
  expect([index.usage.size, [...usage.files].join(" ")]).toEqual([
    { keys: 2, tombstones: 1, bytes: 1041 },
    "1,292 2,1095",
  ]);
  index.put(entryOf("b", 2, null), { ...somePlace, file: 3, valueBytes: 0 });
  for (const key of ["t", "absent"]) index.remove(key);
  expect([index.usage.size, [...usage.files].join(" ")]).toEqual([{ keys: 1, tombstones: 1, bytes: 30 }, "1,197 3,95"]);
  expect(usage).toMatchObject({ liveBytes: 292, freedBytes: 1190, changedKeys: 5 });
  index.discard();
  expect([usage.files.size, usage.liveBytes]).toEqual([0, 0]);
});

it("knows the highest ballot, and the highest one of an earlier epoch", () => {
  const ballot = fc.record({ epoch: fc.integer({ min: 1, max: 4 }), seq: fc.nat(5) });
  fc.assert(
    fc.property(fc.array(ballot, { minLength: 1 }), (ballots) => {
      const sorted = ballots.toSorted((a, b) => b.epoch - a.epoch || b.seq - a.seq);
      const before = sorted.find(({ epoch }) => epoch < sorted[0]!.epoch) ?? { epoch: 0, seq: 0 };
      const index = indexOf(ballots.map(({ epoch, seq }) => entryOf("k", seq, "v", epoch)));
      expect(index.newestBallots).toEqual([before, sorted[0]]);
    }),
  );
});

describe("a snapshot", () => {
  it("in slices of different turns, with the changes since, gives the index and its hashes", () => {
    const key = fc.constantFrom(...colliding, "", "a", "é");
    const turn = fc.array(fc.record({ key, seq: fc.nat(3) }), { maxLength: 6 });
    fc.assert(
      fc.property(fc.array(turn, { minLength: 12, maxLength: 14 }), (turns) => {
        const [index, copy] = [indexWith(colliding), indexOf([])];
        const [base, deltas]: [Buffer[], Buffer[]] = [[], []];
        index.takeChanges(() => undefined);
        let start: string | null = "";
        for (const [file, writes] of turns.entries()) {
          const slice = new ChunkPacker();
          if (start !== null) start = index.save(start, 1, slice.sinkFor("a"));
          base.push(...slice.finish());
          for (const { key: name, seq } of writes)
            if (seq === 0) index.remove(name);
            else index.put(entryOf(name, seq), { ...somePlace, file, isLarge: seq === 1 });
          const changes = new ChunkPacker();
          index.takeChanges(changes.sinkFor("a"));
          deltas.push(...changes.finish());
        }
        for (const chunk of base) unpackChunk(chunk, () => (view, at) => copy.load(view, at));
        for (const chunk of deltas) unpackChunk(chunk, () => (view, at) => copy.loadChange(view, at));
        expect([start, copy.loaded(), index.hasChanges, copy.hasChanges]).toEqual([null, true, false, false]);
        const [copied, original] = [copy, index].map((one) => [
          ...[one.sum, one.pages.topHash(), one.usage.size, one.entries(null, 99)],
          keysOf(one).map((name) => one.placeOf(one.find(name))),
        ]);
        expect(copied).toEqual(original);
      }),
    );
  });

  it("gets each changed key once, also in a row that another key had before", () => {
    const index = indexWith(["a", "b"]);
    index.remove("a");
    for (const key of ["c", "c", "b"]) insert(index, entryOf(key, 2));
    const taken = () => {
      const keys: string[] = [];
      index.takeChanges((view, at) => keys.push(String.fromCodePoint(view.getUint8(at + keyAt))));
      return keys.join("");
    };
    expect([taken(), taken(), (insert(index, entryOf("b", 3)), taken())]).toEqual(["acb", "", "b"]);
  });

  it.each([1, 100])("is not sound if a key of %i bytes has changed in its row", (length) => {
    const index = indexWith(["k".repeat(length), "z"]);
    const row = index.find("k".repeat(length));
    expect(index.loaded()).toBe(true);
    flip(index.rows.bytes(row), offsetOf(row) + keyAt + length - 1);
    expect(index.loaded()).toBe(false);
  });
});
