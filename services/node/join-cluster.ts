/** Brings a starting node into its cluster, and waits until its peers are ready. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName, NodeName } from "#machines/protocol/identifiers";
import type { Clock } from "#machines/protocol/ports";
import type { QuorateNode } from "#machines/protocol/public-types";

export type JoinMode =
  | { readonly kind: "enable" }
  /** The node joins through any one of these nodes, so all nodes can be given the same list. */
  | { readonly kind: "join"; readonly nodes: readonly NodeName[] }
  /** The node creates the cluster together with the `members` of its options. */
  | { readonly kind: "members" }
  /** The node stays in the cluster that its data directory records, or in none. */
  | { readonly kind: "stay" };

const attemptMs = 2000;
const pauseMs = 200;
const maxTimeoutMs = 2 ** 31 - 1;
/** The error codes after which another attempt can succeed: the other node is still starting, or the outcome is unknown. */
const retryable = new Set([
  "NOT_ENABLED",
  "UNAVAILABLE",
  "UNKNOWN_OUTCOME",
  "CHANGE_IN_PROGRESS",
  "TIMEOUT",
  "NO_SUCH_ENSEMBLE",
]);

/**
 * Enables or joins the cluster, and retries without a time limit.
 * @throws QuorateError an error that no retry can fix, or the current attempt's error when the signal fires.
 */
export async function enterCluster(
  node: QuorateNode,
  mode: JoinMode,
  signal: AbortSignal,
  clock: Clock,
): Promise<void> {
  if (mode.kind === "members") return node.whenJoined({ timeoutMs: maxTimeoutMs, signal });
  const isIn = (): boolean => ["enabled", "leaving"].includes(node.status().membership.state);
  const others = mode.kind === "join" ? mode.nodes.filter((other) => other !== node.name) : [];
  for (let tries = 0; mode.kind !== "stay" && !isIn(); tries += 1) {
    try {
      if (mode.kind === "enable") await node.enable({ timeoutMs: attemptMs, signal });
      else await node.join(others[tries % others.length] ?? node.name, { timeoutMs: attemptMs, signal });
    } catch (error) {
      if (isIn()) return;
      if (signal.aborted || !(error instanceof QuorateError) || !retryable.has(error.code)) throw error;
      await new Promise<void>((resolve) => clock.setTimer(resolve, pauseMs));
    }
  }
}

/**
 * Resolves when all local peers are ready (services/consensus/readiness.ts): those of the `fixed` ensembles, and those that the cluster has placed
 * here.
 */
export async function peersReady(node: QuorateNode, fixed: readonly string[], signal: AbortSignal): Promise<void> {
  // Each wait is short and then repeated, because the cluster may move the ensemble to other nodes, and its peer here would never be ready.
  const isReady = async (ensemble: EnsembleName): Promise<boolean> => {
    try {
      await node.ready(ensemble, { timeoutMs: attemptMs, signal });
      return true;
    } catch (error) {
      if (signal.aborted || !(error instanceof QuorateError) || !retryable.has(error.code)) throw error;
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
