/**
 * Candidates collide if they start within one fsync of each other, and on slow disks that is longer than the random jitter. So the members stand for
 * election in turns, in an order that changes with each epoch.
 */
import type { PeerId } from "#protocol/identifiers";

export interface Candidacy {
  readonly self: PeerId;
  readonly members: readonly PeerId[];
  /** The epoch that this peer has promised. */
  readonly epoch: number;
  /** The time between the turns of two members. */
  readonly turnMs: number;
  /** A handover whose successor gets the first turn, and the length of that turn. */
  readonly yieldsTo?: { readonly successor: PeerId; readonly from: PeerId; readonly turnMs: number } | undefined;
  /** Present if this peer has handed its leadership over: the time that a member needs to notice that by itself. */
  readonly noticeMs?: number | undefined;
}

/** Returns the time that a peer waits, in addition to its jitter, before it stands for election. */
export function candidacyDelayMs({ self, members, epoch, turnMs, yieldsTo, noticeMs }: Candidacy): number {
  // A leader that has handed over comes last, after even a member that has missed the handover.
  if (noticeMs !== undefined) return Math.ceil(members.length * turnMs + noticeMs);
  const rivals = members.filter((peer) => peer !== yieldsTo?.successor && peer !== yieldsTo?.from);
  const turn = (Math.max(0, rivals.indexOf(self)) + epoch) % Math.max(1, rivals.length);
  return Math.ceil((yieldsTo?.turnMs ?? 0) + turn * turnMs);
}
