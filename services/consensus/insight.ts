/** Describes a peer's fact, lease and tree for `status()`, and an exchange's progress through the tree for inspectors. */
import type { Fact } from "#protocol/consensus/fact";
import type { PeerStatus } from "#protocol/messages";
import { treeHeight, treeWidth } from "#protocol/consensus/tree";
import { stageOf } from "#protocol/consensus/views";
import type { Comparison } from "#machines/exchange/comparison";
import type { ExchangeAsk } from "#machines/exchange/types";
import { segmentOf } from "../storage/tree/shape.ts";

export function insightOf(
  fact: Fact,
  leaseMs: number,
  root: Uint8Array | undefined,
): Pick<PeerStatus, "fact" | "leaseMs" | "treeRoot"> {
  const { epoch, seq, leader, views } = fact;
  return {
    fact: { epoch, seq, leader, views, pending: stageOf(fact) === "proposed" ? fact.pending.views : [] },
    leaseMs: Math.floor(leaseMs),
    ...(root && { treeRoot: Buffer.from(root).toString("hex") }),
  };
}

/** For each branch below the root: null while it has not differed, or else the keys that it has brought. */
export class Branches {
  readonly counts: (number | null)[] = Array.from({ length: treeWidth }, () => null);

  /** Whether the roots have been compared. Until then, null says nothing about a branch. */
  isCompared = false;

  noteProgress({ open }: Comparison): void {
    this.isCompared ||= open.every(({ level }) => level > 0);
    for (const { level, indices } of open) if (level === 1) for (const index of indices) this.counts[index] ??= 0;
  }

  /** An exchange asks for a page below the root only if its hash differs. */
  asked({ ask }: ExchangeAsk): void {
    if ("level" in ask && ask.level === 1) for (const index of ask.indices) this.counts[index] ??= 0;
  }

  fetched(key: string): void {
    const branch = Math.floor(segmentOf(key) / treeWidth ** (treeHeight - 1));
    this.counts[branch] = (this.counts[branch] ?? 0) + 1;
  }
}
