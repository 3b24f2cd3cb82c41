/** What the receiver of a handoff stores, and what it answers (RING_DESIGN.md). */
import { expect, it } from "vitest";
import { applyQuestion } from "#services/ring/handoff/receive";
import type { DiskSpace } from "#services/storage/space/disk-space";
import { entryOf, keyIn, keysIn, OneNode, rangeSegments } from "./one-node.ts";

const [older = "", same = "", newer = "", absent = ""] = keysIn(1, 4);
const keys = [older, same, newer, absent];
const entries = keys.map((key) => entryOf(key, { ms: 2 }));
const diskWith = (hasRoom: boolean) => ({ admit: () => hasRoom }) as unknown as DiskSpace;

async function start() {
  const node = await OneNode.start();
  for (const [at, key] of [older, same, newer].entries()) await node.store([key], { ms: at + 1 });
  return { node, times: () => keys.map((key) => node.replica.entry(key)?.stamp.ms) };
}

it("names the spans whose sums differ", async () => {
  const { node } = await start();
  const spans = [0, 1, 2].map((range) => ({ from: range * rangeSegments, to: (range + 1) * rangeSegments, minN: 1 }));
  const empty = spans.map((span) => ({ ...span, sum: node.replicaOf("b").tree.sumOf(span) }));
  expect(applyQuestion(node.ports, { kind: "compare", spans: empty })).toEqual([1]);
});

it.each([undefined, diskWith(true)])("wants and stores only what is newer (%#)", async (space) => {
  const { node, times } = await start();
  expect(applyQuestion(node.ports, { kind: "offer", versions: entries })).toEqual([0, 3]);
  expect(applyQuestion(node.ports, { kind: "store", entries }, space)).toEqual([0, 3]);
  expect(times()).toEqual([2, 2, 3, 2]);
});

it("stores a key that it does not own only in place of an older copy", async () => {
  const { node } = await start();
  await node.store([keyIn(4)]);
  const tombstones = [keyIn(0), keyIn(4)].map((key) => entryOf(key, { ms: 2, bytes: null }));
  expect(applyQuestion(node.ports, { kind: "store", entries: tombstones })).toEqual([1]);
  expect(tombstones.map(({ key }) => node.replica.entry(key)?.value)).toEqual([undefined, null]);
});

it("with a full disk refuses a message with a value that it lacks, and takes tombstones", async () => {
  const { node, times } = await start();
  const store = (some: typeof entries) => applyQuestion(node.ports, { kind: "store", entries: some }, diskWith(false));
  expect([store(entries), times()]).toEqual([null, [1, 2, 3, undefined]]);
  expect(store([...entries.slice(1, 3), entryOf(older, { ms: 2, bytes: null })])).toEqual([2]);
});

it("forgets a reaped key, unless it was written again", async () => {
  const { node, times } = await start();
  expect(applyQuestion(node.ports, { kind: "forget", versions: entries })).toEqual([]);
  expect(times()).toEqual([undefined, undefined, 3, undefined]);
});
