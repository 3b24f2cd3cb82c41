/** The results with which a leader responds to an operation. */
import type { Ballot } from "#protocol/consensus/ballot";
import type { ResponseCode } from "#protocol/messages";
import type { StoredObject } from "#protocol/consensus/object";

export interface Result {
  readonly code: ResponseCode;
  readonly value: Uint8Array | null;
  readonly version: string;
  readonly message: string;
  /** See `ClientResponse`. */
  readonly noSpace?: true;
  /** See `ClientResponse`. */
  readonly overloaded?: true;
}

const without = (code: ResponseCode) => (message: string) => ({ code, value: null, version: "", message }) as const;

export const unavailable = without("UNAVAILABLE");
export const unknown = without("UNKNOWN_OUTCOME");
export const redirected = without("redirect");
export const invalidArgument = without("INVALID_ARGUMENT");
export const corrupt = without("CORRUPT");

export function noSpace(message: string): Result {
  return { ...unavailable(message), noSpace: true };
}

export const overloaded: Result = {
  ...unavailable(
    "the call was not applied: it waited at the leader until it could not finish in time. Make fewer calls, or allow more timeoutMs",
  ),
  overloaded: true,
};
export const steppedDown = unavailable("the leader stepped down before the request began; ask again");
/** The result of a quorum check on a leader that has stopped. It is a redirect, because UNAVAILABLE would mean "there is no quorum". */
export const notLeaderAnyMore: Result = { ...steppedDown, code: "redirect" };
export const inDoubt = unknown(
  "the leader stepped down, or no quorum acknowledged the write in time; read before you write again",
);
export const lockLost = without("LOCK_LOST")("the lock is not held any more: the write was not applied");
export const damagedForGood = corrupt(
  "the only copy is damaged, and there is no other member to fetch it from; write or delete the key to go on without it",
);
export const notRepaired =
  "the leader's copy is damaged and not enough replicas hold a verified one; bring them back and ask again, or write or delete the key";

export function readResult(object: StoredObject | null): Result {
  if (object === null || object.value === null) return { code: "absent", value: null, version: "", message: "" };
  return { code: "ok", value: object.value, version: object.version, message: "" };
}

export function refused(why: string, object: StoredObject | null): Result {
  return { code: "PRECONDITION_FAILED", value: null, version: object?.version ?? "", message: why };
}

/**
 * Derives an entry's version from the ballot of its write. A version never repeats, because an epoch has one leader, whose seq only increases
 * (PROTOCOL P16, P21).
 */
export function versionOf(ballot: Ballot): string {
  return `${ballot.epoch.toString(36)}.${ballot.seq.toString(36)}`;
}
