/**
 * Fetches an object whose local copy is damaged (PROTOCOL R21, R24).
 *
 * The local tree has the key's ballot and hash, and any member's copy that matches them ends the fetch. Without such a copy, the fetch takes the newest
 * one from a majority of the other members, since only that is sure to include every acknowledged write. Damaged copies and untrusted members do not
 * count towards that majority.
 */
import { sameBallot } from "#protocol/consensus/ballot";
import { newestOf, type Replica } from "#protocol/consensus/copied-epoch";
import type { StoredObject } from "#protocol/consensus/object";
import type { Electorate } from "#protocol/consensus/quorum";
import { sameHash } from "../../storage/objects/content-hash.ts";
import type { LeaderPorts } from "./leader-ports.ts";
import { hasHash } from "../follower.ts";
import type { RoundResult, QuorumRounds } from "./quorum-rounds.ts";

export function fetchNewest(
  { objects, settings, messages }: Pick<LeaderPorts, "objects" | "settings" | "messages">,
  rounds: QuorumRounds,
  electorate: Electorate,
  key: string,
  deadline: number,
  ended: (end: RoundResult, newest: StoredObject | null) => void,
): void {
  const named = objects.leaf(key);
  let exact: StoredObject | undefined;
  const replicas: Replica<StoredObject>[] = [];
  const isSound = (object: StoredObject): boolean => object.key === key && hasHash(object);
  const isNamed = (object: StoredObject): boolean =>
    named.kind === "found" &&
    sameBallot(object.ballot, named.entry.ballot) &&
    sameHash(object.hash, named.entry.hash) &&
    isSound(object);
  rounds.start({
    electorate,
    countsSelf: false,
    // The round ends one tick before the client's timeout, so that the client receives the actual error instead of a timeout.
    deadline: deadline - settings().tickMs,
    retries: true,
    ignoresViewChanges: true,
    send: (to, req) => messages.sendFetch(to, req, key),
    decides: (body) => {
      exact = body.kind === "objects" ? body.objects.find(isNamed) : undefined;
      return exact !== undefined;
    },
    isVote: (body) => body.kind === "objects" && body.trusted && body.objects.some(isSound),
    onReply: (_, body) => {
      if (body.kind !== "objects") return;
      for (const object of body.objects.filter(isSound)) replicas.push({ object, copiedEpoch: body.copiedEpoch ?? 0 });
    },
    ended: (end) => ended(end, exact ?? newestOf(replicas)),
  });
}
