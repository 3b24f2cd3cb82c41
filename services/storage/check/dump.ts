/** Everything that a stopped node has on its disk, for a file. The directory is not changed. */
import { QuorateError } from "#machines/protocol/errors";
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { expiryIn, valueIn } from "#machines/protocol/expiry";
import { nodeOf } from "#machines/protocol/identifiers";
import { fromJsonBytes, isLockKey, kindOfLock, nameOfLock } from "#machines/protocol/lock";
import { storedKey, userKeyOf } from "#machines/protocol/stored-key";
import { findObjects } from "../level-db.ts";
import { nodeFiles } from "../node-files.ts";
import { checkTables } from "../leveldb/salvage.ts";
import { objectRange, decodeVerified, userKeyBytes } from "../object-codec.ts";
import type { Saved } from "../record-codec.ts";
import { checkPromises } from "./promises.ts";
import { openReadCopy, openTempDirectory, type ReadCopy } from "./read-copy.ts";
import { checkStore, isStore } from "./store-check.ts";

export type Dumped =
  | { readonly ensemble: string; readonly members: readonly string[]; readonly epoch: number }
  | { readonly key: string; readonly value: Uint8Array; readonly ttlMs?: number }
  | { readonly counter: string; readonly count: number }
  | { readonly damaged: string };

export interface Directory {
  readonly cluster: string;
  read(): AsyncGenerator<Dumped>;
  close(): Promise<void>;
}

/** @throws QuorateError INVALID_ARGUMENT when it is no data directory; LOCKED when a node uses it; CORRUPT when nothing says what it holds. */
export async function readDirectory(dir: string): Promise<Directory> {
  if (!(await isStore(dir))) throw new QuorateError("INVALID_ARGUMENT", `${dir} is not the data directory of a node`);
  const workbench = await openTempDirectory(dir);
  try {
    const objects = await findObjects(nodeFiles, dir);
    const { saved, isPreviousFormat } = await checkPromises(nodeFiles, dir, () => undefined);
    if (saved === undefined) throw noFacts(dir);
    let isDamaged = false;
    for await (const { damages } of checkTables(nodeFiles, objects)) isDamaged ||= damages.length > 0;
    const copy = await openReadCopy(nodeFiles, objects, workbench.dir, isDamaged);
    return {
      cluster: saved.cluster,
      read: () => readAll(saved, copy.db, isPreviousFormat),
      close: async () => {
        await copy.db.close();
        await workbench.close();
      },
    };
  } catch (error) {
    await workbench.close();
    throw error;
  }
}

function noFacts(dir: string): QuorateError {
  return new QuorateError(
    "CORRUPT",
    `${dir} has no readable file facts.a or facts.b: is it the data directory of a node?`,
  );
}

/** A damaged or missing file can take keys with it, and `read` does not see those. Call it while the directory is closed. */
export async function mayHaveLostKeys(dir: string): Promise<boolean> {
  const { findings } = await checkStore(dir);
  return findings.some(({ severity, part }) => severity === "damage" && part !== "promises" && part !== "high-water");
}

async function* readAll({ peers }: Saved, db: ReadCopy["db"], isPreviousFormat: boolean): AsyncGenerator<Dumped> {
  for (const [label, { record }] of peers) {
    const ensemble = label.slice(0, label.indexOf("/"));
    // The cluster's own: a new cluster has another one.
    if (ensemble === rootEnsemble) continue;
    const { promised, fact } = record;
    yield {
      ensemble,
      members: (fact.views[0] ?? []).map(nodeOf),
      epoch: Math.max(promised.epoch, fact.epoch),
    };
    for await (const [recordKey, bytes] of db.iterator(objectRange(ensemble))) {
      const key = userKeyBytes(ensemble, recordKey).toString();
      const found = decodeVerified(key, recordKey, bytes, db.readValue);
      if (!found.ok) yield { damaged: `${ensemble}, key ${JSON.stringify(key)}: ${found.what}` };
      else if (found.value.value !== null) yield* dataIn(isPreviousFormat ? storedKey(key) : key, found.value.value);
    }
  }
}

/** Nobody holds a lock any more, and no session goes on. */
function* dataIn(key: string, value: Uint8Array): Generator<Dumped> {
  const expiry = expiryIn(value);
  if (!isLockKey(key)) {
    if (expiry === null) yield { key: userKeyOf(key), value };
    else if (expiry.session === "") yield { key: userKeyOf(key), value: valueIn(value), ttlMs: expiry.ttlMs };
  } else if (kindOfLock(key) === "counter")
    yield { counter: nameOfLock(key), count: (fromJsonBytes(value) as { readonly count: number }).count };
}
