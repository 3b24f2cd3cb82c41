/**
 * The record in which a leader that steps down passes on the ages of its sessions. The leader renews no session after
 * it has made the record. So the record is true even without a quorum, but only until another leader has served.
 */
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";

export type SessionAge = readonly [name: string, owner: string, ttlMs: number, ageMs: number];

export interface SessionAges {
  /** Each session that is not listed has had no renewal for at least this long. */
  readonly silentMs: number;
  readonly listed: readonly SessionAge[];
}

/** What a leader has to assume without a handover: any session may have been renewed just now. */
export const unknownAges: SessionAges = { silentMs: 0, listed: [] };

/** An upper bound for the size of a record that lists no session. */
const headerBytes = 80;

/** If not all sessions fit, the record lists the oldest ones, because their clients are the ones that may be dead. */
export function encodeAges(epoch: number, ages: SessionAges, maxBytes: number): Uint8Array {
  let bytes = headerBytes;
  const listed = ages.listed
    .toSorted((one, other) => other[3] - one[3])
    .filter((age) => (bytes += JSON.stringify(age).length + 1) <= maxBytes);
  return toJsonBytes({ epoch, silentMs: listed.length < ages.listed.length ? 0 : ages.silentMs, listed });
}

/** Returns the ages for the leader of `epoch`. Any epoch in between may have had a leader that renewed sessions. */
export function decodeAges(value: Uint8Array | null, epoch: number): SessionAges {
  const stored = fromJsonBytes(value) as (SessionAges & { readonly epoch: number }) | undefined;
  return stored?.epoch === epoch - 1 ? stored : unknownAges;
}
