/**
 * Reads the objects of a format 2 store through its trees, with every check of a start. Object records and turns are those of
 * format 3; only segments differ.
 *
 * A segment: index (32 bits), low-water ballot (two doubles, which format 3 has no use for), then the entries in the order of
 * their keys' bytes: length of the key (16 bits), key, epoch, seq (doubles), content hash.
 */
import { compareBallots } from "#machines/protocol/ballot";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { hashBytes, type LeafEntry, type StoredObject } from "#machines/protocol/object";
import { treeHeight } from "#machines/protocol/tree";
import { hashInto, Sum, zeroHash } from "../tree/hashes.ts";
import { records } from "../tree/level-pages.ts";
import { decodeRecord, rangeOf, segmentKey, segmentKind, segmentPlace, treePrefix } from "../tree/records.ts";
import { segmentOf } from "../tree/shape.ts";
import { sameHash } from "../content-hash.ts";
import type { Db } from "../level-db.ts";
import { verifyObject, objectKeyOf, objectRange, placeName, decodeVerified, userKeyBytes } from "../object-codec.ts";
import type { TurnReport } from "../commit-chain.ts";

const entriesAt = 20;
/** The bytes of an entry that follow its key. */
const entryTailBytes = 16 + hashBytes;
/** Beyond so many objects without an entry, the proof of a rebuilt tree is given up, which bounds its memory. */
const maxRebuiltEntries = 100_000;

export interface TreeSurvey {
  /** The sum of the segments that verify. */
  readonly sum: Sum;
  segments: number;
  entries: number;
  /** The first segment that does not verify, for people. */
  damage: string | undefined;
}

export type TreeItem =
  /** An object that verifies. It replaces an earlier item of its key. */
  | { readonly kind: "object"; readonly object: StoredObject }
  /** The tree names an object that is missing or does not verify. */
  | { readonly kind: "damagedObject"; readonly entry: LeafEntry; readonly what: string }
  /** `isRestored`: the objects say what the damaged segments held, and the tree's sum proves it. */
  | { readonly kind: "damagedTree"; readonly what: string; readonly isRestored: boolean };

interface Segment {
  readonly content: Buffer;
  readonly entries: readonly LeafEntry[];
}

/** Reads all segments once. The result also has each of `known`, and each ensemble that the turns name. */
export async function surveyTrees(
  db: Db,
  turns: TurnReport,
  known: Iterable<EnsembleName>,
): Promise<ReadonlyMap<EnsembleName, TreeSurvey>> {
  const empty = (): TreeSurvey => ({ sum: new Sum(), segments: 0, entries: 0, damage: undefined });
  const surveys = new Map([...known, ...turns.sums.keys()].map((ensemble) => [ensemble, empty()]));
  const all = { gte: Buffer.from([segmentKind]), lt: Buffer.from([segmentKind + 1]) };
  for await (const [key, record] of records(db, all)) {
    const place = segmentPlace(key);
    if (place === undefined) continue;
    const survey = surveys.get(place.ensemble) ?? empty();
    surveys.set(place.ensemble, survey);
    const segment = decodeSegment(key, record);
    if (segment === undefined) survey.damage ??= `${placeName(treeHeight, place.index)} does not verify`;
    else {
      survey.sum.add(hashOf(segment.content), 0);
      survey.segments += 1;
      survey.entries += segment.entries.length;
    }
  }
  return surveys;
}

/** Everything that one ensemble holds. If its tree is not whole, objects that the tree does not name follow the others. */
export async function* readTree(
  db: Db,
  ensemble: EnsembleName,
  survey: TreeSurvey,
  turns: TurnReport,
): AsyncGenerator<TreeItem> {
  for await (const [key, record] of records(db, rangeOf(treePrefix(segmentKind, ensemble)))) {
    for (const entry of decodeSegment(key, record)?.entries ?? []) {
      const objectKey = objectKeyOf(ensemble, entry.key);
      const found = verifyObject(entry, objectKey, db.getSync(objectKey));
      if (found.kind === "found") yield { kind: "object", object: found.object };
      else if (found.kind === "damaged") yield { kind: "damagedObject", entry, what: found.what };
    }
  }
  const expected = turns.problem === undefined ? (turns.sums.get(ensemble) ?? zeroHash) : undefined;
  const isExpected = (sum: Sum): boolean => expected !== undefined && sameHash(sum.toBytes(), expected);
  if (survey.damage === undefined && isExpected(survey.sum)) return;

  const unnamed: LeafEntry[] = [];
  for await (const object of unnamedObjects(db, ensemble)) {
    const { key, ballot, hash } = object;
    if (unnamed.length < maxRebuiltEntries) unnamed.push({ key, ballot, hash: Uint8Array.from(hash) });
    yield { kind: "object", object };
  }
  // Without whole turns there is no sum to miss, and the caller reports the turns.
  if (expected === undefined && survey.damage === undefined) return;
  const what =
    survey.damage ?? "segments of the tree are missing from the object store, or are older than what was written";
  yield { kind: "damagedTree", what, isRestored: isExpected(sumWith(db, ensemble, survey.sum, unnamed)) };
}

/** Objects that verify, and whose segment is lost, has no entry for them, or has an older one. */
async function* unnamedObjects(db: Db, ensemble: EnsembleName): AsyncGenerator<StoredObject> {
  for await (const [objectKey, record] of records(db, objectRange(ensemble))) {
    const key = userKeyBytes(ensemble, objectKey).toString();
    const sound = decodeVerified(key, objectKey, record);
    if (!sound.ok) continue;
    const entry = segmentAt(db, ensemble, segmentOf(key))?.entries.find((one) => one.key === key);
    if (entry === undefined || compareBallots(sound.value.ballot, entry.ballot) > 0) yield sound.value;
  }
}

/** The sum that the tree would have with these entries in its segments. */
function sumWith(db: Db, ensemble: EnsembleName, before: Sum, added: readonly LeafEntry[]): Sum {
  const bySegment = new Map<number, LeafEntry[]>();
  for (const entry of added) {
    const index = segmentOf(entry.key);
    bySegment.set(index, [...(bySegment.get(index) ?? []), entry]);
  }
  const sum = Sum.from(before.toBytes());
  for (const [index, entries] of bySegment) {
    const stored = segmentAt(db, ensemble, index);
    if (stored !== undefined) sum.subtract(hashOf(stored.content), 0);
    const head = Buffer.alloc(entriesAt);
    stored?.content.copy(head);
    head.writeUInt32BE(index);
    const byKey = new Map([...(stored?.entries ?? []), ...entries].map((entry) => [entry.key, entry]));
    const sorted = [...byKey.values()].sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
    sum.add(hashOf(Buffer.concat([head, ...sorted.map(encodeEntry)])), 0);
  }
  return sum;
}

function segmentAt(db: Db, ensemble: EnsembleName, index: number): Segment | undefined {
  const key = segmentKey(treePrefix(segmentKind, ensemble), index);
  const record = db.getSync(key);
  return record === undefined ? undefined : decodeSegment(key, record);
}

/** Undefined unless the record verifies. */
function decodeSegment(key: Buffer, record: Buffer): Segment | undefined {
  const read = decodeRecord(key, record);
  const content = read.ok ? read.bytes : undefined;
  if (content === undefined || content.length < entriesAt) return undefined;
  if (content.readUInt32BE(0) !== segmentPlace(key)?.index) return undefined;
  const entries: LeafEntry[] = [];
  for (let at = entriesAt; at < content.length;) {
    if (at + 2 > content.length) return undefined;
    const ballotAt = at + 2 + content.readUInt16BE(at);
    const end = ballotAt + entryTailBytes;
    if (end > content.length) return undefined;
    entries.push({
      key: content.toString("utf8", at + 2, ballotAt),
      ballot: { epoch: content.readDoubleBE(ballotAt), seq: content.readDoubleBE(ballotAt + 8) },
      hash: content.subarray(end - hashBytes, end),
    });
    at = end;
  }
  return { content, entries };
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

function hashOf(content: Buffer): Uint8Array {
  const hash = new Uint8Array(hashBytes);
  hashInto(content, hash);
  return hash;
}
