/**
 * Logs the changes of an ensemble's leader and members, with the reason for each loss of a leader, and passes each change of leader to a callback.
 */
import type { PeerEvent } from "#machines/peer/types";
import { nodeOf, type PeerId } from "#protocol/identifiers";
import { type LeaderChange, maxCauseLength } from "#protocol/consensus/leader-change";
import type { Clock, Log } from "#protocol/ports";
import type { PeerHost } from "./peer-host.ts";

/** @returns the function to call after each change of a peer's state. That function logs only what has changed since its previous call. */
export function leaderLog(log: Log, clock: Clock, onChange: (change: LeaderChange) => void): (peer: PeerHost) => void {
  /** The last leadership that this peer has known. */
  let known: { readonly leader: PeerId; readonly epoch: number } | null = null;
  let loss: { readonly cause: string; readonly atMs: number } | null = null;
  let last: PeerId | "" = "";
  let lastMembers = "";
  return ({ ensemble, self, committed, cause, gate: { serving, replicating, leader, epoch, state } }) => {
    const members = committed?.views.length === 1 ? committed.views.flat().join(", ") : lastMembers;
    if (members !== lastMembers) log.write("info", `${ensemble} has the members ${members}`);
    lastMembers = members;
    const next = serving ? self : replicating ? leader : "";
    if (next === last && (next === "" || epoch === known?.epoch)) return;
    const nowMs = Math.max(0, Math.round(clock.wall()));
    if (last !== "")
      loss = {
        cause: reasonOf(cause, last === self)
          .slice(0, maxCauseLength)
          .toWellFormed(),
        atMs: nowMs,
      };
    // No change of leader is reported if a starting peer finds an existing leader, or if a peer finds its leader again in the same epoch.
    if (next !== "" && (known === null ? next === self : epoch !== known.epoch)) {
      const previous = known === null ? "" : nodeOf(known.leader);
      const times = { lostAtMs: loss?.atMs ?? null, electedAtMs: nowMs };
      onChange({
        ensemble,
        leader: nodeOf(next),
        epoch,
        previous,
        cause: loss?.cause ?? "",
        ...times,
        seenBy: nodeOf(self),
      });
    }
    if (next !== "") known = { leader: next, epoch };
    if (next === last) return;
    if (next !== "") log.write("info", `${next} leads ${ensemble}`, { epoch });
    else if (state === "stopped") log.write("info", `${ensemble} does not run here any more`, { epoch });
    else {
      const reason = reasonOf(cause, last === self);
      log.write("info", `${ensemble} has no leader here: ${last} does not lead it any more`, { epoch, state, reason });
    }
    last = next;
  };
}

const newer = "another member has begun an election";
const reasons: Readonly<Partial<Record<PeerEvent["type"], string>>> = {
  handover: "the leader has handed over",
  higherEpochSeen: newer,
  prepare: newer,
  newEpoch: newer,
  commit: "a leader has sent a newer state",
  backendReset: "the store of this node was reset",
};

function reasonOf(cause: PeerEvent | null, hasLed: boolean): string {
  if (cause !== null && "reason" in cause) return cause.reason;
  return (cause && reasons[cause.type]) ?? (hasLed ? "no quorum has confirmed the leader" : "the leader was silent");
}
