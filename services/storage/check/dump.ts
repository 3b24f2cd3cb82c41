/** Reads the ensembles, entries and counters from a stopped node's data directory, for a dump. Does not change the directory. */
import { QuorateError } from "#common/errors";
import type { AccessRule } from "#protocol/cluster/access";
import { ensemblesIn, type Members, membersIn, rootEnsemble, ensembleNamed } from "#protocol/cluster/cluster-state";
import { keyspaceField } from "#protocol/cluster/keyspace";
import { commitRecordKey, decodeCommitRecord, type RecordedWrite } from "#protocol/operations/commit";
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import { decodeReading, expiryClockKey, expiryIn, valueIn } from "#protocol/operations/expiry";
import { historyKey, isHistoryKey } from "#protocol/operations/history";
import { nodeOf } from "#protocol/identifiers";
import { type SavedLock, savedLockOf } from "#protocol/operations/saved-locks";
import { isLockKey } from "#protocol/operations/lock";
import { isDeletedEnsemble, isRemovedMember, parseLabel, storedKnowledge } from "#protocol/cluster/obsolete-copy";
import { storedKey } from "#protocol/operations/stored-key";
import { compareVersions } from "#protocol/operations/watch";
import { convertManager } from "../format-2/convert.ts";
import { findObjects } from "../leveldb/open.ts";
import { reportingFiles } from "../disk/node-files.ts";
import { checkTables } from "../leveldb/salvage.ts";
import { formats, type Metadata } from "../metadata/record-codec.ts";
import type { Finding } from "./findings.ts";
import { checkPromises } from "./promises.ts";
import { openReadCopy, openTempDirectory } from "./read-copy.ts";
import { type CheckOptions, checkStore, describeNonStore, isStore } from "./store-check.ts";
import { openObjects, type StoredObjects } from "./stored-objects.ts";
import { orUndo, runAll } from "../../runtime/run-all.ts";

export type DumpItem =
  | {
      readonly ensemble: string;
      readonly members: readonly string[];
      readonly epoch: number;
      readonly replicas?: number;
      readonly keyspace?: string | null;
    }
  /** An entry, the receipt of a transaction or a part of a history, with its key in the stored form. */
  | { readonly key: string; readonly value: Uint8Array; readonly ttlMs?: number }
  | SavedLock
  /** A key that is left out. `damaged` has the form of `Finding.where`. */
  | { readonly damaged: string; readonly what: string }
  /** A warning about data of the cluster that this directory lacks. */
  | { readonly lacks: string };

export interface Directory {
  readonly cluster: string;
  /** The access rules that the node knew last. */
  readonly access: readonly AccessRule[];
  hasHistories(): Promise<boolean>;
  read(): AsyncGenerator<DumpItem>;
  close(): Promise<void>;
}

/**
 * Opens a stopped node's data directory for a dump.
 * @throws QuorateError INVALID_ARGUMENT if `dir` is not a data directory, LOCKED if a node uses it, CORRUPT if its
 * metadata file is unreadable.
 */
export async function readDirectory(dir: string): Promise<Directory> {
  if (!(await isStore(dir))) throw new QuorateError("INVALID_ARGUMENT", await describeNonStore(dir));
  const temp = await openTempDirectory(dir);
  const unreadable: DumpItem[] = [];
  const files = reportingFiles((path, what) => unreadable.push({ lacks: `${path} ${what}` }));
  try {
    const objects = await findObjects(files, dir);
    const promises = await checkPromises(files, dir, () => undefined);
    const { metadata } = promises;
    if (metadata === undefined) throw noMetadataError(dir);
    let isDamaged = false;
    for await (const { damages } of checkTables(files, objects)) isDamaged ||= damages.length > 0;
    const copy = await openReadCopy(files, objects, temp.dir, isDamaged);
    const stored = await orUndo(
      () => openObjects(files, dir, copy.db, promises),
      () => copy.db.close(),
    );
    const isPreviousFormat = promises.format === formats.previous;
    const known = storedKnowledge(isPreviousFormat ? convertManager(metadata.manager) : metadata.manager);
    // The first release stored no list of rules.
    const { access = [] }: Partial<Members> = known.state?.members ?? {};
    return {
      cluster: metadata.cluster,
      access,
      hasHistories: async () => {
        for (const label of isPreviousFormat ? [] : metadata.peers.keys())
          if (await hasHistories(parseLabel(label).id, stored)) return true;
        return false;
      },
      async *read() {
        yield* readAll(metadata, known, stored, isPreviousFormat);
        yield* unreadable;
      },
      close: () => runAll([() => stored.close(), () => copy.db.close(), () => temp.close()]),
    };
  } catch (error) {
    await temp.close();
    throw error;
  }
}

function noMetadataError(dir: string): QuorateError {
  return new QuorateError(
    "CORRUPT",
    `${dir} has no readable file facts.a or facts.b: is it the data directory of a node?`,
  );
}

/** Returns the damage that can hide keys from `Directory.read`. Call this while the directory is not open. */
export async function findLosses(dir: string, options?: CheckOptions): Promise<readonly Finding[]> {
  const { findings } = await checkStore(dir, options);
  return findings.filter(({ severity, part }) => severity === "damage" && part !== "promises" && part !== "high-water");
}

/** The setting sorts before all other keys. */
async function hasHistories(ensemble: string, objects: StoredObjects): Promise<boolean> {
  for await (const [key] of objects.of(ensemble)) return key === historyKey;
  return false;
}

async function* readAll(
  { peers, node }: Metadata,
  known: ReturnType<typeof storedKnowledge>,
  objects: StoredObjects,
  isPreviousFormat: boolean,
): AsyncGenerator<DumpItem> {
  const { state } = known;
  const nodes = new Set((state === null ? [] : membersIn(state)).map(({ name }) => name));
  const absent = new Set((state === null ? [] : ensemblesIn(state)).map(({ name }) => name));
  for (const [label, { record }] of peers) {
    const { id, peer } = parseLabel(label);
    const ensemble = ensembleNameOf(id);
    // A removed member loses its trust before its first key, so its copy is complete only while it is trusted.
    if (isDeletedEnsemble(known, id) || (!record.trusted && isRemovedMember(known, { id, peer, record }))) continue;
    // Skip the root ensemble. It holds the state of this cluster, and the cluster that loads the dump creates its own.
    if (ensemble === rootEnsemble) continue;
    const { promised, fact } = record;
    const members = (fact.views[0] ?? []).map(nodeOf);
    absent.delete(ensemble);
    for (const member of members) nodes.add(member);
    const keyspace = (state && ensembleNamed(state, ensemble))?.keyspace;
    const want = state?.placement?.wants.find(({ name }) => name === ensemble);
    yield {
      ensemble,
      members,
      epoch: Math.max(promised.epoch, fact.epoch),
      ...keyspaceField(ensemble, keyspace),
      ...(want?.isPlaced === true && { replicas: want.replicas }),
    };
    if (!record.trusted) yield { lacks: `the dump may lack keys of ${ensemble}, because ${node} had no complete copy` };
    yield* readEnsemble(id, objects, isPreviousFormat);
  }
  absent.delete(rootEnsemble);
  for (const ensemble of absent)
    yield { lacks: `the dump lacks the ensemble ${ensemble}, of which ${node} has no copy` };
  nodes.delete(node);
  if (nodes.size > 0)
    yield { lacks: `the dump lacks any write, and any key of the ring, that reached only ${[...nodes].join(", ")}` };
}

/**
 * Yields the data of one ensemble. The node may have stopped after it stored a transaction's commit record, but before
 * it stored the keys that the record lists. So the record's writes are applied here, as the next leader would apply them
 * (decision 0028). The record and the expiry clock are read first, because receipts and counters sort before them.
 */
async function* readEnsemble(
  ensemble: string,
  objects: StoredObjects,
  isPreviousFormat: boolean,
): AsyncGenerator<DumpItem> {
  const recorded = new Map<string, RecordedWrite>();
  let reading = 0;
  for await (const [key, found] of isPreviousFormat ? [] : objects.of(ensemble)) {
    if (key > expiryClockKey) break;
    const value = found.ok ? found.value.value : null;
    if (key === commitRecordKey) for (const one of decodeCommitRecord(value) ?? []) recorded.set(one.key, one);
    if (key === expiryClockKey) reading = decodeReading(value) ?? 0;
  }
  for await (const [stored, found] of objects.of(ensemble)) {
    if (!found.ok) {
      yield { damaged: `${ensemble}: key ${JSON.stringify(stored)}`, what: found.what };
      // Drop the commit record's write of this key, because the damaged object may be newer than that write.
      recorded.delete(stored);
      continue;
    }
    const key = isPreviousFormat ? storedKey(stored) : stored;
    const write = recorded.get(key);
    recorded.delete(key);
    const { value } =
      write !== undefined && compareVersions(write.version, found.value.version) > 0 ? write : found.value;
    if (value !== null) yield* userDataIn(key, value, reading);
  }
  for (const { key, value } of recorded.values()) if (value !== null) yield* userDataIn(key, value, reading);
}

/**
 * Yields the user data of one object. Locks and session-bound entries are skipped, because their sessions have ended.
 * @param reading the stored reading of the expiry clock.
 */
function* userDataIn(key: string, value: Uint8Array, reading: number): Generator<DumpItem> {
  const expiry = expiryIn(value);
  const ageMs = Math.max(0, reading - (expiry?.stamp ?? reading));
  const ttlMs = Math.max(1, (expiry?.ttlMs ?? 0) - ageMs);
  if (isHistoryKey(key)) yield { key, value };
  else if (!isLockKey(key)) {
    if (expiry === null) yield { key, value };
    else if (expiry.session === "") yield { key, value: valueIn(value), ttlMs };
  } else {
    const saved = savedLockOf(key, value, expiry === null ? undefined : ttlMs);
    if (saved !== null) yield saved;
  }
}
