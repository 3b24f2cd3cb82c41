/**
 * Read repair: the leader fetches every member's copy of a key, and sends the settled object only to the members whose copy is missing, damaged or
 * older. Source: riak_ensemble "Get path" (`read_repair`).
 */
import { compareBallots } from "#protocol/consensus/ballot";
import type { PeerId } from "#protocol/identifiers";
import type { StoredObject } from "#protocol/consensus/object";
import { makeElectorate, type Electorate } from "#protocol/consensus/quorum";
import { hasHash } from "../follower.ts";
import type { RoundResult, QuorumRounds } from "./quorum-rounds.ts";

export interface RepairPorts {
  readonly self: PeerId;
  readonly electorate: Electorate;
  readonly rounds: QuorumRounds;
  readonly deadline: number;
  sendFetch(to: PeerId, req: number, key: string): void;
  sendPut(to: PeerId, req: number, object: StoredObject): void;
}

/** Calls `done` when all divergent members have stored the object, or one has refused or timed out, or the leadership has ended (`stopped`). */
export function repairDivergent(ports: RepairPorts, object: StoredObject, done: (end: RoundResult) => void): void {
  const { rounds, electorate, deadline } = ports;
  const divergent: PeerId[] = [];
  rounds.start({
    electorate: { ...electorate, required: "all" },
    countsSelf: true,
    deadline,
    retries: false,
    send: (to, req) => ports.sendFetch(to, req, object.key),
    isVote: (body) => body.kind === "objects",
    onReply: (from, body) => {
      const copy = body.kind === "objects" ? body.objects.find(({ key }) => key === object.key) : undefined;
      if (copy === undefined || !hasHash(copy) || compareBallots(copy.ballot, object.ballot) < 0) divergent.push(from);
    },
    ended: (end) => {
      if (end === "stopped" || divergent.length === 0) done(end);
      else repairMembers(ports, object, divergent, done);
    },
  });
}

function repairMembers(
  ports: RepairPorts,
  object: StoredObject,
  divergent: readonly PeerId[],
  done: (end: RoundResult) => void,
): void {
  const { rounds, self, deadline } = ports;
  rounds.start({
    electorate: makeElectorate(self, [[self, ...divergent]], "all"),
    countsSelf: true,
    deadline,
    retries: false,
    send: (to, req) => ports.sendPut(to, req, object),
    isVote: (body) => body.kind === "stored" && body.seq === object.ballot.seq,
    ended: done,
  });
}
