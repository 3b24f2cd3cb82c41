/** Decision 0031: the cluster state forgets deleted ensembles, and gossip does not bring them back. */
import { expect, it } from "vitest";
import {
  type ClusterState,
  deltaSince,
  digestOf,
  ensembleNamed,
  ensemblesIn,
  find,
  mergeStates,
  newCluster,
  splitState,
} from "#protocol/cluster/cluster-state";
import { firstEpochOf } from "#protocol/cluster/deleted-ensembles";
import { isRemovedMember } from "#protocol/cluster/obsolete-copy";
import { maxFirstEpoch } from "#protocol/consensus/recovery";
import { decodeState, encodeState } from "#services/cluster/manager/state-codec";
import { makeRecord } from "#test/support/suites/storage-parts";
import { afterCommands, churned } from "#test/support/churn";
import { fromTuple, toTuple } from "#transport/schema";

const create = (name: string, options = "{}") => ({ type: "createEnsemble", name, members: ["n1"], options }) as const;
const remove = (name: string, epoch = 0) => ({ type: "deleteEnsemble", name, epoch }) as const;
const namesIn = (state: ClusterState) => ensemblesIn(state).map(({ name }) => name);

const empty = newCluster("c", [{ name: "n1", instance: "aaaaaaaa" }]);
const early: ClusterState = {
  ...afterCommands(empty, create("gone"), create("kept")),
  pending: [{ name: "gone", vsn: { epoch: 1, seq: 2 }, views: [["n1"]] }],
};
const late = churned(afterCommands(early, remove("gone", 70_000)), 1010);

it("remembers the last 1,000 deleted names, and nothing else of the others", () => {
  expect(late.ensembles.filter(({ deleted }) => deleted)).toHaveLength(1000);
  expect([find(late.ensembles, "tenant9"), late.pending]).toEqual([undefined, []]);
  expect(() => afterCommands(late, create("tenant10"))).toThrow("ENSEMBLE_EXISTS");
});

it("starts a forgotten name above the epochs of its predecessor", () => {
  expect(firstEpochOf(ensembleNamed(afterCommands(late, create("gone")), "gone")!)).toBeGreaterThan(70_000);
});

it("reuses a name whose ensemble had the highest firstEpoch", () => {
  const first = afterCommands(empty, create("e", JSON.stringify({ firstEpoch: maxFirstEpoch })), remove("e"));
  const reused = afterCommands(first, { ...create("e"), reuseName: true });
  expect(firstEpochOf(ensembleNamed(reused, "e")!)).toBeGreaterThan(maxFirstEpoch);
});

it("takes no forgotten ensemble from an old state, which drops it and keeps the survivors", () => {
  expect(mergeStates(late, early)).toBe(late);
  const pieces = splitState(deltaSince(late, digestOf(early))!, 500);
  for (const order of [pieces, pieces.toReversed()])
    expect(encodeState(order.reduce(mergeStates, early))).toEqual(encodeState(late));
  expect(namesIn(mergeStates(early, pieces[0]!))).toEqual(["kept", "root"]);
});

it("keeps an ensemble that a root ensemble did not know after its recovery", () => {
  const withNew = afterCommands(late, create("new"));
  expect(namesIn(mergeStates(withNew, churned(late, 20, "other")))).toEqual(["kept", "new", "root"]);
});

it("stores and sends horizon and generations, and leaves them out of a state without any", () => {
  const state = afterCommands(late, create("gone"));
  const message = {
    type: "gossip",
    node: "n1",
    cluster: "c",
    summary: "",
    digest: digestOf(state),
    news: state,
  } as const;
  expect(decodeState(encodeState(state))).toMatchObject(state);
  expect(fromTuple(toTuple(message))).toEqual(message);
  expect(new TextDecoder().decode(encodeState(early))).not.toMatch(/generation|deletions|horizon/);
});

it("takes a member for removed only by views that are newer than its own fact", () => {
  const base = makeRecord(5);
  const record = { ...base, fact: { ...base.fact, epoch: 5, seq: 3, views: [["n2"]] } };
  const isRemovedAt = (seq: number) => {
    const ensembles = [{ ...ensembleNamed(early, "kept")!, vsn: { epoch: 5, seq } }];
    return isRemovedMember({ state: { ...early, ensembles }, forgotten: [] }, { id: "kept", peer: "n2", record });
  };
  expect([2, 4].map(isRemovedAt)).toEqual([false, true]);
});
