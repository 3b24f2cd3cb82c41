/** The stored record of a counter. The leader applies each addition, so concurrent clients never conflict. */
import { fromJsonBytes, toJsonBytes, type LockCommand } from "#machines/protocol/lock";

/** An addition's id is remembered for this long, by the leader's wall clock, so that a retry with the same id is not applied twice. */
const rememberedMs = 24 * 3600 * 1000;

interface Counted {
  readonly count: number;
  /** The recent additions that have an id, oldest first, each with the count after it and its time. */
  readonly once: readonly (readonly [id: string, count: number, wallMs: number])[];
}

export function countIn(value: Uint8Array | null): number {
  return value === null ? 0 : (fromJsonBytes(value) as Counted).count;
}

/**
 * Applies an addition.
 * @returns the new count and the record to write (null if nothing changes), or undefined if the count would not be a safe integer.
 */
export function addTo(
  value: Uint8Array | null,
  { by, once }: LockCommand & { do: "add" },
  wallMs: number,
): { readonly count: number; readonly value: Uint8Array | null } | undefined {
  const before = value === null ? { count: 0, once: [] } : (fromJsonBytes(value) as Counted);
  const recent = before.once.filter(([, , atMs]) => wallMs - atMs < rememberedMs);
  const known = once === "" ? undefined : recent.find(([id]) => id === once);
  if (known !== undefined) return { count: known[1], value: null };
  if (by === 0 && once === "") return { count: before.count, value: null };
  const count = before.count + by;
  if (!Number.isSafeInteger(count)) return undefined;
  const after: Counted = { count, once: once === "" ? recent : [...recent, [once, count, wallMs]] };
  return { count, value: toJsonBytes(after) };
}
