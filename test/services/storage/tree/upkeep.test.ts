/** What a tree writes, caches, loads and rebuilds, and how it is listed. */
import { describe, expect, it, vi } from "vitest";
import { SharedSegmentCache } from "#services/storage/tree/database-pages";
import { zeroHash } from "#services/storage/tree/hashes";
import { listEntries } from "#services/storage/tree/listing";
import { pageNumber, parentOf, segmentOf } from "#services/storage/tree/shape";
import { Tree } from "#services/storage/tree/tree";
import { MemoryPages } from "#test/support/memory-pages";
import { flip, times, Trace } from "../trace.ts";

const entryOf = (key: string, seq = 1) => ({ key, ballot: { epoch: 1, seq }, hash: new Uint8Array(16).fill(seq) });
const index = segmentOf("k");

/** Keys that share a segment, and one of the next segment under the same page. */
const [twin, otherTwin, neighbour] = ((): string[] => {
  const seen = new Map<number, string>();
  for (let n = 0; ; n += 1) {
    const [key, before] = [`t${n}`, seen.get(segmentOf(`t${n}`))];
    seen.set(segmentOf(key), key);
    if (before === undefined) continue;
    for (let m = 0; ; m += 1)
      if (segmentOf(`n${m}`) === (segmentOf(key) ^ 1)) return [...[before, key].sort(), `n${m}`];
  }
})() as [string, string, string];

function stored(...keys: string[]) {
  const pages = Object.assign(new MemoryPages("a"), { cache: new SharedSegmentCache(2 ** 20).of("a") });
  const flush = (tree: Tree): void => {
    const { token, writes } = tree.takeSegmentWrites();
    pages.writeSegments(writes);
    tree.markDurable(token);
    pages.writeNodes(tree.takeNodeWrites().writes);
  };
  const tree = new Tree(pages);
  for (const key of keys) tree.insert(entryOf(key));
  flush(tree);
  const resumed = (): Tree => {
    for (const key of keys) pages.cache.delete(segmentOf(key));
    return new Tree(pages, { topHash: tree.topHash(), sum: tree.sum });
  };
  const spoilPage = () => flip(pages.nodeRecords.get(pageNumber(4, parentOf(index)))!, -1);
  return { pages, tree, flush, resumed, spoilPage };
}

it("writes a change once, and nothing for the removal of an absent key", () => {
  const { tree, pages, flush } = stored("k");
  const written = () => [tree.takeSegmentWrites().writes.length, [...tree.takeNodeWrites().writes].length];
  tree.remove("absent");
  expect([tree.hasUnsavedSegments, written()]).toEqual([false, [0, 0]]);
  tree.drop(index ^ 0x80000);
  expect([tree.hasUnsavedSegments, tree.loadedPages, written(), written()]).toEqual([true, 5, [1, 0], [0, 0]]);
  expect(tree.remove("k")).toEqual({ kind: "found", entry: entryOf("k") });
  flush(tree);
  expect([pages.segmentRecords.size, pages.nodeRecords.size, tree.topHash(), tree.sum]).toEqual([
    0,
    0,
    zeroHash,
    zeroHash,
  ]);
});

it("caches the segments that keys have read, also over a checkpoint, but not those of scans, and forgets a damaged one", async () => {
  const { tree, pages, flush, resumed } = stored("k");
  const reads = vi.spyOn(pages, "segment");
  const readsOf = (act: () => unknown): number => (reads.mockClear(), act(), reads.mock.calls.length);
  expect(readsOf(() => tree.get("k"))).toBe(1);
  tree.insert(entryOf("k", 2));
  flush(tree);
  expect(readsOf(() => expect(tree.contains(index, entryOf("k", 2))).toBe(true))).toBe(0);
  const next = resumed();
  const [scan, get] = [() => next.readSegments([index]), () => next.get("k")];
  expect([scan, get, get, scan].map(readsOf)).toEqual([1, 1, 0, 0]);
  flip(pages.segmentRecords.get(index)!, -1);
  expect(await next.verify()).toEqual([{ level: 5, index, what: expect.stringContaining("fails its checksum") }]);
  expect([next.contains(index, entryOf("k")), next.readSegments([index]).kind]).toEqual([false, "damaged"]);
  pages.segmentRecords.delete(index);
  expect(get()).toMatchObject({ what: expect.stringContaining("missing") });
});

it("predicts its sum, and contains only its own entries", () => {
  const { tree } = stored("k", twin);
  const changes = [
    [index, []],
    [segmentOf(twin), [entryOf(twin, 2), entryOf(otherTwin)]],
    [segmentOf("new"), [entryOf("new")]],
  ] as const;
  const predicted = tree.sumWith(changes);
  for (const [segment, entries] of changes) {
    tree.drop(segment);
    for (const entry of entries) tree.insert(entry);
  }
  expect(tree.sum).toEqual(predicted);
  const entries = [entryOf(twin, 2), entryOf(twin), entryOf("k"), entryOf(neighbour)];
  expect(entries.map((entry) => tree.contains(segmentOf(entry.key), entry))).toEqual([true, false, false, false]);
});

it("walks in the order of the indices, with or without segments, and sees unsaved changes", () => {
  const { tree } = stored();
  expect([...tree.walk(true)]).toEqual([]);
  const keys = times(60, (n) => `k${n}`);
  for (const key of keys) tree.insert(entryOf(key));
  const steps = [...tree.walk(true)];
  expect(steps.filter(({ level }) => level === 5).map((step) => step.index)).toEqual(
    keys.map(segmentOf).sort((a, b) => a - b),
  );
  expect([...tree.walk(false)]).toEqual(steps.filter(({ level }) => level < 5));
  expect(steps).toHaveLength(tree.loadedPages + 60);
  tree.remove("k0");
  expect(tree.readPages(0, [0])).toEqual(stored(...keys.slice(1)).tree.readPages(0, [0]));
});

it("loads each page once, up to a limit, and yields after 256 steps", async () => {
  const { pages, tree, resumed } = stored(...times(150, (n) => `k${n}`));
  const [trace, next] = [new Trace(), resumed()];
  vi.spyOn(pages, "pause").mockImplementation(() => trace.step("pause", () => undefined));
  const reads = vi.spyOn(pages, "node");
  await next.verifyUpper(3);
  expect(next.loadedPages).toBe(3);
  expect(await trace.of(() => next.verifyUpper())).toEqual(["pause"]);
  expect([next.loadedPages, reads.mock.calls.length]).toEqual([tree.loadedPages, tree.loadedPages]);
  expect([await trace.of(() => next.verifyUpper()), await trace.of(() => next.verify())]).toEqual([
    [],
    ["pause", "pause"],
  ]);
  expect(await new Tree(pages).verifyUpper()).toEqual([]);
});

describe("below a damaged page", () => {
  it("nothing is read, listed or summed", async () => {
    const { resumed, spoilPage } = stored("k");
    spoilPage();
    const [tree, damage] = [resumed(), { level: 4, index: parentOf(index) }];
    expect([await tree.verify(), await tree.verifyUpper()]).toMatchObject([[damage], [damage]]);
    expect([tree.readPages(4, [damage.index]), tree.get("k")]).toMatchObject([{ damage }, damage]);
    expect(() => listEntries(tree, null, 1)).toThrow("of level 4");
    expect(tree.sumWith([[index, []]])).toEqual(tree.sum);
  });

  it("a drop takes effect with the next rebuild, whose pages replace all stored ones", async () => {
    const { resumed, spoilPage } = stored("k", "other");
    spoilPage();
    const tree = resumed();
    const { sum } = tree;
    tree.drop(index);
    expect(tree.sum).toEqual(sum);
    expect([await tree.rehash(), tree.topHash()]).toEqual([[], stored("other").tree.topHash()]);
    expect([tree.takeNodeWrites().replacesAll, tree.takeNodeWrites().replacesAll]).toEqual([true, false]);
  });
});

it("rebuilds with the changes that its scan has missed, saved or not, and can try again after a failure", async () => {
  const { tree, pages, flush, resumed } = stored("k", "bad");
  const builder = tree.beginRehash();
  for await (const list of pages.segments()) for (const one of list) builder.add(one.index, one.read);
  tree.insert(entryOf("saved"));
  flush(tree);
  tree.insert(entryOf("unsaved"));
  expect([tree.endRehash(builder), tree.topHash()]).toEqual([
    [],
    stored("k", "bad", "saved", "unsaved").tree.topHash(),
  ]);
  flush(tree);
  const [next, record] = [resumed(), pages.segmentRecords.get(segmentOf("bad"))!];
  flip(record, -1);
  expect(next.insert(entryOf("bad", 2)).kind).toBe("damaged");
  flip(record, -1);
  vi.spyOn(pages, "segments").mockImplementationOnce(() => {
    throw new Error("EIO");
  });
  await expect(next.rehash()).rejects.toThrow("EIO");
  expect(await next.rehash()).toMatchObject([{ index: segmentOf("bad"), what: expect.stringContaining("given up") }]);
});

it("lists each entry once in pages of any size, and reads only the segments that it needs", () => {
  const keys = [twin, otherTwin, neighbour, ...times(20, (n) => `k${n}`)].sort((a, b) => segmentOf(a) - segmentOf(b));
  const { tree } = stored(...keys);
  const reads = vi.spyOn(tree, "readSegments");
  for (const [at, after] of [null, ...keys].entries())
    for (const limit of [1, 2]) {
      reads.mockClear();
      const expected = keys.slice(at, at + limit);
      expect(listEntries(tree, after, limit).map(({ key }) => key)).toEqual(expected);
      const needed = new Set([...(after === null ? [] : [after]), ...expected].map(segmentOf));
      expect(reads.mock.calls.flat(2)).toEqual([...needed]);
    }
  expect(listEntries(stored().tree, null, 1)).toEqual([]);
});
