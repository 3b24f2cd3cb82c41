/** A peer's objects, and the reap floor among them. PROTOCOL R7, R18, R23, R26. */
import { expect, it } from "vitest";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { placeholderOf } from "#services/consensus/placeholder";
import { objectOf } from "../runtime/fakes.ts";
import { leaderParts } from "./leader/rounds.ts";

it("shows writes and removals before the store has them", async () => {
  const { objects, clock } = leaderParts();
  const state = () => [objects.read("k").kind, objects.leaf("k").kind, objects.isPending("k")];
  objects.write(objectOf("k", 6, 1));
  expect(state()).toEqual(["found", "found", true]);
  await clock.settle();
  expect(state()).toEqual(["found", "found", false]);
  objects.remove("k");
  expect(state()).toEqual(["absent", "absent", true]);
});

it("reads its tree after its own writes, and does not wait for those of other ensembles", async () => {
  const { objects, outbox, storage, clock } = leaderParts();
  const readsNow = async (): Promise<number> => {
    let count = 0;
    for (const read of [objects.hashPages(), objects.pages(0, [0]), objects.segments([0])])
      void read.then(() => (count += 1));
    await clock.settle();
    return count;
  };
  storage.instant = false;
  outbox.writeObject("other", objectOf("other", 6, 1));
  await clock.settle();
  expect(await readsNow()).toBe(3);
  objects.write(objectOf("k", 6, 1));
  expect(await readsNow()).toBe(0);
  storage.land();
  await clock.settle();
  expect(await readsNow()).toBe(0);
  storage.land();
  await clock.settle();
  expect(await readsNow()).toBe(3);
  outbox.close();
  expect(await readsNow()).toBe(0);
});

it.each([1, 2])("does not write the seq %i over the seq 2", (seq) => {
  const { objects } = leaderParts();
  objects.write(objectOf("k", 6, 2));
  expect(() => objects.write(objectOf("k", 6, seq))).toThrow("ballots rise");
});

it.each(["value", null])("reads the placeholder of %s as damage", (text) => {
  const { objects } = leaderParts();
  // A later leader has rewritten the object, so its ballot does not tell its version.
  const placeholder = placeholderOf({ ...objectOf("k", 6, 1, text), ballot: { epoch: 7, seq: 1 } });
  objects.replace(placeholder);
  expect([objects.read("k").kind, placeholder.value === null]).toEqual(["damaged", text === null]);
});

it("rebuilds a tombstone whose key and ballot give its hash, and stores it again", async () => {
  const { objects, storage, clock } = leaderParts();
  const tombstone = objectOf("k", 6, 1, null);
  objects.replace(placeholderOf(tombstone));
  expect(objects.read("k")).toEqual({ kind: "found", object: tombstone });
  await clock.settle();
  expect(storage.read("demo", "k")).toMatchObject({ object: { version: tombstone.version } });
});

it("follows each change of the reap floor, which counts only in its epoch", () => {
  const { objects } = leaderParts();
  const seqs = () => [5, 6, 7].map((epoch) => objects.reapFloor.seqIn(epoch));
  expect(seqs()).toEqual([0, 0, 0]);
  objects.write(objectOf(reapFloorKey, 7, 1, "6.5"));
  expect(seqs()).toEqual([0, 5, 0]);
  objects.remove(reapFloorKey);
  expect(seqs()).toEqual([0, 0, 0]);
});

it("confirms no damaged floor, and refuses all that it may have covered", async () => {
  const { objects, storage, clock } = leaderParts();
  const { reapFloor } = objects;
  const covered = () => [5, 6, 9, 10].filter((seq) => reapFloor.covers({ epoch: 6, seq }));
  objects.write(objectOf(reapFloorKey, 6, 9, "6.5"));
  await clock.settle();
  expect([reapFloor.damage(), covered()]).toEqual([null, [5]]);
  storage.damaged.add(reapFloorKey);
  await Promise.all([objects.verify(), clock.settle()]);
  expect([covered(), reapFloor.seqIn(6), reapFloor.damage()?.kind]).toEqual([[5, 6, 9], 0, "damaged"]);
});
