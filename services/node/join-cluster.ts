/** How a node that starts comes into its cluster: it makes it, it joins it, or it is in it already. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName, NodeName } from "#machines/protocol/identifiers";
import type { Clock } from "#machines/protocol/ports";
import type { QuorateNode } from "#machines/protocol/public-types";

export type JoinMode =
  | { readonly kind: "enable" }
  /** Of one of them: the same list can be given to all nodes. */
  | { readonly kind: "join"; readonly nodes: readonly NodeName[] }
  /** By itself, with the members that it was started with. */
  | { readonly kind: "members" }
  /** As it is: in the cluster that its directory says, or in none. */
  | { readonly kind: "stay" };

const attemptMs = 2000;
const pauseMs = 200;
const longestMs = 2 ** 31 - 1;
/** Ends that another attempt may change: the other node is starting too, or nobody can tell whether this one was taken in. */
const passing = new Set([
  "NOT_ENABLED",
  "UNAVAILABLE",
  "UNKNOWN_OUTCOME",
  "CHANGE_IN_PROGRESS",
  "TIMEOUT",
  "NO_SUCH_ENSEMBLE",
]);

/** Waits as long as that takes. @throws QuorateError what no waiting changes; when the signal fires, whatever was under way. */
export async function enterCluster(
  node: QuorateNode,
  entrance: JoinMode,
  signal: AbortSignal,
  clock: Clock,
): Promise<void> {
  if (entrance.kind === "members") return node.whenJoined({ timeoutMs: longestMs, signal });
  const isIn = (): boolean => ["enabled", "leaving"].includes(node.status().membership.state);
  const others = entrance.kind === "join" ? entrance.nodes.filter((other) => other !== node.name) : [];
  for (let tries = 0; entrance.kind !== "stay" && !isIn(); tries += 1) {
    try {
      if (entrance.kind === "enable") await node.enable({ timeoutMs: attemptMs, signal });
      else await node.join(others[tries % others.length] ?? node.name, { timeoutMs: attemptMs, signal });
    } catch (error) {
      if (isIn()) return;
      if (signal.aborted || !(error instanceof QuorateError) || !passing.has(error.code)) throw error;
      await new Promise<void>((resolve) => clock.setTimer(resolve, pauseMs));
    }
  }
}

/** Resolves when each of the node's peers is ready (services/consensus/readiness.ts): of `fixed` ensembles, and of those that the cluster has put here. */
export async function peersReady(node: QuorateNode, fixed: readonly string[], signal: AbortSignal): Promise<void> {
  // Looked at again from time to time: an ensemble may go to other nodes meanwhile.
  const isReady = async (ensemble: EnsembleName): Promise<boolean> => {
    try {
      await node.ready(ensemble, { timeoutMs: attemptMs, signal });
      return true;
    } catch (error) {
      if (signal.aborted || !(error instanceof QuorateError) || !passing.has(error.code)) throw error;
      return false;
    }
  };
  const names = (): readonly EnsembleName[] => [...fixed, ...node.status().membership.holds];
  for (const done = new Set<EnsembleName>(); ;) {
    const next = names().find((ensemble) => !done.has(ensemble));
    if (next === undefined) return;
    if (await isReady(next)) done.add(next);
  }
}
