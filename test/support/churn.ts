/** Cluster states after many creations and deletions. */
import type { ClusterState } from "#protocol/cluster/cluster-state";
import { applyRootCommand, type RootCommand } from "#protocol/cluster/root-operations";

export function afterCommands(state: ClusterState, ...commands: RootCommand[]): ClusterState {
  const outcome = applyRootCommand(state, { type: "batch", commands }, { epoch: 1, seq: 1 });
  if (!outcome.ok) throw new Error(`${outcome.code}: ${outcome.message}`);
  return outcome.state;
}

export function churned(state: ClusterState, count: number, prefix = "tenant"): ClusterState {
  const commands = Array.from({ length: count }, (_, at): RootCommand[] => [
    { type: "createEnsemble", name: `${prefix}${at}`, members: ["n1"], options: "{}" },
    { type: "deleteEnsemble", name: `${prefix}${at}` },
  ]);
  return afterCommands(state, ...commands.flat());
}
