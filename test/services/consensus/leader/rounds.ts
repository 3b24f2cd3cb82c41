/** The real rounds of the leader `a` in epoch 6, and its objects, on virtual time. */
import { type Electorate, makeElectorate } from "#protocol/consensus/quorum";
import type { ReplyBody } from "#protocol/messages";
import { QuorumRounds } from "#services/consensus/leader/quorum-rounds";
import { PeerObjects } from "#services/consensus/objects";
import { FakeStorage, quietOutbox } from "#test/services/runtime/fakes";
import { VirtualClock } from "#test/support/virtual-clock";

export const epoch = 6;
export const ok: ReplyBody = { kind: "ok" };
export const nack: ReplyBody = { kind: "nack", reason: "state" };

/** Each letter is a member. */
export const electorateOf = (members: string): Electorate => makeElectorate("a", [members.split("")], "quorum");

/** Request ids count from 1. A round times out after 100 ms, and is looked at every 10 ms. */
export function leaderParts() {
  const clock = new VirtualClock();
  const storage = new FakeStorage();
  storage.instant = true;
  const outbox = quietOutbox(storage, clock);
  const objects = new PeerObjects("demo", storage, outbox);
  const higherEpochs: number[] = [];
  const timeoutMs = (): number => 100;
  let req = 0;
  const rounds = new QuorumRounds({
    clock,
    epoch,
    timeoutMs,
    nextReq: () => ++req,
    sweepMs: () => 10,
    higherEpochSeen: (seen) => void higherEpochs.push(seen),
  });
  return { self: "a", epoch, clock, storage, outbox, objects, rounds, timeoutMs, higherEpochs };
}
