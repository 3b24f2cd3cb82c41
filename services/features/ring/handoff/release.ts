/** Deletes the entries that this node does not own, once every owner has acknowledged them. */
import type { NodeName } from "#machines/protocol/identifiers";
import type { Cursor } from "../replica/replica.ts";
import { type Block, blockSegments } from "../replica/sum-tree.ts";
import type { HandoffPorts } from "./ports.ts";

/** The tree's count of changes up to which a node has acknowledged its entries, in the current ring. */
export type AcknowledgedUpTo = (node: NodeName) => number;

export function isForeign({ self, view }: Pick<HandoffPorts, "self" | "view">, { from, n }: Block): boolean {
  return n < view().minN(view().rangeOf(from), self);
}

/** While data moves to new owners nothing is deleted, because the former owners must stay complete. */
export function isReleasable(ports: HandoffPorts, upTo: AcknowledgedUpTo, block: Block): boolean {
  const view = ports.view();
  if (view.former !== undefined || block.entries === 0 || !isForeign(ports, block)) return false;
  const owners = view.replicas(view.rangeOf(block.from), block.n);
  return owners.length > 0 && owners.every((owner) => upTo(owner) >= block.changedAt);
}

export async function release(ports: HandoffPorts, upTo: AcknowledgedUpTo): Promise<void> {
  const { replica, clock, sleeps } = ports;
  for (const block of replica.tree.blocks()) {
    let cursor: Cursor | null = { segment: block.from, key: "" };
    while (cursor !== null && isReleasable(ports, upTo, block)) {
      const beganMs = clock.now();
      const { entries, next } = await replica.page(cursor, block.from + blockSegments);
      // A write or a new ring may have arrived during the scan.
      if (!isReleasable(ports, upTo, block)) break;
      for (const { key } of entries) replica.removeIf(key, ({ n }) => n === block.n);
      cursor = next;
      await replica.durable();
      const pauseMs = ports.pauseMs(clock.now() - beganMs);
      if (pauseMs > 0) await sleeps.sleep(pauseMs);
    }
  }
}
