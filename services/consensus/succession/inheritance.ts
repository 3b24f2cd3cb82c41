/** Derives the record of a fixed member from the answers of the other members, after another directory has run in its place (PROTOCOL R33). */
import { hasQuorum } from "#machines/peer/members";
import { type Fact, membersOf, type View } from "#protocol/consensus/fact";
import type { PeerId } from "#protocol/identifiers";
import type { Reply } from "#protocol/messages";

/** The reply to a probe. A member that waits for its own inheritance refuses the probe as `untrusted`, with its stored promise. */
export type Answer = Pick<Reply, "epoch" | "body">;

export interface Inheritance {
  /** This is no lower than the epoch of any leader that the other directory has helped to elect. */
  readonly epoch: number;
  readonly trusted: boolean;
  /** Whether a quorum has lost its data, so that acknowledged writes may be gone. */
  readonly mayLackWrites: boolean;
}

/**
 * @param fact the newest fact that this member and the answers know.
 * @param answers those of the other members, and this member's own.
 * @returns null while the member has to wait.
 */
export function inheritanceOf(self: PeerId, { views }: Fact, answers: ReadonlyMap<PeerId, Answer>): Inheritance | null {
  const epoch = Math.max(0, ...[...answers.values()].map((answer) => answer.epoch));
  const isTrusted = (peer: PeerId): boolean => {
    const body = answers.get(peer)?.body;
    return body?.kind === "probed" && body.trusted;
  };
  // A quorum without this member overlaps each quorum that the other directory was in.
  if (views.every((view) => hasQuorum(view, isTrusted))) return { epoch, trusted: false, mayLackWrites: false };
  const isWaiting = (peer: PeerId): boolean => {
    const body = answers.get(peer)?.body;
    return body?.kind === "nack" && body.reason === "untrusted";
  };
  if (!membersOf(views).every((peer) => isWaiting(peer) || answers.get(peer)?.body.kind === "probed")) return null;
  // All members have answered, so waiting brings no data back. Only as many waiting ones are trusted as a quorum lacks.
  // The next leader then has to read every member that still has its data. A returned directory precedes an empty one.
  const byEpoch = (a: PeerId, b: PeerId): number => (answers.get(b)?.epoch ?? 0) - (answers.get(a)?.epoch ?? 0);
  const isNeeded = (view: View): boolean => {
    const lacking = Math.floor(view.length / 2) + 1 - view.filter(isTrusted).length;
    return view.filter(isWaiting).sort().sort(byEpoch).slice(0, Math.max(0, lacking)).includes(self);
  };
  if (!views.some(isNeeded)) return null;
  return { epoch, trusted: true, mayLackWrites: views.some((view) => hasQuorum(view, (peer) => !isTrusted(peer))) };
}
