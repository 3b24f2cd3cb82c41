/**
 * `ensureEnsemble` and `ensureKeyspace` wait for more nodes if the replicas need them. No node ever joins a test cluster, so it refuses such a call
 * at once.
 */
import { parseShard } from "#protocol/cluster/keyspace";
import { tooFewNodesFor } from "#protocol/cluster/placement-operations";
import { checkNewEnsemble, checkNewKeyspace } from "#services/cluster/cluster-arguments";
import { invalid } from "#services/rpc/arguments";
import type { AdminClient } from "#services/types/admin";
import type { CallOptions } from "#services/types/public-types";
import type { MembershipStatus } from "#services/types/status";

type EnsureCalls = Pick<AdminClient, "ensureEnsemble" | "ensureKeyspace">;

/** @param memberships returns what each running node knows of the cluster. */
export function withReplicaCheck(calls: EnsureCalls, memberships: () => readonly MembershipStatus[]): EnsureCalls {
  const { ensureEnsemble, ensureKeyspace } = calls;
  const check = (name: string, replicas: number, options: CallOptions | undefined): void => {
    // A test that sets a timeout may expect it, as its service would get it from a real cluster.
    if (options?.timeoutMs !== undefined) return;
    const known = memberships().filter(({ state }) => state === "enabled");
    const count = Math.min(...known.map(({ nodes }) => nodes.length));
    const isNamed = (ensemble: string): boolean => ensemble === name || parseShard(ensemble)?.keyspace === name;
    if (replicas > count && !known.some(({ ensembles }) => ensembles.some(isNamed)))
      throw invalid(tooFewNodesFor(replicas, count));
  };
  return {
    ensureEnsemble: async (name, config, options) => {
      check(name, checkNewEnsemble(config).replicas ?? 0, options);
      return ensureEnsemble(name, config, options);
    },
    ensureKeyspace: async (name, config, options) => {
      check(name, checkNewKeyspace(name, config).replicas, options);
      return ensureKeyspace(name, config, options);
    },
  };
}
