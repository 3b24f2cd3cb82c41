/** Brings a starting node into its cluster, and waits until it is ready. */
import { QuorateError } from "#common/errors";
import type { ManagerState } from "#machines/manager/machine";
import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { QuorateNode } from "../types/public-types.ts";
import { isRetryableWhileForming } from "../rpc/call-errors.ts";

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
const maxPollMs = 100;
const maxTimeoutMs = 2 ** 31 - 1;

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
  const memberStates: readonly string[] = ["enabled", "leaving"] satisfies ManagerState[];
  const isIn = (): boolean => memberStates.includes(node.status().membership.state);
  const others = mode.kind === "join" ? mode.nodes.filter((other) => other !== node.name) : [];
  for (let tries = 0; mode.kind !== "stay" && !isIn(); tries += 1) {
    try {
      if (mode.kind === "enable") await node.enable({ timeoutMs: attemptMs, signal });
      else await node.join(others[tries % others.length] ?? node.name, { timeoutMs: attemptMs, signal });
    } catch (error) {
      if (isIn()) return;
      if (signal.aborted || !isRetryableWhileForming(error)) throw error;
      await new Promise<void>((resolve) => clock.setTimer(resolve, pauseMs));
    }
  }
}

/**
 * Resolves when the node's list of problems (status.ts) is empty.
 * @param counts selects the problems to wait for.
 * @throws QuorateError CANCELLED when the signal fires.
 */
export async function untilReady(
  node: QuorateNode,
  signal: AbortSignal,
  clock: Clock,
  counts = (_problem: string): boolean => true,
): Promise<void> {
  for (let waitMs = 1; node.status().problems.some(counts); waitMs = Math.min(maxPollMs, waitMs + 1)) {
    await new Promise<void>((resolve) => clock.setTimer(resolve, waitMs));
    if (signal.aborted) throw new QuorateError("CANCELLED", "the wait was cancelled");
  }
}
