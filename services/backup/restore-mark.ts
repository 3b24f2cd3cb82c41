/** The marks that a restore leaves in an ensemble. */
import type { EntryLine } from "./file-format.ts";

/**
 * The key with which 0.1.0 marks an unfinished restore. Its value is the hash of the file. Users may have an entry of
 * this name.
 */
export const olderUnfinishedKey = "quorate restore is not finished";

/**
 * The key of an entry that an ensemble has while a restore writes to it beside its clients: a merge, or any restore of
 * a release up to 0.9.0. No file contains its own hash, so no restored entry has this key.
 */
export function unfinishedKey(sha256: string): string {
  return `${olderUnfinishedKey}: ${sha256}`;
}

export const closingPrefix = `${olderUnfinishedKey} (closed): `;

/** The mark of every other restore. While an ensemble has it, its leader serves only requests with `restorePass`. */
export function closingKey(sha256: string): string {
  return closingPrefix + sha256;
}

/**
 * Returns the mark of a restore, and those that an interrupted restore of the same file has left if it had other
 * options, or was of an earlier release.
 */
export function marksOf(sha256: string, merges: boolean): { own: string; others: readonly string[] } {
  const [closing, open] = [closingKey(sha256), unfinishedKey(sha256)];
  return { own: merges ? open : closing, others: [merges ? closing : open, olderUnfinishedKey] };
}

/**
 * A restore or a backup sends this as the `version` of requests that compare no version. It needs no field of its own
 * therefore.
 */
export const restorePass = "restore";

/**
 * The name of a semaphore whose stored size records that a restore has filled an emptied ensemble. Unlike an entry, it
 * appears in no list, survives `clear`, and does not occupy the ensemble. It is lost together with the data.
 */
export const filledMark = "quorate restore has filled this ensemble";

export function isMark({ key, value }: EntryLine): boolean {
  if (!key.startsWith(olderUnfinishedKey)) return false;
  // The value of a mark is a string that ends with the hash, and the encoding of a string ends with its text.
  const sha256 = Buffer.from(value, "base64").toString("latin1").slice(-64);
  return /^[0-9a-f]{64}$/.test(sha256) && (key === olderUnfinishedKey || markedHashOf(key) === sha256);
}

/** The inverse of `unfinishedKey` and `closingKey`. It returns undefined for any other key. */
export function markedHashOf(key: string): string | undefined {
  const sha256 = key.slice(-64);
  return /^[0-9a-f]{64}$/.test(sha256) && (key === unfinishedKey(sha256) || key === closingKey(sha256))
    ? sha256
    : undefined;
}

export function isClosingKey(key: string): boolean {
  return key.startsWith(closingPrefix) && markedHashOf(key) !== undefined;
}
