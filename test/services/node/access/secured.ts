/** A cluster in virtual time with the ensemble `demo`, a ring, and an operator who may do everything. */
import "#services/features/locks/client/locks";
import type { Settings } from "#protocol/settings";
import type { UserRights } from "#services/types/public-types";
import { startRing } from "../../ring/ring-cluster.ts";

export const names = ["n1", "n2", "n3"];

/** @param rules null: the cluster has none, not even the operator's. @param members of `demo`. */
export async function secured(
  rules: Record<string, UserRights> | null,
  members = names,
  settings: Partial<Settings> = {},
) {
  const cluster = await startRing(names, { ensembles: [], first: names, settings });
  const end = <T>(call: Promise<T>, ms?: number) => cluster.result(call, ms);
  const clientOf = (user: string) => cluster.client(user, { bus: cluster.network.bus(user, "1", user) });
  const ops = clientOf("ops");
  await end(Promise.all(names.map((name) => cluster.member(name).node.whenJoined({ timeoutMs: 20_000 }))));
  await end(ops.admin.createEnsemble("demo", { members }));
  const setAccess = async (user: string, rights: UserRights | null) => {
    await end(ops.admin.setAccess(user, rights));
    await cluster.clock.advance(20);
  };
  for (const [user, rights] of Object.entries(rules === null ? {} : { ops: { write: ["*"] }, ...rules }))
    await setAccess(user, rights);
  await cluster.serving();
  return { cluster, end, clientOf, setAccess, ops, store: ops.ensemble("demo") };
}
