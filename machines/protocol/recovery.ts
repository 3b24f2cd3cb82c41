/** How an ensemble goes on from the data of another one, or of one member alone: docs/decisions/0015. */
import type { Fact, PeerRecord } from "./fact.ts";
import type { PeerId } from "./identifiers.ts";

/** Far above every epoch that other members may have promised since. */
const epochJump = 2 ** 20;

/** Fencing tokens have 31 bits for the epoch; some are left for later leaders. */
export const maxFirstEpoch = 2 ** 31 - 2 ** 28;

export function isFirstEpoch(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= maxFirstEpoch;
}

/**
 * The leaders, versions and fencing tokens of an ensemble have higher epochs than this one.
 * @param options the JSON of `EnsembleInfo.options`. @returns null if the epoch is not valid.
 */
export function firstEpochIn(options: string): number | null {
  const { firstEpoch = 0 } = (fromJson(options) ?? {}) as { readonly firstEpoch?: unknown };
  return isFirstEpoch(firstEpoch) ? firstEpoch : null;
}

function fromJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/**
 * The record of a member that becomes the only one of its ensemble, with what its disk holds.
 * @param draw a random number below 2^20: should an operator recover two members, one epoch is higher, and its member stays.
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
