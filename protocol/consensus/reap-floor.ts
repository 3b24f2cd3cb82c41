/**
 * The _reap floor_ is the ballot up to which a leader may reap tombstones of its own epoch (PROTOCOL R23, decision
 * 0029).
 *
 * A tombstone keeps a delayed frame with an older value from bringing its key back. Once the tombstone is gone, the
 * floor does that: a member refuses a write of an absent key whose ballot is not above the floor. The floor is the
 * value of an internal key, so it is replicated, verified and copied like any other object.
 */
import { type Ballot, zeroBallot } from "./ballot.ts";

export const reapFloorKey = "\u0000reaped";

/** The value holds the whole ballot, because a repair can give the object itself a ballot of a later epoch. */
export function encodeReapFloor({ epoch, seq }: Ballot): Uint8Array {
  return new TextEncoder().encode(`${epoch}.${seq}`);
}

export function decodeReapFloor(value: Uint8Array | null): Ballot {
  const found = value === null ? null : /^(\d+)\.(\d+)$/.exec(new TextDecoder().decode(value));
  return found === null ? zeroBallot : { epoch: Number(found[1]), seq: Number(found[2]) };
}
