/** Makes the node records of a cluster that has been formed, so that a run's time 0 is the start of its first election. */
import { invariant } from "#common/errors";
import { adoptionOf, type DeclaredEnsembles } from "#protocol/cluster/adoption";
import { newCluster } from "#protocol/cluster/cluster-state";
import { ownVersions } from "#protocol/cluster/features";
import { applyRootCommand } from "#protocol/cluster/root-operations";
import type { NodeName } from "#protocol/identifiers";
import type { Settings } from "#protocol/settings";
import { NodeRecord } from "#services/cluster/identity/node-record";

export function formedRecords(
  nodes: readonly NodeName[],
  ensembles: DeclaredEnsembles,
  { ringPartitions: partitions, ringReplicas: spacing, rootPeers }: Settings,
): Map<NodeName, Uint8Array> {
  const first = nodes.toSorted().map((name) => ({ name, instance: `directory${name}` }));
  let state = newCluster("0formed", first, { partitions, spacing, rootPeers }, ownVersions.features);
  for (const [name, { members }] of Object.entries(ensembles)) {
    const command = { type: "adoptEnsemble", name, members, adoption: adoptionOf(name, []) } as const;
    const outcome = applyRootCommand(state, command, state.members.vsn);
    invariant(outcome.ok, `the cluster takes the ensemble ${name}`);
    ({ state } = outcome);
  }
  const records = new Map<NodeName, Uint8Array>();
  for (const { name, instance } of first)
    new NodeRecord(instance, (bytes) => records.set(name, bytes)).saveManager({ phase: "member", state });
  return records;
}
