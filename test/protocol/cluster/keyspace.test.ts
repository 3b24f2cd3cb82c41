/** Keyspaces in the cluster state: decision 0039. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  type ClusterState,
  deltaSince,
  digestOf,
  ensemblesIn,
  find,
  isDeletedName,
  keyspaceNamed,
  mergeStates,
  newCluster,
  splitState,
  validateState,
} from "#protocol/cluster/cluster-state";
import { countDeletions, rememberedDeletions } from "#protocol/cluster/deleted-ensembles";
import { parseShard, shardNames } from "#protocol/cluster/keyspace";
import { applyRootCommand, type RootCommand } from "#protocol/cluster/root-operations";
import { decodeState, encodeState } from "#services/cluster/manager/state-codec";

const nodes = ["n1", "n2", "n3", "n4"];
const first = nodes.map((name) => ({ name, instance: name.repeat(4) }));
const empty = newCluster("c1", first);
let seq = 1;

function outcomeOf(state: ClusterState, command: RootCommand) {
  return applyRootCommand(state, command, { epoch: 1, seq: (seq += 1) });
}

function after(state: ClusterState, ...commands: RootCommand[]): ClusterState {
  return commands.reduce((before, command) => {
    const outcome = outcomeOf(before, command);
    if (!outcome.ok) throw new Error(outcome.message);
    return outcome.state;
  }, state);
}

const ensure = (name: string, shards?: number, reuseName = false): RootCommand => ({
  ...{ type: "ensureKeyspace", name, options: "{}", reuseName, placed: { replicas: 3, ready: nodes } },
  ...(shards !== undefined && { shards }),
});
const drop = (name: string): RootCommand => ({ type: "deleteKeyspace", name });
const plain = (name: string): RootCommand => ({
  type: "createEnsemble",
  name,
  members: ["n1"],
  options: "{}",
  reuseName: true,
});
const namesIn = (state: ClusterState): string[] => state.ensembles.map(({ name }) => name);

describe("the cluster state with keyspaces", () => {
  it("names shards in a stored format", () => {
    expect(shardNames("orders", 16)[3]).toBe("orders__shard03of16");
    expect(shardNames("a", 1)).toEqual(["a__shard0of1"]);
    expect(shardNames("a", 256)).toEqual(shardNames("a", 256).toSorted());
    expect(parseShard("a__b__shard007of256")).toEqual({ keyspace: "a__b", index: 7, shards: 256 });
    expect(["orders", "a__shard", "a__shard1of0"].map(parseShard)).toEqual([undefined, undefined, undefined]);
  });

  it("gets a record and evenly placed shards in one write, which survive their encoding", () => {
    const state = after(empty, ensure("k", 8));
    const shards = ensemblesIn(state).filter(({ name }) => name !== "root");
    expect(shards.map(({ name }) => name)).toEqual(shardNames("k", 8));
    expect(nodes.map((node) => shards.filter(({ created }) => created.includes(node)).length)).toEqual([6, 6, 6, 6]);
    expect(validateState(state)).toBeNull();
    expect(decodeState(encodeState(state))).toMatchObject(state);
    expect(after(state, ensure("k", 8), ensure("k"))).toBe(state);
  });

  it.each<[string, RootCommand, string]>([
    ["another number of shards", ensure("k", 3), "INVALID_ARGUMENT"],
    ["an ensemble's name", ensure("e"), "ENSEMBLE_EXISTS"],
    ["a deleted name", ensure("gone"), "ENSEMBLE_EXISTS"],
    ["0 shards", ensure("x", 0), "INVALID_ARGUMENT"],
    ["257 shards", ensure("x", 257), "INVALID_ARGUMENT"],
    ["an ensemble with a keyspace's name", plain("k"), "ENSEMBLE_EXISTS"],
    ["an ensemble with a shard's name", plain("k__shard0of2"), "INVALID_ARGUMENT"],
    ["an ensemble with a deleted shard's name", plain("gone__shard0of2"), "INVALID_ARGUMENT"],
    ["deleting one shard", { type: "deleteEnsemble", name: "k__shard0of2" }, "INVALID_ARGUMENT"],
    ["deleting a keyspace as an ensemble", { type: "deleteEnsemble", name: "k" }, "INVALID_ARGUMENT"],
    ["deleting an ensemble as a keyspace", drop("e"), "INVALID_ARGUMENT"],
    ["deleting an unknown keyspace", drop("x"), "NO_SUCH_ENSEMBLE"],
  ])("refuses %s", (_, command, code) => {
    const state = after(empty, ensure("k", 2), plain("e"), ensure("gone", 2), drop("gone"));
    expect(outcomeOf(state, command)).toMatchObject({ ok: false, code });
  });

  it("gives an ensemble another generation than a former shard of its name", () => {
    const reuse = { ...plain("k"), reuseName: true };
    const state = after(empty, ensure("k", 2), drop("k"), reuse, plain("k__shard0of2"));
    expect(find(state.ensembles, "k__shard0of2")?.generation).toBeGreaterThan(0);
  });

  it("counts a deletion as one, keeps one entry of it, and starts the next keyspace above every shard", () => {
    const created = after(empty, ensure("k", 256));
    const ensembles = [{ ...find(created.ensembles, "k__shard200of256")!, vsn: { epoch: 9000, seq: 1 } }];
    const deleted = after(mergeStates(created, { ...empty, ensembles }), drop("k"));
    expect([namesIn(deleted), countDeletions(deleted), deleted.placement?.wants]).toEqual([["k", "root"], 1, []]);
    expect(isDeletedName(deleted, "k__shard200of256")).toBe(true);
    expect(after(deleted, drop("k"))).toBe(deleted);
    const again = after(deleted, ensure("k", 2, true));
    expect(find(again.ensembles, "k__shard0of2")?.generation).toBeGreaterThan(9000);
    expect(outcomeOf(again, { type: "deleteKeyspace", name: "k", generation: 0 })).toMatchObject({
      code: "UNAVAILABLE",
    });
  });

  it("brings no shard back from older states, in any order and in pieces", () => {
    const one = after(empty, ensure("k", 3), ensure("other", 2));
    const moving = { ...one, pending: [{ name: "k__shard1of3", vsn: { epoch: 2, seq: 2 }, views: [["n4"]] }] };
    const history = [empty, one, moving];
    for (const command of [drop("k"), ensure("k", 3, true), drop("k"), ensure("k", 2, true), drop("k"), plain("k")])
      history.push(after(history.at(-1)!, command));
    for (const [at, newest] of history.entries()) {
      const pieces = history.slice(0, at + 1).flatMap((state) => splitState(state, 2));
      const shuffled = fc.shuffledSubarray(pieces, { minLength: pieces.length });
      const converges = (order: ClusterState[]): void => {
        const merged = order.reduce(mergeStates, empty);
        expect([merged.ensembles, merged.pending]).toEqual([newest.ensembles, newest.pending]);
      };
      fc.assert(fc.property(shuffled, converges), { numRuns: 30 });
      for (const older of history.slice(0, at)) {
        expect(mergeStates(newest, older)).toBe(newest);
        expect(mergeStates(older, deltaSince(newest, digestOf(older)) ?? empty).ensembles).toEqual(newest.ensembles);
      }
    }
  });

  it("keeps a keyspace, and forgets a deleted one for good, when the horizon passes them", () => {
    const old = after(empty, ensure("kept", 2), ensure("gone", 2));
    let state = after(old, drop("gone"));
    for (let at = 0; at <= rememberedDeletions; at += 1)
      state = after(state, plain(`e${at}`), { type: "deleteEnsemble", name: `e${at}` });
    for (const merged of [mergeStates(state, old), mergeStates(old, state)]) {
      expect(namesIn(merged).filter((name) => !name.startsWith("e"))).toEqual([
        "kept",
        ...shardNames("kept", 2),
        "root",
      ]);
      expect(keyspaceNamed(merged, "kept")?.shards).toBe(2);
    }
  });
});
