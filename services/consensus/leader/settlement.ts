/** Decides whether a leader has to replicate a stored object again before a read may return it (PROTOCOL R1, R17). */
import type { Ballot } from "#protocol/consensus/ballot";

/**
 * The step that an object needs before it is read.
 * - `settled`: none, because a quorum has acknowledged its ballot in this epoch.
 * - `resend`: its round in this epoch ended without a quorum, so the same ballot is sent again.
 * - `restamp`: it is from an earlier epoch, so it is replicated under a ballot of this epoch.
 */
export type Settlement = "settled" | "resend" | "restamp";

/** @param isUnsettled no quorum has acknowledged the latest ballot that this leader gave the key. */
export function settlementOf(ballot: Ballot, epoch: number, isUnsettled: boolean): Settlement {
  if (ballot.epoch !== epoch) return "restamp";
  return isUnsettled ? "resend" : "settled";
}
