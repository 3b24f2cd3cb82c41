/**
 * Fetches an object whose copy here is damaged. The very object that the tree still names is what was here, whoever has a copy of it. Otherwise only
 * a majority of *others*, trusted and with verified copies, is sure to include what a quorum acknowledged: a damaged copy does not count in its own
 * fetch, here or there, nor does what is left at a peer that has lost some (PROTOCOL R21).
 */
import { compareBallots, sameBallot } from "#machines/protocol/ballot";
import type { StoredObject } from "#machines/protocol/object";
import type { Electorate } from "#machines/protocol/quorum";
import { sameHash } from "../../storage/content-hash.ts";
import type { LeaderPorts } from "./leader-ports.ts";
import { hasHash } from "../follower.ts";
import type { RoundResult, QuorumRounds } from "./quorum-rounds.ts";

export function fetchNewest(
  { objects, settings, sendFetch }: Pick<LeaderPorts, "objects" | "settings" | "sendFetch">,
  rounds: QuorumRounds,
  electorate: Electorate,
  key: string,
  deadline: number,
  ended: (end: RoundResult, newest: StoredObject | null) => void,
): void {
  const named = objects.named(key);
  let newest: StoredObject | null = null;
  const isSound = (object: StoredObject): boolean => object.key === key && hasHash(object);
  const isNamed = (object: StoredObject): boolean =>
    named !== undefined &&
    sameBallot(object.ballot, named.ballot) &&
    sameHash(object.hash, named.hash) &&
    isSound(object);
  rounds.start({
    electorate,
    countsSelf: false,
    // A moment before the client gives up, so that it hears why.
    deadline: deadline - settings().tickMs,
    retries: true,
    keepsViews: true,
    send: (to, req) => sendFetch(to, req, key),
    decides: (body) => {
      const found = body.kind === "objects" ? body.objects.find(isNamed) : undefined;
      if (found !== undefined) newest = found;
      return found !== undefined;
    },
    isVote: (body) => body.kind === "objects" && body.trusted && body.objects.some(isSound),
    onReply: (_, body) => {
      if (body.kind !== "objects") return;
      for (const object of body.objects)
        if (isSound(object) && (newest === null || compareBallots(object.ballot, newest.ballot) > 0)) newest = object;
    },
    ended: (end) => ended(end, newest),
  });
}
