/**
 * Removes tombstones that are older than `ringTombstoneMs`, but only when every node of the cluster has confirmed that
 * it holds no older write of their keys. So a node may be away for any time: the tombstones wait for it. A key's first
 * owner reaps it on all nodes.
 */
import type { KeyVersion, RingQuestion } from "#protocol/ring/ring-transfer";
import type { Cursor } from "../replica/replica.ts";
import { type Block, blockSegments } from "../replica/sum-tree.ts";
import type { RingView } from "../ring-view.ts";
import type { HandoffPorts } from "./ports.ts";
import { costs } from "./throttle.ts";

const maxIntervalMs = 3_600_000;
const minIntervalMs = 1000;
/** The number of tombstones that are held in memory. */
const maxReapedAtOnce = 10_000;
/** The wait between confirmation and removal, in which older writes that are still in flight arrive and are refused. */
const maxDrainMs = 10_000;

export async function reapForever(ports: HandoffPorts): Promise<void> {
  for (;;) {
    await ports.sleeps.sleep(Math.max(minIntervalMs, Math.min(maxIntervalMs, ports.settings().ringTombstoneMs / 2)));
    // If a node is away or the ring changes, the tombstones stay until the next search.
    if (ports.view().former === undefined) await reap(ports, ports.view()).catch(() => undefined);
  }
}

async function reap(ports: HandoffPorts, view: RingView): Promise<void> {
  const { self, replica, clock, settings, sleeps, throttle } = ports;
  const beforeMs = clock.wall() - settings().ringTombstoneMs;
  const isFirstOwner = ({ from }: Block): boolean => view.minN(view.rangeOf(from), self) === 1;
  // A read repair can restore a tombstone here just before the first owner removes its own. A handoff brings it back there.
  const overdueBeforeMs = beforeMs - settings().ringTombstoneMs;
  replica.tree.touch((block) => block.oldestTombstoneMs < overdueBeforeMs && !isFirstOwner(block));
  const own = replica.tree.blocks().filter((block) => block.tombstones > 0 && isFirstOwner(block));
  const expired: KeyVersion[] = [];
  for (const from of new Set(own.map((block) => block.from))) {
    for (let cursor: Cursor | null = { segment: from, key: "" }; cursor !== null;) {
      const { entries, next } = await replica.page(cursor, from + blockSegments, throttle.batchSize);
      for (const { key, stamp, n, value } of entries)
        if (value === null && stamp.ms < beforeMs) expired.push({ key, stamp, n });
      cursor = next;
      await sleeps.sleep(throttle.book(entries.length * costs.unsent));
      if (expired.length >= maxReapedAtOnce) await remove(ports, view, expired.splice(0));
    }
  }
  if (expired.length > 0) await remove(ports, view, expired);
}

async function remove(ports: HandoffPorts, view: RingView, expired: readonly KeyVersion[]): Promise<void> {
  const { self, calls, settings, sleeps, throttle } = ports;
  const tellAll = async (question: (versions: readonly KeyVersion[]) => RingQuestion): Promise<void> => {
    const others = view.nodes.filter((node) => node !== self);
    for (let at = 0; at < expired.length;) {
      const versions = expired.slice(at, at + throttle.batchSize);
      const asked = question(versions);
      at += versions.length;
      await Promise.all(others.map((node) => calls.ask(node, view, () => asked)));
      // This node comes last, so that its next search finds the tombstones that a failure has left behind.
      await calls.ask(self, view, () => asked);
      await sleeps.sleep(throttle.book(versions.length * costs.unsent));
    }
  };
  await tellAll((versions) => ({ kind: "store", entries: versions.map((version) => ({ ...version, value: null })) }));
  await sleeps.sleep(Math.min(maxDrainMs, settings().ringTombstoneMs));
  await tellAll((versions) => ({ kind: "forget", versions }));
}
