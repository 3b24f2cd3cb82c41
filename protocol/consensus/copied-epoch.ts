/**
 * Which of two objects of one key counts (PROTOCOL R24, decision 0017).
 *
 * A member's _copied epoch_ is the latest epoch whose leader it has copied completely, or in which it has led and read
 * a quorum. Such a member holds everything that took effect before that epoch. Any other ballot below that epoch,
 * however high, belongs to a write that no client has seen.
 */
import { type Ballot, compareBallots } from "./ballot.ts";

/**
 * Whether a new leader replaces its object by that of a member that it reads.
 * @param base the highest copied epoch of the leader and the members that it has read before.
 * @param copiedEpoch the copied epoch of this member.
 */
export function supersedes(remote: Ballot, local: Ballot, base: number, copiedEpoch: number): boolean {
  const order = compareBallots(remote, local);
  if (copiedEpoch > base) return order > 0 || (order < 0 && local.epoch < copiedEpoch);
  return order > 0 && remote.epoch >= base;
}

/** One member's object, with the copied epoch of that member. */
export interface Replica<T> {
  readonly object: T;
  readonly copiedEpoch: number;
}

/** Returns the object that counts among those of a quorum, or null if the list is empty. */
export function newestOf<T extends { readonly ballot: Ballot }>(replicas: readonly Replica<T>[]): T | null {
  const base = Math.max(0, ...replicas.map(({ copiedEpoch }) => copiedEpoch));
  let newest: T | null = null;
  for (const { object, copiedEpoch } of replicas) {
    if (copiedEpoch < base && object.ballot.epoch < base) continue;
    if (newest === null || compareBallots(object.ballot, newest.ballot) > 0) newest = object;
  }
  return newest;
}
