/**
 * Converts the objects and the node record of format 2 to format 3. The conversion is deterministic: every node must
 * produce the same bytes for the same object.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import { storedKey } from "#protocol/operations/stored-key";
import { contentHash } from "../objects/content-hash.ts";

/**
 * The features that are enabled as soon as a cluster is migrated. A migrated cluster has no node of an earlier version to wait for, and may already
 * hold keys that need `nul-keys`. This list must never change: it is written into the root ensemble's object, which must be identical on all nodes.
 * Later features are enabled by `quorate cluster finalize`.
 */
const features = ["exact-copies", "expiry", "nul-keys", "parts", "value-log"];

/** Converts one object. Its version and ballot stay the same. */
export function convertObject(ensemble: EnsembleName, object: StoredObject): StoredObject {
  if (!changesContent(ensemble, object.key)) return object;
  const key = storedKey(object.key);
  const isState = ensemble === rootEnsemble && object.value !== null;
  const value = isState ? toJson({ ...fromJson(object.value), features }) : object.value;
  return { ...object, key, value, hash: contentHash(key, object.version, value) };
}

/**
 * Returns a placeholder for a damaged object: a record that matches the tree entry but fails its content hash. The damage thus stays detectable, and
 * the peer fetches the object from another member. Returns undefined if the migration changes the object's key or value. The intact copies then get a
 * new hash, so no member would have an object that matches the entry.
 */
export function damagedObject(ensemble: EnsembleName, entry: LeafEntry): StoredObject | undefined {
  return changesContent(ensemble, entry.key) ? undefined : { ...entry, version: "", value: new Uint8Array(0) };
}

function changesContent(ensemble: EnsembleName, key: string): boolean {
  return ensemble === rootEnsemble || storedKey(key) !== key;
}

/**
 * Converts the manager record of format 2 to a node record (services/cluster/identity/node-record.ts). Returns
 * undefined if no manager record is stored.
 * @throws QuorateError CORRUPT if the record is not JSON.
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
