/**
 * Logs the changes of an ensemble's leader and members, with the reason for each loss of a leader, and passes each change of leader to a callback.
 * The protocol reads nothing of this.
 */
import { type Fact, isMember } from "#protocol/consensus/fact";
import { type LeaderChange, type Loss, lossBy, maxCauseLength } from "#protocol/consensus/leader-change";
import { newestView } from "#protocol/consensus/views";
import { nodeOf, type PeerId } from "#protocol/identifiers";
import type { Clock, Log } from "#protocol/ports";
import type { PeerHost } from "./peer-host.ts";

export interface LeaderLogPorts {
  readonly log: Log;
  readonly clock: Clock;
  /** The end of the node's last time without NATS, on its monotonic clock. It is infinite while that time lasts. */
  offlineUntil(): number;
  changed(change: LeaderChange): void;
}

type Leadership = Pick<Fact, "leader" | "epoch">;
type Ending = Loss & Pick<LeaderChange, "heardAtMs"> & { readonly lostAtMs: number };

/** @returns the function to call after each change of a peer's state. That function logs only what has changed since its previous call. */
export function leaderLog(ports: LeaderLogPorts): (peer: PeerHost) => void {
  const { log, clock } = ports;
  /** The last leadership in which this peer has taken part, and how that has ended for it. */
  let known: (Leadership & { ending?: Ending | undefined }) | null = null;
  /** The newest fact of an earlier epoch. A candidate adopts that of its voters. */
  let earlier: Leadership | undefined;
  let last: PeerId | "" = "";
  let lastMembers = "";
  return (peer) => {
    const { ensemble, self, committed, context, gate } = peer;
    const { serving, replicating, leader, epoch, state } = gate;
    const members = committed?.views.length === 1 ? committed.views.flat().join(", ") : lastMembers;
    if (members !== lastMembers) log.write("info", `${ensemble} has the members ${members}`);
    lastMembers = members;
    if (context.fact.epoch < epoch) earlier = context.fact;
    const next = serving ? self : replicating ? leader : "";
    // A probe names a leader, but not its epoch.
    const isOfEpoch =
      context.promised.candidate === next || (context.fact.leader === next && context.fact.epoch === epoch);
    const current = next !== "" && isOfEpoch ? { leader: next, epoch } : null;
    if (known !== null && current?.epoch !== known.epoch) known.ending ??= endingOf(peer, known.leader, ports);
    // No change of leader is reported if a starting peer finds an existing leader, or if a peer finds its leader again in the same epoch.
    if (current !== null && (known === null ? next === self : epoch !== known.epoch)) {
      const elected = { ensemble, leader: nodeOf(next), epoch, electedAtMs: wallMs(clock), seenBy: nodeOf(self) };
      if (known?.ending === undefined) ports.changed({ ...elected, previous: "", cause: "", lostAtMs: null });
      else ports.changed({ ...elected, ...predecessorOf(known, known.ending, earlier) });
    }
    known = current ?? known;
    if (next === last) return;
    if (next !== "") log.write("info", `${next} leads ${ensemble}`, { epoch });
    else if (state === "stopped") log.write("info", `${ensemble} does not run here any more`, { epoch });
    else {
      const reason = endingOf(peer, last, ports).cause;
      log.write("info", `${ensemble} has no leader here: ${last} does not lead it any more`, { epoch, state, reason });
    }
    last = next;
  };
}

function predecessorOf(known: Leadership, ending: Ending, earlier: Leadership | undefined) {
  if (earlier === undefined || earlier.epoch <= known.epoch || earlier.leader === "")
    return { previous: nodeOf(known.leader), previousEpoch: known.epoch, ...ending };
  const unseen: Loss = { kind: "unseen", cause: "the member that tells of it was out of contact" };
  return { previous: nodeOf(earlier.leader), previousEpoch: earlier.epoch, ...unseen, lostAtMs: ending.lostAtMs };
}

function endingOf(peer: PeerHost, leader: PeerId, { clock, offlineUntil }: LeaderLogPorts): Ending {
  const heardAt = leader === peer.self || peer.heardAt === 0 ? undefined : peer.heardAt;
  const { kind, cause } = lossOf(peer, leader, offlineUntil() > (heardAt ?? clock.now()));
  return {
    kind,
    cause: cause.slice(0, maxCauseLength).toWellFormed(),
    lostAtMs: wallMs(clock),
    ...(heardAt !== undefined && { heardAtMs: wallMs(clock, clock.now() - heardAt) }),
  };
}

function lossOf({ self, cause, context }: PeerHost, leader: PeerId, wasOffline: boolean): Loss {
  if (leader !== self && !isMember(leader, [newestView(context.fact)]))
    return { kind: "members", cause: `the members have changed, and ${nodeOf(leader)} is none of them any more` };
  const loss = lossBy(cause, leader === self);
  const isExplained = loss.kind === "handover" || loss.kind === "fault";
  return wasOffline && !isExplained
    ? { kind: "connection", cause: `${nodeOf(self)} had lost its connection to NATS` }
    : loss;
}

function wallMs(clock: Clock, agoMs = 0): number {
  return Math.max(0, Math.round(clock.wall() - agoMs));
}
