/** What tests of stores say and see: objects, records and batches in short, and what a store holds as plain data. */

import type { PeerRecord } from "#protocol/consensus/fact";
import { initialFact } from "#protocol/consensus/fact";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import type { ReadResult, Storage, WriteBatch } from "#protocol/ports";
import { contentHash } from "#services/storage/objects/content-hash";

/** All entries of an ensemble, in the order of their keys' UTF-8 bytes. */
export function leavesOf(store: Storage, ensemble: string): LeafEntry[] {
  const listed: LeafEntry[] = [];
  for (let after: string | null = null; ; after = listed.at(-1)?.key ?? null) {
    const page = store.entries(ensemble, after, 3);
    listed.push(...page);
    if (page.length < 3) break;
  }
  return listed.sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
}

export function makeObject(
  key: string,
  value: string | null,
  epoch = 1,
  seq = 1,
  version = `${epoch}.${seq}`,
): StoredObject {
  const bytes = value === null ? null : new TextEncoder().encode(value);
  return { key, value: bytes, version, ballot: { epoch, seq }, hash: contentHash(key, version, bytes) };
}

export function makeRecord(epoch: number, trusted = true): PeerRecord {
  return {
    promised: { epoch, candidate: "n2" },
    fact: { ...initialFact(["n1", "n2", "n3"]), epoch, seq: 7 },
    trusted,
    restartWaitMs: 0,
  };
}

export interface BatchParts {
  records?: Record<string, PeerRecord>;
  objects?: [ensemble: string, object: StoredObject][];
  removed?: [ensemble: string, key: string][];
  manager?: Uint8Array;
}

export function makeBatch(parts: BatchParts): WriteBatch {
  return {
    records: new Map(Object.entries(parts.records ?? {})),
    objects: (parts.objects ?? []).map(([ensemble, object]) => ({ ensemble, object })),
    removed: (parts.removed ?? []).map(([ensemble, key]) => ({ ensemble, key })),
    ...(parts.manager === undefined ? {} : { manager: parts.manager }),
  };
}

/** A read as plain data: the value as text, null for a tombstone, or the kind. */
export function shown(result: ReadResult): string | null {
  if (result.kind !== "found") return result.kind;
  const { value } = result.object;
  return value === null ? null : `=${Buffer.from(value).toString()}`;
}

export const keysIn = (store: Storage, ensemble: string): string[] => leavesOf(store, ensemble).map(({ key }) => key);

/** The result of `verify` for an ensemble without damage. */
export const sound: string[] = [];
