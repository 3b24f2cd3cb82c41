/** Connects the availability checker to a running cluster, and describes an ensemble that does not serve. */
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import { ServiceChecker, type ServiceWitness } from "./checkers/service.ts";
import type { Cluster } from "./cluster.ts";
import type { Nemesis } from "./nemesis.ts";
import type { Stage } from "./workloads/stage.ts";

/** The interval at which the availability checker samples the cluster. */
const pollEveryMs = 250;

/** Returns all ensembles that should exist. */
export function ensemblesOf({ ledger }: Cluster, { operator }: Nemesis): readonly EnsembleName[] {
  return ledger.ensembles.map(ensembleNameOf).filter((ensemble) => !operator.deleted.has(ensemble));
}

export function watchService({ cluster, nemesis, withinMs }: Stage): ServiceChecker {
  const canVote = (node: NodeName): boolean => nemesis.isWell(node) && !cluster.isInHandshake(node);
  const witness: ServiceWitness = {
    ensembles: () => ensemblesOf(cluster, nemesis),
    nowMs: () => cluster.nowMs,
    hasQuorum: (ensemble) => nemesis.losses.hasQuorumOf(cluster.ledger.idOf(ensemble), canVote),
    isServed: (ensemble) => {
      const leader = cluster.leader(ensemble);
      return leader !== undefined && nemesis.isWell(leader);
    },
    describe: (ensemble) => describePeers(cluster, ensemble),
    found: (violation) => cluster.violate(violation),
  };
  const checker = new ServiceChecker(witness, withinMs);
  const poll = (): void => {
    checker.poll();
    cluster.time.after(pollEveryMs * 1000, poll);
  };
  poll();
  cluster.onCrash = (led) => checker.crashed(led);
  return checker;
}

export function describePeers(cluster: Cluster, ensemble: EnsembleName): string {
  const states = cluster.nodeNames.map((name) => {
    const node = cluster.node(name);
    const peer = node?.status().peers.find((one) => one.ensemble === ensemble);
    if (peer === undefined) return `${name} ${node === undefined ? "is down" : "runs no peer"}`;
    const views = peer.views.map((view) => view.join("+")).join(" | ");
    return `${name} ${peer.state} in epoch ${peer.epoch}, ${node?.isTrusted(ensemble) === true ? "trusted" : "untrusted"}, ${views}`;
  });
  return states.join(", ");
}
