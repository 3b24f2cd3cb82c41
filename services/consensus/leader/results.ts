/** How a leader answers clients when it cannot do what they ask. */
import type { Ballot } from "#machines/protocol/ballot";
import type { ClientRequest, ResponseCode } from "#machines/protocol/messages";
import type { StoredObject } from "#machines/protocol/object";

export interface Result {
  readonly code: ResponseCode;
  readonly value: Uint8Array | null;
  readonly version: string;
  readonly message: string;
}

const without = (code: ResponseCode) => (message: string) => ({ code, value: null, version: "", message }) as const;

export const unavailable = without("UNAVAILABLE");
export const unknown = without("UNKNOWN_OUTCOME");
export const redirected = without("redirect");
export const corrupt = without("CORRUPT");

export const treeDamaged = unavailable("the leader's tree is damaged there and another peer takes over; ask again");
export const steppedDown = unavailable("the leader stepped down before the request began; ask again");
/** To a question about the quorum, for which UNAVAILABLE would be an answer. */
export const notLeaderAnyMore: Result = { ...steppedDown, code: "redirect" };
export const inDoubt = unknown(
  "the leader stepped down, or no quorum acknowledged the write in time; read before you write again",
);
export const lockLost = without("LOCK_LOST")("the lock is not held any more: the write was not applied");
export const damagedForGood = corrupt(
  "the only copy is damaged, and there is no other member to fetch it from; write or delete the key to go on without it",
);
export const notRepaired =
  "the leader's copy is damaged and not enough replicas hold a verified one; bring them back and ask again";

/** What repairs a key that no client asks for. */
export const internalGet: ClientRequest = {
  type: "request",
  id: 0,
  floor: 0,
  ensemble: "",
  boot: "",
  nodeTime: 0,
  epoch: 0,
  op: "get",
  key: "",
  value: null,
  version: "",
  readRepair: false,
  timeoutMs: 0,
};

export function readResult(object: StoredObject | null): Result {
  if (object === null || object.value === null) return { code: "absent", value: null, version: "", message: "" };
  return { code: "ok", value: object.value, version: object.version, message: "" };
}

export function refused(why: string, object: StoredObject | null): Result {
  return { code: "PRECONDITION_FAILED", value: null, version: object?.version ?? "", message: why };
}

/** What users compare: unique for ever, because an epoch has one leader and its seq only rises (HAZARDS P16, P21). */
export function versionOf(ballot: Ballot): string {
  return `${ballot.epoch.toString(36)}.${ballot.seq.toString(36)}`;
}
