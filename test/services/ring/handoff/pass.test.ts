/** One pass gives the other node all that it owns and lacks, in bounded messages, and sends nothing else (RING_DESIGN.md). */
import { describe, expect, it, vi } from "vitest";
import { maxPageBytes } from "#protocol/ring/vnode-store";
import { changedRanges, nothingAcknowledged, Pass, type Step } from "#services/ring/handoff/pass";
import { entryOf, keyIn, keysBetween, keysIn, OneNode, rangeSegments, viewOf } from "./one-node.ts";

const keyBytes = keyIn(0).length;
const spanOf = (range: number, minN = 3) => ({ from: range * rangeSegments, to: (range + 1) * rangeSegments, minN });
const offers = (node: OneNode) => node.questions("offer").map(({ versions }) => versions.map(({ key }) => key));
const stores = (node: OneNode) => node.questions("store").map(({ entries }) => entries.map(({ key }) => key));

/** Runs a whole pass to `b`, which with three replicas owns all ranges but 1 and 5. */
async function handOver(node: OneNode, since = nothingAcknowledged) {
  const pass = new Pass(node.ports, "b", since);
  const total = await node.end(pass.compare());
  const steps: Step[] = [];
  for (let step = await node.end(pass.step()); step !== null; step = await node.end(pass.step()))
    expect(steps.push(step)).toBeLessThan(50);
  const sum = (field: keyof Step) => steps.reduce((all, step) => all + step[field], 0);
  return { total, steps, checked: sum("checked"), sent: sum("sent") };
}

describe("the changed ranges", () => {
  it("are those in which the other node owns an entry that is newer than its acknowledgement", async () => {
    const node = await OneNode.start();
    await node.store([keyIn(2)]);
    const since = node.replica.tree.changes;
    const [first = "", second = ""] = keysIn(0, 2);
    await node.store([first], { n: 2 });
    await node.store([second, keyIn(1)]);
    const changed = (from: number) => changedRanges(node.ports, node.view, "b", from);
    expect(changed(nothingAcknowledged)).toEqual([spanOf(2), spanOf(0, 2)]);
    expect([changed(since), changed(node.replica.tree.changes)]).toEqual([[spanOf(0, 2)], []]);
  });

  it("leave out what is moving to this node, except in the first pass", async () => {
    const node = await OneNode.start();
    await node.store([keyIn(3)]);
    const moving = viewOf({ former: "bcdbcdbc" });
    const changed = [nothingAcknowledged, 0].map((since) => changedRanges(node.ports, moving, "b", since));
    expect(changed).toEqual([[spanOf(3)], []]);
  });
});

describe("the comparison", () => {
  it("waits for the throttle and for the disk", async () => {
    const node = await OneNode.start();
    await node.store([keyIn(0)]);
    node.isBusy = true;
    await node.end(new Pass(node.ports, "b", nothingAcknowledged).compare());
    await node.clock.advance(1000 - node.nowMs);
    const resume = node.stallDisk();
    await node.store([keyIn(2)]);
    const compared = node.follow(new Pass(node.ports, "b", nothingAcknowledged).compare());
    await node.clock.advance(100);
    await resume();
    expect([node.asked.map(({ atMs }) => atMs), compared.result]).toEqual([[32, 1100], 2]);
  });

  it("asks nothing without changes, and is the only message between equal replicas", async () => {
    const node = await OneNode.start();
    await handOver(node);
    expect(node.asked).toEqual([]);
    await node.store(keysIn(0, 5), {}, "ab");
    expect([(await handOver(node)).total, node.asked.length]).toEqual([0, 1]);
  });

  it("puts first the ranges in which this node comes first", async () => {
    const node = await OneNode.start();
    await node.store([2, 0, 3].map(keyIn));
    await handOver(node);
    expect(offers(node)).toEqual([[3, 2, 0].map(keyIn)]);
  });

  it.each([
    [64, 1],
    [65, 2],
  ])("of a range with %i entries takes %i messages", async (count, comparisons) => {
    const node = await OneNode.start();
    const keys = keysIn(2, count);
    await node.store(keys);
    expect(await handOver(node)).toMatchObject({ total: count, checked: count, sent: count });
    expect([node.questions("compare").length, node.held(keys, "b")]).toEqual([comparisons, keys]);
  });

  it("descends through blocks to segments, and offers only the segment that differs", async () => {
    const node = await OneNode.start();
    const from = 2 * rangeSegments + 128 + 16;
    const keys = keysBetween(from, from + 16, 70);
    await node.store(keys, {}, "ab");
    await node.store(keys.slice(-1), { ms: 2 });
    expect(await handOver(node)).toMatchObject({ total: 70, checked: 70, sent: 1 });
    const [, parts, blocks, segments] = node.questions("compare").map(({ spans }) => spans);
    expect([parts, blocks]).toMatchObject([[{ from: from - 16, to: from + 112 }], [{ from, to: from + 16 }]]);
    expect(new Set(segments?.map((span) => span.to - span.from))).toEqual(new Set([1]));
    expect(offers(node).flat().length).toBeLessThan(15);
    expect(stores(node)).toEqual([keys.slice(-1)]);
  });

  it("skips the parts that were acknowledged, although the other node has newer entries there", async () => {
    const node = await OneNode.start();
    const [early, late] = [keysBetween(0, 128, 70), keysBetween(128, 256, 8)];
    await node.store([...late, ...early], {}, "ab");
    await node.store(early, { ms: 2 }, "b");
    const since = node.replica.tree.changes;
    await node.store(late.slice(0, 1), { ms: 2 });
    expect(await handOver(node, since)).toMatchObject({ checked: 78, sent: 1 });
    expect(offers(node)).toEqual([late]);
  });

  it("does not split a single segment, however many entries it has", async () => {
    const node = await OneNode.start();
    // It would take a million hashes to find that many keys of one segment, so only the tree has these.
    for (let at = 0; at < 65; at += 1) node.replica.tree.count(5, `${at}`, entryOf(""), 1);
    await handOver(node);
    expect(node.asked.map(({ ask }) => ask.body.kind)).toEqual(Array(4).fill("compare"));
  });
});

describe("an offer", () => {
  it("has only keys that the other node owns, from the ranges that differ", async () => {
    const node = await OneNode.start();
    const [owned = "", withTwo = ""] = keysIn(2, 2);
    await node.store([keyIn(0), owned]);
    await node.store([withTwo, keyIn(3)], { n: 2 });
    await node.store([keyIn(1)], { n: 4 }, "ab");
    await handOver(node);
    expect(offers(node)).toEqual([[keyIn(3), owned, keyIn(0)]]);
  });

  it.each([
    [3, 1],
    [2, 2],
  ])("reads adjacent ranges with 3 and %i replicas in %i scans", async (n, scans) => {
    const node = await OneNode.start();
    node.view = viewOf({ owners: "bbbbbbbb" });
    await node.store([keyIn(1)]);
    await node.store([keyIn(2)], { n });
    const page = vi.spyOn(node.replica, "page");
    await handOver(node);
    expect([offers(node), page.mock.calls.length]).toEqual([[[keyIn(1), keyIn(2)]], scans]);
  });

  it.each([
    [
      [20, 20],
      [32, 8],
    ],
    [
      [32, 5],
      [32, 5],
    ],
    [
      [64, 0],
      [32, 32],
    ],
  ])("under load takes ranges of %j keys in batches of %j", async ([first = 0, second = 0], batches) => {
    const node = await OneNode.start();
    const keys = [...keysIn(3, first), ...keysIn(2, second)];
    await node.store(keys, { ms: 1 });
    await node.store(keys, { ms: 2 }, "b");
    node.isBusy = true;
    const page = vi.spyOn(node.replica, "page");
    await handOver(node);
    expect([offers(node).map(({ length }) => length), offers(node).flat(), stores(node)]).toEqual([batches, keys, []]);
    expect(page.mock.calls.map(([, , limit]) => limit)).not.toContain(0);
  });

  it.each([
    [0, 1],
    [1, 2],
  ])("ends once its entries exceed a page by %i bytes (%i offers)", async (excess, count) => {
    const node = await OneNode.start();
    await node.store([keyIn(3)], { bytes: maxPageBytes - keyBytes + excess });
    await node.store([keyIn(2)]);
    await node.store([keyIn(3), keyIn(2)], { ms: 2 }, "b");
    await handOver(node);
    expect(offers(node)).toHaveLength(count);
  });

  it.each([
    [16, 2],
    [17, 1],
  ])("after a batch of which %i of 32 were lacking: %i offers for two batches", async (lacking, count) => {
    const node = await OneNode.start();
    const keys = keysIn(0, 40);
    await node.store(keys);
    await node.store(keys.slice(lacking, 36), {}, "b");
    node.isBusy = true;
    expect(await handOver(node)).toMatchObject({ checked: 40, sent: lacking + 4 });
    expect([offers(node).length, node.held(keys, "b")]).toEqual([count, keys]);
  });
});

describe("the entries", () => {
  it("cost their number and their bytes, and an eighth of the bytes that were read", async () => {
    const node = await OneNode.start();
    const keys = keysIn(0, 2);
    await node.store(keys, { bytes: 32_768 - keyBytes });
    await node.store(keys.slice(1), {}, "b");
    expect((await handOver(node)).steps).toEqual([{ checked: 2, sent: 1, cost: 2 + 4 + 1 }]);
  });

  it.each([
    [maxPageBytes / 2, [2]],
    [maxPageBytes / 2 + 1, [1, 1]],
    [maxPageBytes + 1, [1, 1]],
  ])("of %i bytes each travel in messages of %j", async (size, counts) => {
    const node = await OneNode.start();
    const keys = keysIn(0, 2);
    await node.store(keys, { bytes: size - keyBytes });
    await handOver(node);
    expect([stores(node).map(({ length }) => length), node.held(keys, "b")]).toEqual([counts, keys]);
  });

  it("are read again for a repetition, so that no replaced or reaped one arrives late", async () => {
    const node = await OneNode.start();
    const [replaced = "", reaped = ""] = keysIn(0, 2);
    await node.store([replaced, reaped]);
    node.react = (_, { kind }) => {
      if (kind !== "store" || stores(node).length > 1) return undefined;
      node.replica.merge(replaced, entryOf(replaced, { ms: 2, bytes: null }));
      node.replica.removeIf(reaped, () => true);
      return "lost";
    };
    await handOver(node);
    expect([replaced, reaped].map((key) => node.replicaOf("b").entry(key)?.value)).toEqual([null, undefined]);
  });

  it.each(["compare", "offer", "store"])("count as unsent if the question %s is refused", async (refused) => {
    const node = await OneNode.start();
    await node.store([keyIn(0)]);
    node.react = (_, { kind }) => (kind === refused ? { kind: "refused" } : undefined);
    await expect(handOver(node)).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });
});
