/** An entry is found when its deadline has come, and never before. */
import { expect, it } from "vitest";
import { maxDueMs, maxTag } from "#protocol/consensus/key-deadlines";
import { pack } from "#services/storage/index/packing";
import { entryOf, indexOf, insert, keyOf } from "./indexes.ts";

/** The keys are long, so that they fill several pages. */
const keys = Array.from({ length: 300 }, (_, n) => keyOf(n).padEnd(900, "x"));
const [first = "", second = ""] = keys;
const last = keys.at(-1) ?? "";

function indexed() {
  const index = indexOf(keys.map((key) => entryOf(key)));
  const dueAt = (nowMs: number, limit = 9, tags: number[] = []) =>
    index.deadlines.findDue({ nowMs, limit, tags: new Set(tags) })?.toSorted();
  return { index, deadlines: index.deadlines, dueAt };
}

it.each([
  { dueMs: 0, tag: 1 },
  { dueMs: 2 ** 32, tag: 2 },
  { dueMs: maxDueMs, tag: maxTag },
])("keeps %j through an overwrite, until it is deleted", (deadline) => {
  const { index, deadlines } = indexed();
  expect([deadlines.set(first, deadline), deadlines.set("absent", deadline)]).toEqual([true, false]);
  insert(index, entryOf(first, 2));
  expect([first, first, second, "absent"].map((key) => deadlines.delete(key))).toEqual([
    deadline,
    undefined,
    undefined,
    undefined,
  ]);
});

it("finds the due keys up to a limit, takes turns among the pages, and then has nothing to visit", () => {
  const { deadlines, dueAt } = indexed();
  for (const [key, dueMs] of [
    [last, 20],
    [keys[200]!, 10],
    [keys[201]!, 20],
  ] as const)
    deadlines.set(key, { dueMs, tag: 1 });
  expect([dueAt(9), dueAt(10), dueAt(19), dueAt(20)]).toEqual([
    undefined,
    [keys[200]],
    [keys[200]],
    [keys[200], keys[201], last],
  ]);
  expect([dueAt(20, 1), dueAt(20, 1)]).toEqual([[keys[200]], [last]]);
  for (const key of keys) deadlines.delete(key);
  expect([dueAt(20), dueAt(20)]).toEqual([[], undefined]);
});

it("finds the keys of a tag before their time, once it is told to look again", () => {
  const { deadlines, dueAt } = indexed();
  for (const key of [first, second, last]) deadlines.set(key, { dueMs: 50, tag: key === second ? 1 : 7 });
  deadlines.revisit();
  expect([dueAt(0, 9, [7]), [...deadlines.keysWith(new Set([1]))]]).toEqual([[first, last], [second]]);
});

it("shows no deadline of an earlier leadership", () => {
  const { deadlines, dueAt } = indexed();
  for (const key of keys) deadlines.set(key, { dueMs: 1, tag: 1 });
  deadlines.clear();
  deadlines.set(last, { dueMs: 1, tag: 1 });
  deadlines.revisit();
  expect([keys.filter((key) => deadlines.get(key)), dueAt(5), [...deadlines.keysWith(new Set([1]))]]).toEqual([
    [last],
    [last],
    [last],
  ]);
});

it("moves a deadline with its row, and gives none to a key that is created again", async () => {
  const { index, deadlines, dueAt } = indexed();
  for (const key of keys) deadlines.set(key, { dueMs: 1, tag: 1 });
  for (const key of keys.slice(0, -1)) index.remove(key);
  insert(index, entryOf(first));
  index.takeChanges(() => undefined);
  const row = index.find(last);
  await pack(index, async () => undefined);
  insert(index, entryOf(second));
  expect([index.find(last) === row, dueAt(1)]).toEqual([false, [last]]);
});
