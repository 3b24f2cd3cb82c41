/** Brings the revisions of an import's source into the histories of its keys. */
import { toCodedError } from "#common/coded-error";
import { repeat } from "../backup/job.ts";
import { internalsOf } from "../cluster/client-internals.ts";
import type { Destination } from "./importer.ts";
import type { StagedEntries } from "./staged-entries.ts";

/** So many keys, or bytes, are in flight together. */
const maxBatchKeys = 200;
const maxBatchBytes = 2 * 2 ** 20;

/** Call this after the entries are written. @param skipped has the keys whose present entry is not that of the source. */
export async function importHistories(
  staged: StagedEntries,
  to: Destination,
  skipped: ReadonlySet<string>,
): Promise<void> {
  const store = internalsOf(to.store);
  const kept = await repeat(to, (call) => store.keepHistory(undefined, call));
  let batch: Promise<void>[] = [];
  let bytes = 0;
  try {
    for (const [key, revisions] of staged.histories(kept)) {
      if (skipped.has(key)) continue;
      batch.push(repeat(to, (call) => store.adoptHistory(key, revisions, call)));
      for (const { value } of revisions) bytes += value.length;
      if (batch.length < maxBatchKeys && bytes < maxBatchBytes) continue;
      await Promise.all(batch);
      [batch, bytes] = [[], 0];
    }
    await Promise.all(batch);
  } catch (error) {
    const { code, message } = toCodedError(error);
    if (code !== "FORBIDDEN") throw error;
    to.warn(`the earlier revisions are left out: ${message}`);
  }
}
