/**
 * Reads the objects of a format 2 store through its trees, with all checks of a normal start. Object records and the
 * batch chain are the same as in format 3. Only the segments differ (format-5/segments.ts).
 */
import { compareBallots } from "#protocol/consensus/ballot";
import type { EnsembleName } from "#protocol/identifiers";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import { Sum, zeroHash } from "../tree/hashes.ts";
import {
  decodeSegment,
  entryTailBytes,
  hashOfSegment,
  type Segment,
  segmentKey,
  segmentKind,
  segmentPlace,
  segmentPrefix,
} from "../format-5/segments.ts";
import { segmentOf } from "../tree/shape.ts";
import { sameHash } from "../objects/content-hash.ts";
import { type Database, eachRecord, rangeOf } from "../database/database.ts";
import { verifyObject, objectKeyOf, objectPrefix, decodeVerified } from "../objects/object-codec.ts";
import type { ChainReport } from "../format-3/commit-chain.ts";

const entriesAt = 20;
/** Bounds memory use. If more objects than this lack a tree entry, the rebuilt tree cannot be proved complete. */
const maxRebuiltEntries = 100_000;

export interface TreeSurvey {
  /** The checksum (`Sum`) over the segments that verify. */
  readonly sum: Sum;
  segments: number;
  entries: number;
  /** A description of the first segment that does not verify. */
  damage: string | undefined;
}

export type TreeItem =
  /** An object that verifies. It replaces an earlier item of its key. */
  | { readonly kind: "object"; readonly object: StoredObject }
  /** The tree has an entry for an object that is missing or does not verify. */
  | { readonly kind: "damagedObject"; readonly entry: LeafEntry; readonly what: string }
  /**
   * The tree has damaged or missing segments. `isRestored` is true if they were rebuilt from their objects, and the tree's sum proves the result
   * complete.
   */
  | { readonly kind: "damagedTree"; readonly what: string; readonly isRestored: boolean };

/** Scans all segments once. The result also has an entry for each ensemble in `known` or in the batch chain. */
export async function surveyTrees(
  db: Database,
  chainReport: ChainReport,
  known: Iterable<EnsembleName>,
): Promise<ReadonlyMap<EnsembleName, TreeSurvey>> {
  const empty = (): TreeSurvey => ({ sum: new Sum(), segments: 0, entries: 0, damage: undefined });
  const surveys = new Map([...known, ...chainReport.sums.keys()].map((ensemble) => [ensemble, empty()]));
  const all = { gte: Buffer.from([segmentKind]), lt: Buffer.from([segmentKind + 1]) };
  for await (const [key, record] of eachRecord(db, all)) {
    const place = segmentPlace(key);
    if (place === undefined) continue;
    const survey = surveys.get(place.ensemble) ?? empty();
    surveys.set(place.ensemble, survey);
    const segment = decodeSegment(key, record, entriesAt);
    if (segment === undefined) survey.damage ??= `segment ${place.index} of the tree does not verify`;
    else {
      survey.sum.add(hashOfSegment(segment.content), 0);
      survey.segments += 1;
      survey.entries += segment.entries.length;
    }
  }
  return surveys;
}

/** Yields all objects of an ensemble. If the tree is incomplete, the objects without a tree entry come last. */
export async function* readTree(
  db: Database,
  ensemble: EnsembleName,
  survey: TreeSurvey,
  chainReport: ChainReport,
): AsyncGenerator<TreeItem> {
  for await (const [key, record] of eachRecord(db, rangeOf(segmentPrefix(ensemble)))) {
    for (const entry of decodeSegment(key, record, entriesAt)?.entries ?? []) {
      const found = verifyObject(ensemble, entry, db.get(objectKeyOf(ensemble, entry.key)));
      if (found.kind === "found") yield { kind: "object", object: found.object };
      else if (found.kind === "damaged") yield { kind: "damagedObject", entry, what: found.what };
    }
  }
  const expected = chainReport.problem === undefined ? (chainReport.sums.get(ensemble) ?? zeroHash) : undefined;
  const isExpected = (sum: Sum): boolean => expected !== undefined && sameHash(sum.toBytes(), expected);
  if (survey.damage === undefined && isExpected(survey.sum)) return;

  const unlisted: LeafEntry[] = [];
  for await (const object of unlistedObjects(db, ensemble)) {
    const { key, ballot, hash } = object;
    if (unlisted.length < maxRebuiltEntries) unlisted.push({ key, ballot, hash: Uint8Array.from(hash) });
    yield { kind: "object", object };
  }
  // A broken batch chain gives no sum to compare with. The caller reports the chain's problem.
  if (expected === undefined && survey.damage === undefined) return;
  const what =
    survey.damage ?? "segments of the tree are missing from the object store, or are older than what was written";
  yield { kind: "damagedTree", what, isRestored: isExpected(sumWith(db, ensemble, survey.sum, unlisted)) };
}

/** Yields valid objects whose segment is lost, has no entry for them, or has an older entry. */
async function* unlistedObjects(db: Database, ensemble: EnsembleName): AsyncGenerator<StoredObject> {
  for await (const [objectKey, record] of eachRecord(db, rangeOf(objectPrefix(ensemble)))) {
    const key = objectKey.toString("utf8", objectPrefix(ensemble).length);
    const decoded = decodeVerified(ensemble, key, record);
    if (!decoded.ok) continue;
    const entry = segmentAt(db, ensemble, segmentOf(key))?.entries.find((one) => one.key === key);
    if (entry === undefined || compareBallots(decoded.value.ballot, entry.ballot) > 0) yield decoded.value;
  }
}

/** Returns the sum that the tree would have if the entries `added` were inserted into its segments. */
function sumWith(db: Database, ensemble: EnsembleName, before: Sum, added: readonly LeafEntry[]): Sum {
  const bySegment = new Map<number, LeafEntry[]>();
  for (const entry of added) {
    const index = segmentOf(entry.key);
    bySegment.set(index, [...(bySegment.get(index) ?? []), entry]);
  }
  const sum = Sum.from(before.toBytes());
  for (const [index, entries] of bySegment) {
    const stored = segmentAt(db, ensemble, index);
    if (stored !== undefined) sum.subtract(hashOfSegment(stored.content), 0);
    const head = Buffer.alloc(entriesAt);
    stored?.content.copy(head);
    head.writeUInt32BE(index);
    const byKey = new Map([...(stored?.entries ?? []), ...entries].map((entry) => [entry.key, entry]));
    const sorted = [...byKey.values()].sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
    sum.add(hashOfSegment(Buffer.concat([head, ...sorted.map(encodeEntry)])), 0);
  }
  return sum;
}

function segmentAt(db: Database, ensemble: EnsembleName, index: number): Segment | undefined {
  const key = segmentKey(ensemble, index);
  return decodeSegment(key, db.get(key), entriesAt);
}

function encodeEntry({ key, ballot, hash }: LeafEntry): Buffer {
  const ballotAt = 2 + Buffer.byteLength(key);
  const bytes = Buffer.alloc(ballotAt + entryTailBytes);
  bytes.writeUInt16BE(ballotAt - 2);
  bytes.write(key, 2);
  bytes.writeDoubleBE(ballot.epoch, ballotAt);
  bytes.writeDoubleBE(ballot.seq, ballotAt + 8);
  bytes.set(hash, ballotAt + 16);
  return bytes;
}
