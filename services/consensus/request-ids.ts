/**
 * Divides the ids of a peer's requests, so that the id of a reply identifies its receiver. Ids travel between nodes of
 * different releases, and a follower recognises `diskCheckReq`.
 *
 *   firstReq + n                          the rounds of the chart
 *   firstReq + exchangeReqs + n           the exchange
 *   firstReq + kvReqs + n                 the rounds of the leader's data plane
 *   firstReq + kvReqs + checkReqs + n     the leader's checks of its followers' progress
 *   diskCheckReq                          the leader's checks of its followers' disks
 *   diskCheckReq + firstReq + n           the reads of a recovery (PROTOCOL R34)
 */
import type { PeerMessage } from "#protocol/messages";
import type { Random } from "#protocol/ports";

export const exchangeReqs = 2 ** 42;
export const kvReqs = 2 ** 43;
/** The id of a check is this number plus the id below which it asks about puts, so a late reply needs no record. */
export const checkReqs = 2 ** 42;
const reqsPerPeer = 2 ** 44;
/** This id, which is above those of all rounds, marks a check that asks about no put. The follower replies after a write. */
export const diskCheckReq = 2 ** 52;

/** A peer's first id is random, so that replies to an earlier boot match no open request. It stays below 2^50. */
export function drawFirstReq(random: Random): number {
  return 1 + random.below(2 ** 5) * reqsPerPeer + random.below(2 ** 40);
}

/** Whether a message is a recovery's request, or the reply to one. */
export function isOfRecovery(message: PeerMessage): boolean {
  return "req" in message && message.req > diskCheckReq;
}

/** Returns the part of a peer that gets the reply to `req`. */
export function receiverOf(req: number, firstReq: number): "chart" | "exchange" | "dataPlane" {
  if (req >= firstReq + kvReqs) return "dataPlane";
  return req >= firstReq + exchangeReqs ? "exchange" : "chart";
}
