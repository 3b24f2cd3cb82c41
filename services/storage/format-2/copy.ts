/** Copies the content of a format 2 store into an empty store, in batches of bounded size. */
import type { PeerRecord } from "#protocol/consensus/fact";
import type { EnsembleName } from "#protocol/identifiers";
import type { Storage, WriteBatch } from "#protocol/ports";
import type { Database } from "../database/database.ts";
import type { Metadata } from "../metadata/record-codec.ts";
import type { StorageEvent } from "../storage-options.ts";
import type { ChainReport } from "../format-3/commit-chain.ts";
import { convertManager, convertObject, damagedObject } from "./convert.ts";
import { readTree, surveyTrees } from "./trees.ts";

const batchObjects = 2000;
const batchBytes = 4 * 2 ** 20;
const batchesPerReport = 25;

export interface PreviousStore {
  readonly db: Database;
  readonly metadata: Metadata;
  readonly chainReport: ChainReport;
  /** A problem that affects the whole object store, if any. */
  readonly problem: string | undefined;
}

export interface Copied {
  /** Whether the new store has tree entries whose objects are damaged. */
  readonly hasDamagedObjects: boolean;
  /** The peers that lost their trust, by label, with the reason. */
  readonly distrusted: ReadonlyMap<string, string>;
}

export const ensembleIn = (label: string): EnsembleName => label.slice(0, label.indexOf("/"));

/**
 * Copies the objects, the peer records and the manager's state. A peer whose objects may be incomplete loses its trust.
 * @param restartWaitMs the assumed duration of a lease that each peer may have granted. Format 2 does not record this duration.
 */
export async function copyStore(
  source: PreviousStore,
  target: Storage,
  restartWaitMs: number,
  report: (event: StorageEvent) => void,
): Promise<Copied> {
  const { metadata, chainReport } = source;
  const { problems, ...copied } = await copyObjects(source, target, report);
  const records = new Map<string, PeerRecord>();
  const distrusted = new Map<string, string>();
  for (const [label, { record, trustedFromTurn }] of metadata.peers) {
    const isAhead = record.trusted && trustedFromTurn > chainReport.turn;
    const problem =
      source.problem ??
      problems.get(ensembleIn(label)) ??
      (isAhead ? `the objects of turn ${trustedFromTurn}, which completed it, never arrived` : undefined);
    if (problem !== undefined) {
      distrusted.set(label, problem);
      report({ type: "distrusted", what: `${label}: ${problem}` });
    }
    records.set(label, { ...record, trusted: record.trusted && problem === undefined, restartWaitMs });
  }
  const manager = convertManager(metadata.manager);
  await target.persist({ records, objects: [], removed: [], ...(manager !== undefined && { manager }) });
  return { ...copied, distrusted };
}

async function copyObjects(
  { db, metadata, chainReport }: PreviousStore,
  target: Storage,
  report: (event: StorageEvent) => void,
): Promise<Omit<Copied, "distrusted"> & { readonly problems: ReadonlyMap<EnsembleName, string> }> {
  const surveys = await surveyTrees(db, chainReport, [...metadata.peers.keys()].map(ensembleIn));
  const total = [...surveys.values()].reduce((sum, { entries }) => sum + entries, 0);
  const problems = new Map<EnsembleName, string>();
  const damaged = new Set<EnsembleName>();
  let batch: WriteBatch["objects"][number][] = [];
  let bytes = 0;
  let objects = 0;
  let batches = 0;
  const flush = async (): Promise<void> => {
    await target.persist({ records: new Map(), objects: batch, removed: [] });
    objects += batch.length;
    batch = [];
    bytes = 0;
    if (batches++ % batchesPerReport === 0)
      report({ type: "migration", what: `migrated ${objects} of ${Math.max(total, objects)} objects` });
  };
  for (const [ensemble, survey] of surveys) {
    for await (const item of readTree(db, ensemble, survey, chainReport)) {
      if (item.kind === "damagedTree") {
        if (item.isRestored) report({ type: "indexRestored", what: `${ensemble}: ${item.what}` });
        else problems.set(ensemble, item.what);
        continue;
      }
      const object =
        item.kind === "object" ? convertObject(ensemble, item.object) : damagedObject(ensemble, item.entry);
      if (item.kind === "damagedObject") {
        if (object === undefined) problems.set(ensemble, `key ${JSON.stringify(item.entry.key)}: ${item.what}`);
        else damaged.add(ensemble);
      }
      if (object === undefined) continue;
      batch.push({ ensemble, object });
      bytes += object.key.length + (object.value?.length ?? 0);
      if (batch.length >= batchObjects || bytes >= batchBytes) await flush();
    }
  }
  await flush();
  for (const ensemble of damaged) report({ type: "valueDamaged", what: `objects of ${ensemble} are damaged` });
  return { hasDamagedObjects: damaged.size > 0, problems };
}
