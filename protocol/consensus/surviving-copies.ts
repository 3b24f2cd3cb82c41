/**
 * Decides what a recovery keeps of a key on which the surviving copies disagree (PROTOCOL R34). The survivors are no
 * quorum, so each may hold acknowledged writes that all others lack.
 */
import type { PeerId } from "../identifiers.ts";
import { type Ballot, compareBallots } from "./ballot.ts";
import { type Fact, isMember, joinedAt, newestFact } from "./fact.ts";

export interface SurvivingCopy {
  readonly peer: PeerId;
  readonly fact: Fact;
  readonly trusted: boolean;
  readonly copiedEpoch: number;
  readonly reapFloor: Ballot;
}

/** One copy's object of the key. */
export interface Holding {
  readonly copy: SurvivingCopy;
  readonly ballot: Ballot;
  readonly isTombstone: boolean;
}

/**
 * Returns the objects that may have been acknowledged, the newest first. A trusted copy has everything that took effect
 * before its copied epoch, so any other object below that epoch was replaced, deleted, or never acknowledged (R24).
 */
export function rankHoldings(copies: readonly SurvivingCopy[], holdings: readonly Holding[]): Holding[] {
  const provenEpoch = ({ trusted, copiedEpoch }: SurvivingCopy): number => (trusted ? copiedEpoch : 0);
  const base = Math.max(...copies.map(provenEpoch));
  return holdings
    .filter(({ copy, ballot }) => ballot.epoch >= base || provenEpoch(copy) === base)
    .sort((a, b) => compareBallots(b.ballot, a.ballot));
}

/**
 * Whether a copy that lacks the key may as well have reaped its tombstone as have missed its write. A tombstone is
 * reaped only when every member has it (R10), so that needs holders that have all lost data or left the ensemble.
 * @param ranked the result of `rankHoldings`.
 */
export function mayBeDeleted(copies: readonly SurvivingCopy[], ranked: readonly Holding[]): boolean {
  const [newest] = ranked;
  if (newest === undefined || newest.isTombstone) return false;
  const facts = copies.map((copy) => copy.fact);
  const fact = newestFact(newest.copy.fact, facts);
  const hasAllTombstones = ({ peer, trusted, fact: own }: SurvivingCopy): boolean =>
    trusted && isMember(peer, fact.views) && compareBallots(joinedAt(own, peer), joinedAt(fact, peer)) === 0;
  const mayHaveReaped = (copy: SurvivingCopy): boolean =>
    copy.trusted &&
    !ranked.some((holding) => holding.copy === copy) &&
    (compareBallots(newest.ballot, copy.reapFloor) <= 0 ||
      (copy.copiedEpoch === 0 && newest.ballot.epoch < copy.fact.epoch));
  return !ranked.some(({ copy }) => hasAllTombstones(copy)) && copies.some(mayHaveReaped);
}

/** A request in this epoch, which no leader reaches, is a recovery's. A peer that has lost data shows it its tree too. */
export const recoveryReadEpoch = 2 ** 32;
