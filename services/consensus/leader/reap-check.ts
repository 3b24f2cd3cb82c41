/** Asks all members which tombstones they hold (PROTOCOL R10). A long list takes several rounds, which run at once. */
import { invariant } from "#common/errors";
import type { Ballot } from "#protocol/consensus/ballot";
import type { Electorate } from "#protocol/consensus/quorum";
import type { PeerId } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { PeerObjects } from "../objects.ts";
import type { QuorumRounds } from "./quorum-rounds.ts";
import { pageEntries } from "./reap-backlog.ts";

/** Identifies a tombstone by its key and ballot. */
export interface Tombstone {
  readonly key: string;
  readonly ballot: Ballot;
}

export interface ReapCheckPorts {
  readonly self: PeerId;
  readonly epoch: number;
  readonly clock: Clock;
  readonly objects: PeerObjects;
  readonly rounds: QuorumRounds;
  timeoutMs(): number;
  sendCheck(to: PeerId, req: number, tombstones: readonly Tombstone[]): void;
}

export interface Checked {
  /** Whether every member has answered for every tombstone. Only then do `held` and `floor` count. */
  readonly isComplete: boolean;
  readonly held: readonly Tombstone[];
  /** The lowest reap floor of the members, as a seq of this epoch. */
  readonly floor: number;
  /** The members that have refused, or are offline. A refusal can end a round before the others have answered. */
  readonly refusers: readonly PeerId[];
  /** The members that have not confirmed. */
  readonly silent: readonly PeerId[];
}

const patientTimeouts = 6;

/** Splits a list into the parts that fit into one message. */
export function inMessages(tombstones: readonly Tombstone[]): Tombstone[][] {
  const length = Math.ceil(tombstones.length / pageEntries);
  return Array.from({ length }, (_, at) => tombstones.slice(at * pageEntries, (at + 1) * pageEntries));
}

/** @param isPatient waits several timeouts, because a member outside the leader's quorum may be that far behind. */
export function checkMembers(
  { self, epoch, clock, objects, rounds, timeoutMs, sendCheck }: ReapCheckPorts,
  electorate: Electorate,
  tombstones: readonly Tombstone[],
  isPatient: boolean,
  then: (checked: Checked) => void,
): void {
  invariant(tombstones.length > 0, "R10: a check has a round, whose end lets the reaper go on");
  const parts = inMessages(tombstones);
  const held: Tombstone[] = [];
  const silent = new Set<PeerId>();
  const refusers = new Set<PeerId>();
  let floor = objects.reapFloor.seqIn(epoch);
  let isComplete = true;
  let running = parts.length;
  for (const part of parts) {
    /** The keys whose tombstones all replies so far have confirmed. */
    let keys = new Set(part.map(({ key }) => key));
    const awaited = new Set(electorate.members.filter((peer) => peer !== self));
    rounds.start({
      electorate: { ...electorate, required: "all" },
      countsSelf: true,
      deadline: clock.now() + (isPatient ? patientTimeouts : 1) * timeoutMs(),
      retries: isPatient,
      send: (to, req) => sendCheck(to, req, part),
      isVote: (body) => body.kind === "holding",
      onReply: (from, body) => {
        if (body.kind !== "holding") return;
        awaited.delete(from);
        keys = new Set(body.keys.filter((key) => keys.has(key)));
        floor = Math.min(floor, body.reapFloor ?? 0);
      },
      onRefusal: (from) => void refusers.add(from),
      ended: (end) => {
        isComplete &&= end === "quorum";
        held.push(...part.filter(({ key }) => keys.has(key)));
        for (const peer of awaited) silent.add(peer);
        if (--running === 0) then({ isComplete, held, floor, silent: [...silent], refusers: [...refusers] });
      },
    });
  }
}
