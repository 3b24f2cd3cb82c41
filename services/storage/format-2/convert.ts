/** What the objects and the node's record of format 2 are in format 3. Every node must get the same bytes for the same object. */
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { LeafEntry, StoredObject } from "#machines/protocol/object";
import { storedKey } from "#machines/protocol/stored-key";
import { contentHash } from "../content-hash.ts";

/**
 * A migrated cluster uses these features at once. It has no node of an earlier version to wait for, and it may hold keys that need
 * `nul-keys`. The list never changes, because it becomes part of the root ensemble's object: later features need `finalize`.
 */
const features = ["exact-copies", "expiry", "nul-keys", "parts", "value-log"];

/** The object keeps its version and its ballot. */
export function convertObject(ensemble: EnsembleName, object: StoredObject): StoredObject {
  if (!changesContent(ensemble, object.key)) return object;
  const key = storedKey(object.key);
  const isState = ensemble === rootEnsemble && object.value !== null;
  const value = isState ? toJson({ ...fromJson(object.value), features }) : object.value;
  return { ...object, key, value, hash: contentHash(key, object.version, value) };
}

/**
 * A record that fails its content hash, under the entry of a damaged object. So the object is still known damage, and its peer
 * fetches it. Undefined if the migration changes the content: the entry's hash would then name no object on any node.
 */
export function damagedObject(ensemble: EnsembleName, entry: LeafEntry): StoredObject | undefined {
  return changesContent(ensemble, entry.key) ? undefined : { ...entry, version: "", value: new Uint8Array(0) };
}

function changesContent(ensemble: EnsembleName, key: string): boolean {
  return ensemble === rootEnsemble || storedKey(key) !== key;
}

/**
 * The record of identity/node-record.ts for the manager's record of format 2. Undefined if the node never asked to join a cluster.
 * @throws QuorateError CORRUPT
 */
export function convertManager(bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length === 0) return undefined;
  const { instance, phase, state } = fromJson(bytes);
  const manager = phase === "new" ? null : { phase, state: { ...(state as object), features } };
  return toJson({ format: manager === null ? 2 : 3, instance, starts: [], others: [], manager });
}

function fromJson(bytes: Uint8Array): Record<string, unknown> {
  try {
    return JSON.parse(Buffer.from(bytes).toString()) as Record<string, unknown>;
  } catch (cause) {
    throw new QuorateError("CORRUPT", "the stored cluster state passes its checks but is no JSON", { cause });
  }
}

function toJson(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
