/** Inputs at and past the limits of docs/reference/LIMITS.md. */
import { expect, it, vi } from "vitest";
// The first `transaction` loads this module, which takes time that is not virtual.
import "#services/features/transactions/client/transaction";
import type { Rights } from "#protocol/cluster/access";
import { newCluster } from "#protocol/cluster/cluster-state";
import { applyRootCommand } from "#protocol/cluster/root-operations";
import { clientOf, ended, serving } from "../features/locks/clients.ts";

const keys = (length: number) => Array.from({ length }, (_, n) => `k${n}`);
const refusal = (limit: string) => ({ code: "INVALID_ARGUMENT", message: expect.stringContaining(limit) });

it("getMany reads a long array in batches, and refuses one past its limit", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  await ended(cluster, store.put("k2400", 1));
  const found = await ended(cluster, store.getMany(keys(2500)));
  expect([found.length, found.findIndex(Boolean)]).toEqual([2500, 2400]);
  await expect(ended(cluster, store.getMany(new Array(1_000_001)))).rejects.toMatchObject(refusal("1000000"));
  await expect(ended(cluster, store.getMany(new Array(2)))).rejects.toMatchObject(refusal("must be a string"));
});

it("getMany of a transaction stops at its limit, however long the array is", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  const get = vi.fn(() => "last");
  const many = Object.defineProperty(keys(2000), 1999, { get });
  await expect(
    ended(
      cluster,
      store.transaction((tx) => tx.getMany(many)),
    ),
  ).rejects.toMatchObject(refusal("1000"));
  expect(get).not.toHaveBeenCalled();
});

it("access rules that could not be reported are refused, and a rule can still be removed", () => {
  const read = Array.from({ length: 1000 }, () => "");
  let state = newCluster("c", [{ name: "n1", instance: "i1" }]);
  const set = (user: string, rights: Rights | null) => {
    const outcome = applyRootCommand(
      state,
      { type: "setAccess", user, rights },
      { epoch: state.members.vsn.epoch + 1, seq: 0 },
    );
    if (outcome.ok) ({ state } = outcome);
    return outcome;
  };
  const outcomes = Array.from({ length: 100 }, (_, n) => set(`u${n}`, { read, write: [] }));
  expect(outcomes.at(-1)).toMatchObject(refusal("262144"));
  expect([JSON.stringify(state.members.access).length <= 262_144, set("u0", null).ok]).toEqual([true, true]);
});
