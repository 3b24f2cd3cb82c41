/** A change of members is done when the new members have their data: any one of the others may be lost right after it. */
import { isMember } from "#machines/protocol/fact";
import { getOrZero, type PeerId } from "#machines/protocol/identifiers";
import type { Clock } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import { type ViewChange, seqSince } from "#machines/protocol/views";
import type { MembersOutcome } from "../consensus/member-changes.ts";
import type { PeerHost } from "../consensus/peer-host.ts";

export interface NewMembersPorts {
  readonly clock: Clock;
  settings(): Settings;
  /** The peer that led when the members were changed; undefined once it is gone. */
  peer(): PeerHost | undefined;
}

/** Calls `answer` when each of the added peers has copied the leader, or answers it no more; at once if nothing was changed. */
export function answerWhenCopied(
  changes: readonly ViewChange[],
  ports: NewMembersPorts,
  outcome: MembersOutcome,
  answer: (outcome: MembersOutcome) => void,
): void {
  const { clock, settings } = ports;
  const added = outcome.code === "ok" ? changes.flatMap(({ op, peer }) => (op === "add" ? [peer] : [])) : [];
  const lastGrants = new Map<PeerId, { readonly req: number; readonly atMs: number }>();
  const isAwaited = (peer: PeerId, host: PeerHost): boolean => {
    const { fact, leadership } = host.context;
    const { copied, granted } = leadership;
    // The new view stands alone from the fact after the one that made it joint with the old one. The copy began there.
    const since = Math.max(1, seqSince(fact, fact.viewVsn) - 1);
    if (!isMember(peer, fact.views) || getOrZero(copied, peer) >= since) return false;
    const req = getOrZero(granted, peer);
    const last = lastGrants.get(peer);
    if (last === undefined || last.req !== req) lastGrants.set(peer, { req, atMs: clock.now() });
    return clock.now() - (lastGrants.get(peer)?.atMs ?? 0) < 2 * host.timeouts.followerTimeoutMs;
  };
  const look = (): void => {
    const host = ports.peer();
    // One that is outside the new view has handed over to a member that is complete.
    const leads = host?.gate.state === "leading";
    const missing = leads ? added.filter((peer) => isAwaited(peer, host)) : [];
    if (missing.length === 0) answer(outcome);
    else clock.setTimer(look, settings().tickMs);
  };
  look();
}
