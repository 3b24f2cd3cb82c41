/**
 * A ballot orders accepted writes and facts: first by epoch, which has one leader, then by that leader's sequence
 * number.
 * Source: riak_ensemble `vsn()`; PROTOCOL R18.
 */
export interface Ballot {
  readonly epoch: number;
  readonly seq: number;
}

/**
 * The last sequence number that a leader should assign, because fencing tokens have only 32 bits for the sequence
 * number. The margin below 2^32 is for the writes that are in flight when the leader reaches this limit.
 */
export const lastSeq = 2 ** 32 - 2 ** 20;

export const zeroBallot: Ballot = { epoch: 0, seq: 0 };

/** Negative when `a` is older than `b`, zero when equal, positive when newer. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.epoch === b.epoch ? a.seq - b.seq : a.epoch - b.epoch;
}

export function sameBallot(a: Ballot, b: Ballot): boolean {
  return a.epoch === b.epoch && a.seq === b.seq;
}
