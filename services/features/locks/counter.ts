/** Counters: additions run at the leader, so that any number of clients can count at once. */
import { fromJsonBytes, toJsonBytes, type LockCommand } from "#machines/protocol/lock";

/** How long a repeated addition is recognised, by the leader's wall clock. */
const rememberedMs = 24 * 3600 * 1000;

interface Counted {
  readonly count: number;
  /** Additions with an id of their own, oldest first: id, what the count was then, when. */
  readonly once: readonly (readonly [id: string, count: number, wallMs: number])[];
}

export function countIn(value: Uint8Array | null): number {
  return value === null ? 0 : (fromJsonBytes(value) as Counted).count;
}

/** @returns the new count, and what to write; null when nothing changes. Undefined when the count would be above what a number can hold. */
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
