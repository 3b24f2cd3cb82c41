/** The key index over the real store in memory, against a Map. Writes go on while it reads. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import { afterAllKeys, compareKeys, isBetween } from "#protocol/operations/key-order";
import { KeySum } from "#protocol/operations/key-sum";
import type { SpanSum } from "#protocol/operations/list";
import type { StoredObject } from "#protocol/consensus/object";
import type { KeySlice } from "#services/features/lists/key-slice";
import { KeyIndex, type SliceRequest } from "#services/features/lists/key-index";
import { PeerObjects } from "#services/consensus/objects";
import { placeholderOf } from "#services/consensus/placeholder";
import type { Outbox } from "#services/runtime/outbox";
import { openStorage } from "#services/node/open-stores";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import type { Store } from "#services/storage/store";
import { storedRows } from "#simulation/stored-rows";
import { objectOf, quietOutbox } from "../../runtime/fakes.ts";
import { seededRandom } from "../../node/cluster.ts";

const model = new Map<string, StoredObject>();
let disk: MemoryDisk;
let storage: Store;
let outbox: Outbox;
let objects: PeerObjects;
let index: KeyIndex;
let seq = 0;

async function open(): Promise<void> {
  storage = openStorage({ dir: "", cluster: "c", node: "n1", backend: "memory", memory: { disk } });
  await storage.open();
  outbox = quietOutbox(storage, systemClock);
  objects = new PeerObjects("demo", storage, outbox);
  index = new KeyIndex(objects, systemClock);
  objects.observe({ changed: (key, _, after) => index.change(key, after), started: () => undefined });
}

async function close(): Promise<void> {
  await outbox.drained();
  await storage.close();
}

beforeEach(async () => {
  disk = new MemoryDisk();
  model.clear();
  await open();
});

afterEach(close);

function write(key: string, text: string | null = "v"): void {
  const object = objectOf(key, 1, (seq += 1), text);
  model.set(key, object);
  objects.write(object);
}

const everything: SliceRequest = {
  ...{ start: "", end: afterAllKeys, reverse: false },
  ...{ limit: 1000, maxBytes: 2000, unsettled: [], settledEpoch: 2 },
};

/** Reads a slice, and checks it in the turn in which it arrives. */
function read(parts: Partial<SliceRequest>): Promise<KeySlice> {
  return new Promise<{ slice: KeySlice; found: string[]; stored: string[] }>((resolve, reject) => {
    const use = (slice: KeySlice): void => {
      index.release(slice);
      const inside = [...model.values()].filter(({ key }) => isBetween(key, slice.start, slice.end));
      inside.sort((a, b) => compareKeys(a.key, b.key));
      resolve({
        slice,
        found: slice.keys().map(({ key, isDeleted, object }) => {
          const leaf = objects.leaf(key);
          return `${key} ${(object ?? (leaf.kind === "found" ? leaf.entry : undefined))?.ballot.seq} ${isDeleted}`;
        }),
        stored: inside.map(({ key, ballot, value }) => `${key} ${ballot.seq} ${value === null}`),
      });
    };
    index.read({ ...everything, ...parts }, use, reject);
  }).then(({ slice, found, stored }) => {
    expect(found).toEqual(stored);
    return slice;
  });
}

/** @returns the keys whose objects the scans have left to the reader. */
async function readAll(reverse = false): Promise<string[]> {
  const unread: string[] = [];
  for (let [start, end] = ["", afterAllKeys]; start !== end;) {
    const slice = await read({ start, end, reverse });
    expect(reverse ? slice.end : slice.start).toBe(reverse ? end : start);
    unread.push(...slice.keys().flatMap(({ key, object }) => (object === undefined ? key : [])));
    [start, end] = reverse ? [start, slice.start] : [slice.end, end];
  }
  return unread;
}

const keys = Array.from({ length: 3000 }, (_, n) => `${["a", "\uffee", "\u{1f600}"][n % 3]}${n}`);

it.each([1, 2, 3])("has each key while others are written (S2); seed %i", async (seed) => {
  const random = seededRandom(seed * 7919);
  for (const key of keys) if (random.below(4) > 0) write(key);
  let isOver = false;
  const writing = (async () => {
    while (!isOver) {
      for (let n = 0; n < 10; n += 1) {
        const key = keys[random.below(keys.length)] ?? "";
        if (random.below(3) > 0) write(key, random.below(4) > 0 ? "value" : null);
        else if (model.delete(key)) objects.remove(key);
      }
      await new Promise(setImmediate);
    }
  })();
  try {
    for (const reverse of [false, true, false]) await readAll(reverse);
  } finally {
    isOver = true;
    await writing;
  }
});

it.each(["lost", "flipped", "old", "another key's"])("is not misled by a record that is %s (S4)", async (damage) => {
  const recordOf = async (key: string): Promise<Buffer> => {
    await outbox.drained();
    await storage.checkpoint();
    const { file, offset, length } = storedRows(disk.records).get("demo")!.get(key)!.place;
    return disk.files.get(`memory/log/${String(file).padStart(6, "0")}.wal`)!.content.subarray(offset, offset + length);
  };
  for (const key of keys) write(key);
  const other = Buffer.from(await recordOf(damage === "old" ? "a1500" : "a1503"));
  write("a1500", "w");
  const record = await recordOf("a1500");
  if (damage === "lost") record.fill(0);
  else if (damage === "flipped") record[10] = ~(record[10] ?? 0);
  else other.copy(record);
  await close();
  await open();
  expect(await readAll()).toEqual(["a1500"]);
  expect(objects.read("a1500").kind).toBe("damaged");
});

it("never shows a placeholder as a value (R26)", async () => {
  for (const key of ["a", "b", "c"]) write(key);
  objects.replace(placeholderOf(model.get("b") as StoredObject));
  expect(await readAll()).toEqual(["b"]);
});

it.each([false, true])("leaves out only settled tombstones, however many they are; reverse: %s", async (reverse) => {
  const tombstones = Array.from({ length: 40_000 }, (_, n) => `t${String(n).padStart(5, "0")}`);
  for (const key of tombstones) objects.write(objectOf(key, key === "t30000" ? 1 : 2, (seq += 1), null));
  for (const key of ["a", "t10000!", "z"]) write(key);
  const found: string[] = [];
  for (let [start, end] = ["", afterAllKeys]; start !== end;) {
    const request = { ...everything, start, end, reverse, unsettled: ["t20000", "absent"] };
    const slice = await new Promise<KeySlice>((resolve, reject) => index.read(request, resolve, reject));
    index.release(slice);
    found.push(...slice.keys().map(({ key }) => key));
    [start, end] = reverse ? [start, slice.start] : [slice.end, end];
  }
  expect(found.toSorted()).toEqual(["a", "t10000!", "t20000", "t30000", "z"]);
});

it("reads the first live keys of a span, also behind tombstones", async () => {
  for (const [at, key] of keys.entries()) write(key, at < 2900 ? null : "v");
  const found = await new Promise((resolve) => index.readKeys("a", "b", 3, resolve));
  expect(found).toEqual(["a2901", "a2904", "a2907"]);
});

it("says which spans have the sums of a client, and which pages have changed", async () => {
  for (const key of keys) write(key);
  await readAll();
  const sorted = keys.toSorted(compareKeys);
  const boundaries = sorted.filter((_, at) => at % 290 === 0 || at % 290 === 7 || at % 290 === 30);
  const spans = boundaries.slice(1).map((last, at): SpanSum => {
    const [after = "", sum] = [boundaries[at], new KeySum()];
    for (const key of sorted.slice(sorted.indexOf(after) + 1, sorted.indexOf(last) + 1))
      sum.add(key, (model.get(key) as StoredObject).ballot);
    return [after, last, sum.count, sum.low, sum.high];
  });
  const differing = async (): Promise<number[]> => {
    const matches = await new Promise<readonly boolean[]>((resolve, reject) => index.matches(spans, resolve, reject));
    return matches.flatMap((isSame, at) => (isSame ? [] : at));
  };
  expect(await differing()).toEqual([]);
  const { revision } = index;
  const [changed = "", deleted = "", added = ""] = [boundaries[5], boundaries[10], boundaries[20]];
  write(changed, "newer");
  write(deleted, null);
  write(`${added}!`);
  write(`${boundaries[30]}!`, null);
  // This key lies in the middle of a span of 260 keys, whose sum comes from the cached sums of the store's leaves.
  write(sorted[160] ?? "", "newer");
  expect(await differing()).toEqual([2, 4, 9, 20]);
  const hasChanged = ([after, last]: SpanSum) => index.mayHaveChanged(`${after}\0`, `${last}\0`, revision);
  expect(spans.flatMap((span, at) => (hasChanged(span) ? at : []))).toEqual([2, 4, 9, 20, 30]);
});

it("does not forget a change of a page, however many other changes follow", async () => {
  await readAll();
  const { revision } = index;
  write("b");
  for (const key of keys) {
    write(key);
    expect(index.mayHaveChanged("b", "c", revision)).toBe(true);
  }
});

it("a sum changes with each key and ballot", () => {
  const sums = new Set<string>();
  for (let n = 0; n < 200_000; n += 1) {
    const sum = new KeySum();
    sum.add(`k${n % 500}`, { epoch: 1 + (Math.floor(n / 500) % 20), seq: Math.floor(n / 10_000) });
    sums.add(`${sum.low} ${sum.high}`);
  }
  expect(sums.size).toBe(200_000);
});
