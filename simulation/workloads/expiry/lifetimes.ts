/**
 * Checks both bounds of a TTL (T1 and T4 in docs/reference/GUARANTEES.md) at each read. The remaining time of an entry is checked too, so a TTL of a month is
 * judged within a run of a minute.
 */

/** A period without a leader. */
export interface Gap {
  readonly fromMs: number;
  /** Infinity while it lasts. */
  untilMs: number;
  /** The term of the leader that has crashed or was cut off, or null if it has handed over. */
  readonly lostTermMs: number | null;
}

/** An acknowledged write or touch. */
export interface Life {
  readonly key: string;
  readonly ttlMs: number;
  readonly sentMs: number;
  readonly acknowledgedMs: number;
}

export interface Reading {
  readonly sentMs: number;
  readonly answeredMs: number;
  /** Null if the entry was absent. A counter does not tell its time. */
  readonly expiresInMs: number | null | "some";
}

/** Readings and stamps are whole milliseconds. */
const roundingMs = 2;

/** @returns the violation, or null. */
export function judgeLife(life: Life, read: Reading, gaps: readonly Gap[], clockDrift: number): string | null {
  const { key, ttlMs } = life;
  const leftMs = typeof read.expiresInMs === "number" ? read.expiresInMs : 0;
  const shortMs = ttlMs - leftMs - (read.answeredMs - life.sentMs);
  if (shortMs > roundingMs && read.expiresInMs !== "some")
    return `${key} with a TTL of ${ttlMs} ms ends ${Math.round(shortMs)} ms early`;
  if (read.expiresInMs === null) return null;
  let ledMs = read.sentMs - life.acknowledgedMs;
  let lostMs = 0;
  for (const { fromMs, untilMs, lostTermMs } of gaps) {
    if (untilMs < life.sentMs || fromMs > read.answeredMs) continue;
    ledMs -= Math.max(0, Math.min(untilMs, read.sentMs) - Math.max(fromMs, life.acknowledgedMs)) + roundingMs;
    if (lostTermMs !== null) lostMs += Math.max(1000, Math.min(ttlMs / 100, lostTermMs / 2));
  }
  const lateMs = leftMs + (Math.max(0, ledMs) * (1 - clockDrift)) / (1 + clockDrift) - lostMs - ttlMs;
  return lateMs > roundingMs ? `${key} with a TTL of ${ttlMs} ms ends ${Math.round(lateMs)} ms late` : null;
}
