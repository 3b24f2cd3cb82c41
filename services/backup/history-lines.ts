/** The lines of a backup that have an ensemble's histories. They follow its entries, because a restore needs those first. */
import {
  decodeRevision,
  headKeyOf,
  historyKey,
  keyOfHistory,
  maxRevisions,
  type StoredRevision,
} from "#protocol/operations/history";
import { fromJsonBytes } from "#protocol/operations/lock";
import { userKeyOf } from "#protocol/operations/stored-key";
import type { SpooledEntry } from "./sorted-spool.ts";

/** The number of revisions that the ensemble keeps. This line precedes them. */
export interface HistoryLine {
  readonly history: number;
}

/** The revisions of a key follow each other, newest first. */
export interface RevisionLine extends Omit<StoredRevision, "value"> {
  readonly revisionOf: string;
  /** The value in base64. */
  readonly value: string;
}

/**
 * @param stored has the ensemble's keys of histories, in their order.
 * @param isDamaged says whether a key is missing there only because it is damaged.
 */
export function* historyLines(
  stored: Iterable<SpooledEntry>,
  isDamaged: (key: string) => boolean,
): Generator<HistoryLine | RevisionLine> {
  let [key, hasHead]: [string, boolean] = ["", false];
  let revisions: StoredRevision[] = [];
  if (isDamaged(historyKey)) yield { history: maxRevisions };
  for (const entry of stored) {
    const value = entry.value();
    if (value === null) continue;
    if (entry.key === historyKey) {
      yield { history: fromJsonBytes(value) as number };
      continue;
    }
    if (keyOfHistory(entry.key) !== key) {
      yield* linesOf(key, revisions);
      [key, revisions] = [keyOfHistory(entry.key), []];
      // Slots without a head are the remains of an expired history.
      hasHead = entry.key === headKeyOf(key) || isDamaged(headKeyOf(key));
    }
    const revision = hasHead && entry.key !== headKeyOf(key) ? decodeRevision(value) : null;
    if (revision !== null) revisions.push(revision);
  }
  yield* linesOf(key, revisions);
}

function* linesOf(key: string, revisions: readonly StoredRevision[]): Generator<RevisionLine> {
  for (const [at, revision] of revisions.toSorted((a, b) => b.number - a.number).entries())
    yield {
      revisionOf: userKeyOf(key),
      ...revision,
      number: 0 - at,
      value: Buffer.from(revision.value).toString("base64"),
    };
}
