/** The marks that a restore leaves in an ensemble. */
import type { EntryLine } from "./file-format.ts";

/**
 * The key with which 0.1.0 marks an unfinished restore. Its value is the hash of the file. Users may have an entry of
 * this name.
 */
export const olderUnfinishedKey = "quorate restore is not finished";

/**
 * The mark of a restore that wrote beside the clients: a merge of 0.10.0, or any restore of an earlier release. Such a
 * restore is never continued, because that would bring back what the clients have deleted.
 */
export function unfinishedKey(sha256: string): string {
  return `${olderUnfinishedKey}: ${sha256}`;
}

export const closingPrefix = `${olderUnfinishedKey} (closed): `;

/**
 * The mark of a restore. While an ensemble has it, its leader serves only requests with `restorePass`. No file contains
 * its own hash, so no restored entry has this key.
 */
export function closingKey(sha256: string): string {
  return closingPrefix + sha256;
}

/** Stands for the hash of a backup that is not known yet. */
export const noHash = "0".repeat(64);

/**
 * The mark of an ensemble that waits for a restore, which replaces it by its own. It has the form of every closing mark,
 * so a leader of 0.10.0 obeys it too.
 */
export const waitingKey = closingKey(noHash);

/** A restore or a backup sends this as the `version` of requests that compare no version, so it needs no field. */
export const restorePass = "restore";

/** Says what a mark means for the ensemble, and what its operator can do. */
export function describeMark(ensemble: string, key: string): string {
  const removal = `quorate kv delete ${ensemble} "${key}"`;
  const file = `the backup whose hash begins with ${markedHashOf(key)?.slice(0, 12)}`;
  if (key === waitingKey)
    return `${ensemble} has no data, and is closed until quorate restore FILE --only ${ensemble} fills it. To use it empty, call ${removal}`;
  const remedy = isClosingKey(key)
    ? `Unless it still runs, repeat quorate restore with --continue, and ${file}. To give it up, delete the ensemble, or accept its partial data with`
    : `It was open to clients meanwhile, so restore ${file} under another name, copy what is missing, and call`;
  return `the restore of ${ensemble} is not finished, so it may have only a part of its data. ${remedy} ${removal}`;
}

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
