/**
 * Reads an ensemble for a backup, in bounded memory. The pages and the concurrent changes of a snapshot go into two
 * spools, whose merge is the ensemble at one point in time (docs/internals/decisions/0021-backups.md).
 */
import { QuorateError } from "#common/errors";
import { keyspaceField } from "#protocol/cluster/keyspace";
import { expiryIn, valueIn } from "#protocol/operations/expiry";
import { isHistoryKey } from "#protocol/operations/history";
import { nodeOf } from "#protocol/identifiers";
import { describeKey, isLockKey } from "#protocol/operations/lock";
import { internalsOf } from "../cluster/client-internals.ts";
import type { QuorateClient } from "../types/public-types.ts";
import { savedLockOf } from "#protocol/operations/saved-locks";
import { isInSnapshot, type SnapshotSink } from "../features/watches/client/snapshot.ts";
import { decodeValue } from "../rpc/values/values.ts";
import { type BackupLine, type DataLine, type EnsembleLine, entryLine } from "./file-format.ts";
import { historyLines } from "./history-lines.ts";
import { type Job, repeat, step } from "./job.ts";
import { merged, SortedSpool, type SpooledEntry } from "./sorted-spool.ts";

export interface SourceOptions {
  readonly spoolDirectory: string;
  /** Receives the description of each key that is left out, because it is damaged. */
  readonly onDamaged: (what: string) => void;
  /** The keyspace of which the ensemble is a shard. */
  readonly keyspace: string | undefined;
  /** Whether the format of the file allows histories. */
  readonly hasHistories?: boolean;
}

export async function* ensembleLines(
  client: QuorateClient,
  ensemble: string,
  { spoolDirectory, onDamaged, keyspace, hasHistories = false }: SourceOptions,
  job: Job,
): AsyncGenerator<BackupLine> {
  const { timeoutMs, signal, progress } = job;
  // An unfinished restore must not stop the backups. Its mark is saved too, and closes each copy of the ensemble.
  const store = internalsOf(internalsOf(client.ensemble(ensemble)).pastMark());
  let spools: SortedSpool[] = [];
  let totalBytes = 0;
  const damaged = new Set<string>();
  const begin = (): SnapshotSink => {
    for (const spool of spools) spool.close();
    const pages = new SortedSpool(spoolDirectory);
    const changes = new SortedSpool(spoolDirectory);
    spools = [pages, changes];
    totalBytes = 0;
    damaged.clear();
    progress.begin(`reading ${ensemble}`);
    return {
      takesReceipts: true,
      takesHistories: hasHistories,
      page: (entries) => {
        for (const { key, value } of entries) pages.set(key, value);
        const bytes = entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
        totalBytes += bytes;
        progress.add(entries.length, bytes);
      },
      change: ({ key, value }) => changes.set(key, value),
      damaged: (key) => void damaged.add(key),
    };
  };
  try {
    const epoch = await step(job, () => store.readSnapshot(begin, timeoutMs, signal));
    const semaphores = await repeat(job, (call) => store.readResized(call)).catch((error: unknown) => {
      if (!(error instanceof QuorateError) || error.code !== "CORRUPT") throw error;
      onDamaged(`the list of semaphores of ${ensemble}`);
      return [];
    });
    yield { ensemble, ...(await readPlacement(client, ensemble, job)), epoch, ...keyspaceField(ensemble, keyspace) };
    yield* semaphores;
    progress.begin(`writing ${ensemble}`, totalBytes);
    const entries = (): Iterable<SpooledEntry> => merged(spools.map((spool) => spool.entries()));
    for (const entry of entries()) {
      // A write during the snapshot replaces a damaged value.
      damaged.delete(entry.key);
      const value = isHistoryKey(entry.key) ? null : entry.value();
      if (!isInSnapshot(value)) continue;
      const line = dataLine(entry.key, value);
      if (line === null) damaged.add(entry.key);
      else yield line;
      progress.add(1, entry.key.length + value.length);
    }
    yield* historyLines(firstOf(entries()), (key) => damaged.has(key));
    for (const key of damaged) onDamaged(`${describeKey(key)} of ${ensemble}`);
  } finally {
    for (const spool of spools) spool.close();
  }
}

/** Yields the keys of histories, which sort first. */
function* firstOf(entries: Iterable<SpooledEntry>): Generator<SpooledEntry> {
  for (const entry of entries) {
    if (!isHistoryKey(entry.key)) return;
    yield entry;
  }
}

/** Only a leader reports whether its ensemble is placed, so the status is read again during an election. */
function readPlacement(
  client: QuorateClient,
  ensemble: string,
  job: Job,
): Promise<Pick<EnsembleLine, "members" | "replicas">> {
  return repeat(job, async (call) => {
    const { views = [], leader, placed, replicas } = (await client.status(call)).ensembles[ensemble] ?? {};
    if (leader === null) throw new QuorateError("UNAVAILABLE", `ensemble ${ensemble} has no leader`);
    return { members: (views[0] ?? []).map(nodeOf), ...(placed === true && replicas !== undefined && { replicas }) };
  });
}

/** Returns null for a value that a restore could not decode. */
function dataLine(storedKey: string, stored: Uint8Array): DataLine | null {
  if (isLockKey(storedKey)) return savedLockOf(storedKey, stored);
  const value = valueIn(stored);
  try {
    decodeValue(value, storedKey, true);
  } catch (error) {
    if (error instanceof QuorateError && error.code === "CORRUPT") return null;
    throw error;
  }
  return entryLine(storedKey, value, expiryIn(stored)?.ttlMs);
}
