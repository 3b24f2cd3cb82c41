/** Delays the response to a membership change until the new members have their data, because the caller may stop another member right afterwards. */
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
  /** Returns the peer that led the change, or undefined once it has stopped. */
  peer(): PeerHost | undefined;
}

/** Calls `respond` when each added peer has copied the leader or has stopped replying; at once if the change has failed or adds no peer. */
export function respondWhenCopied(
  changes: readonly ViewChange[],
  ports: NewMembersPorts,
  outcome: MembersOutcome,
  respond: (outcome: MembersOutcome) => void,
): void {
  const { clock, settings } = ports;
  const added = outcome.code === "ok" ? changes.flatMap(({ op, peer }) => (op === "add" ? [peer] : [])) : [];
  const lastGrants = new Map<PeerId, { readonly req: number; readonly atMs: number }>();
  const isAwaited = (peer: PeerId, host: PeerHost): boolean => {
    const { fact, leadership } = host.context;
    const { copied, granted } = leadership;
    // A new member's copy of the data counts only if it started at or after the fact with the joint views. That fact directly precedes the one that
    // has only the new view.
    const since = Math.max(1, seqSince(fact, fact.viewVsn) - 1);
    if (!isMember(peer, fact.views) || getOrZero(copied, peer) >= since) return false;
    const req = getOrZero(granted, peer);
    const last = lastGrants.get(peer);
    if (last === undefined || last.req !== req) lastGrants.set(peer, { req, atMs: clock.now() });
    return clock.now() - (lastGrants.get(peer)?.atMs ?? 0) < 2 * host.timeouts.followerTimeoutMs;
  };
  const poll = (): void => {
    const host = ports.peer();
    // If this peer no longer leads, respond at once. A leader that the change has removed hands over only to a member with complete data.
    const leads = host?.gate.state === "leading";
    const missing = leads ? added.filter((peer) => isAwaited(peer, host)) : [];
    if (missing.length === 0) respond(outcome);
    else clock.setTimer(poll, settings().tickMs);
  };
  poll();
}
