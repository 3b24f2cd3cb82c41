/**
 * Chooses the epochs of an ensemble that is restored from another ensemble's data, or recovered from a single member.
 * See docs/internals/decisions/0015.
 */
import type { Fact, PeerRecord } from "./fact.ts";
import type { PeerId } from "../identifiers.ts";

/** A recovery raises the epoch by this much, to exceed any epoch that the other members may have promised meanwhile. */
const epochJump = 2 ** 20;

/**
 * Whether `epoch` is so far above the peer's that a recovery lies in between. The recovered member may have been some
 * epochs behind this peer.
 */
export function isRecoveredSince({ promised, fact }: PeerRecord, epoch: number): boolean {
  return isRecoveredBetween(Math.max(promised.epoch, fact.epoch), epoch);
}

/** Whether a recovery lies between two epochs of an ensemble. */
export function isRecoveredBetween(earlier: number, later: number): boolean {
  return later - earlier >= epochJump / 2;
}

/** The upper limit of `firstEpoch`. Fencing tokens have 31 bits for the epoch, and the margin is for later leaders. */
export const maxFirstEpoch = 2 ** 31 - 2 ** 28;

export function isFirstEpoch(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= maxFirstEpoch;
}

/**
 * Returns an ensemble's `firstEpoch`, or null if it is invalid. All its leaders, versions and fencing tokens have
 * higher epochs.
 * @param options the JSON of `EnsembleInfo.options`.
 */
export function firstEpochIn(options: string): number | null {
  const { firstEpoch = 0 } = (fromJson(options) ?? {}) as { readonly firstEpoch?: unknown };
  return isFirstEpoch(firstEpoch) ? firstEpoch : null;
}

/** Whether a restore has created the ensemble. @param options as for `firstEpochIn`. */
export function awaitsRestoreIn(options: string): boolean {
  return (fromJson(options) as { readonly awaitsRestore?: unknown } | null)?.awaitsRestore === true;
}

/** What the entry of an adopted ensemble keeps, so that each member can convert its record by itself (PROTOCOL R33). */
export interface Adoption {
  /** This is above all earlier promises, or 0 if no member has a record. */
  readonly epoch: number;
  /** If it is true, a member without a record may have lost acknowledged writes. */
  readonly hadLeader: boolean;
}

/** Returns undefined unless the ensemble comes from the nodes' option `ensembles`. @param options as for `firstEpochIn`. */
export function adoptionIn(options: string): Adoption | undefined {
  const { adoption } = (fromJson(options) ?? {}) as { readonly adoption?: Partial<Adoption> | null };
  const isValid = Number.isSafeInteger(adoption?.epoch) && typeof adoption?.hadLeader === "boolean";
  return isValid ? (adoption as Adoption) : undefined;
}

function fromJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/**
 * Returns the record that makes a peer the only member of its ensemble, trusted with the data on its disk.
 * @param draw a random number below 2^20, which is added to the epoch. If an operator recovers two members by mistake,
 *   they get different epochs, and the higher epoch wins.
 */
export function recoveredRecord(record: PeerRecord, self: PeerId, draw: number): PeerRecord {
  const epoch = Math.max(record.promised.epoch, record.fact.epoch) + epochJump + draw;
  const vsn = { epoch, seq: 1 };
  const fact: Fact = {
    ...vsn,
    leader: self,
    views: [[self]],
    viewVsn: vsn,
    pendVsn: vsn,
    joined: [],
    pending: { vsn, views: [] },
  };
  return { ...record, promised: { epoch, candidate: self }, fact, trusted: true };
}
