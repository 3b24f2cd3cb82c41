/** Finds the members that may still serve a deleted ensemble. The writes that they acknowledge are lost (decision 0031). */
import type { EnsembleInfo } from "#protocol/cluster/cluster-state";
import { nodeOf, type NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { Discovery } from "../rpc/discovery/discovery.ts";

/** The time that members get to confirm a deletion. */
const confirmMs = 1000;
const firstPauseMs = 5;

/** Returns the members' nodes that have not replied, or still run a peer, after `confirmMs` or at the deadline. */
export async function unconfirmedMembers(
  { clock, discovery }: { readonly clock: Clock; readonly discovery: Discovery },
  deleted: readonly EnsembleInfo[],
  deadlineMs: number,
): Promise<NodeName[]> {
  const names = deleted.map(({ name }) => name);
  const asked = names.length === 1 ? (names[0] ?? null) : null;
  const open = new Set(deleted.flatMap(({ views }) => views.flat().map((peer) => nodeOf(peer))));
  const endMs = Math.min(deadlineMs, clock.now() + confirmMs);
  for (let pauseMs = firstPauseMs; open.size > 0 && clock.now() < endMs; pauseMs *= 2) {
    await new Promise<void>((resolve) => clock.setTimer(resolve, Math.min(pauseMs, endMs - clock.now())));
    // A survey waits for a silent node, so it gets only a part of the time. The others may need to be asked again.
    const windowMs = Math.max(1, Math.min(confirmMs / 3, endMs - clock.now()));
    const silent = new Set(open);
    await discovery.surveyOnce(asked, windowMs, Math.max(1, endMs - clock.now()), [...open], ({ node, peers }) => {
      if (!peers.some(({ ensemble }) => names.includes(ensemble))) open.delete(node);
      return silent.delete(node) && silent.size === 0;
    });
  }
  return [...open].sort();
}

export function unconfirmedWarning(name: string, nodes: readonly NodeName[]): string {
  return (
    `the deletion of ${name} is not confirmed by ${nodes.join(", ")}. A majority of members that is cut off goes on ` +
    "acknowledging writes, which are lost: stop these nodes or the writers before you reuse the name"
  );
}
