/** Deletes the entries that this node does not own, once every owner has acknowledged them. */
import { invariant } from "#common/errors";
import type { NodeName } from "#protocol/identifiers";
import type { Cursor } from "../replica/replica.ts";
import type { Block } from "../replica/sum-tree.ts";
import type { HandoffPorts } from "./ports.ts";
import { costs } from "./throttle.ts";

/** The tree's count of changes up to which a node has acknowledged its entries, in the current ring. */
export type AcknowledgedUpTo = (node: NodeName) => number;

export function isForeign({ self, view }: Pick<HandoffPorts, "self" | "view">, { from, n }: Block): boolean {
  return n < view().minN(view().rangeOf(from), self);
}

/** While data moves to new owners nothing is deleted, because the former owners must stay complete. */
function isReleasable(ports: HandoffPorts, upTo: AcknowledgedUpTo, block: Block): boolean {
  const view = ports.view();
  if (view.former !== undefined || block.entries === 0 || !isForeign(ports, block)) return false;
  const owners = view.replicas(view.rangeOf(block.from), block.n);
  invariant(!owners.includes(ports.self), "a node never releases a copy that it owns");
  return owners.length > 0 && owners.every((owner) => upTo(owner) >= block.changedAt);
}

export async function release(ports: HandoffPorts, upTo: AcknowledgedUpTo): Promise<void> {
  const { replica, sleeps, throttle } = ports;
  const view = ports.view();
  const releasable = replica.tree.blocks().filter((block) => isReleasable(ports, upTo, block));
  let removed = 0;
  for (const range of new Set(releasable.map(({ from }) => view.rangeOf(from)))) {
    let cursor: Cursor | null = { segment: range * view.segmentsPerRange, key: "" };
    while (cursor !== null) {
      const { entries, next } = await replica.page(cursor, (range + 1) * view.segmentsPerRange, throttle.batchSize);
      cursor = next;
      // A write or a new ring may have arrived meanwhile, so each entry is checked again.
      for (const { key } of entries)
        replica.removeIf(key, ({ n }, segment) =>
          replica.tree
            .blocksIn({ from: segment, to: segment + 1, minN: 1 })
            .some((block) => block.n === n && isReleasable(ports, upTo, block)),
        );
      removed += entries.length;
      if (removed < throttle.batchSize) continue;
      await replica.durable();
      await sleeps.sleep(throttle.book(removed * costs.unsent));
      removed = 0;
    }
  }
  await replica.durable();
}
