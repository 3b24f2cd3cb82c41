/** Opens and closes the trees of a LevelDB store, and checks them against the stored objects. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { StoredObject } from "#machines/protocol/object";
import type { DamageReport, ReadResult } from "#machines/protocol/ports";
import { treeHeight } from "#machines/protocol/tree";
import type { TreeBuilder } from "./tree/builder.ts";
import { Forest } from "./tree/forest.ts";
import { records } from "./level-scan.ts";
import { LevelPages, SharedSegmentCache } from "./tree/level-pages.ts";
import { decodeRecord, segmentKind, segmentPlace } from "./tree/records.ts";
import { restoreSegment } from "./tree/restore-segment.ts";
import { segmentOf } from "./tree/shape.ts";
import { Tree } from "./tree/tree.ts";
import { encodeMarker, markerKey, type TreeStates } from "./clean-marker.ts";
import { sameHash } from "./content-hash.ts";
import type { Db } from "./level-db.ts";
import { objectKeyOf, objectRange, placeName, decodeVerified, userKeyBytes } from "./object-codec.ts";
import type { Sums, ChainPosition } from "./commit-chain.ts";

export type LevelForest = Forest<LevelPages>;

const nodesPerBatch = 4096;
/** A check yields to the event loop after this many pages and segments. */
const stepsPerPause = 256;
const zeroSum = new Uint8Array(16);

export interface OpenedTrees {
  readonly forest: LevelForest;
  /** A problem that affects all trees. `problems` has those of single trees. */
  readonly problem: string | undefined;
  readonly problems: ReadonlyMap<EnsembleName, string>;
  /** The ensembles whose damaged segments were rebuilt from their objects, and whose tree then had the sum that the commit chain records. */
  readonly restored: ReadonlyMap<EnsembleName, string>;
  /** Whether the sum of any tree differs from its sum in the commit chain. */
  readonly hasSumMismatch: boolean;
  /** Malformed segment keys, which belong to no tree. */
  readonly unreferenced: readonly Buffer[];
}

/**
 * Opens all trees. After a clean stop, `trees` holds their saved states, and pages are read on demand. Otherwise all segments are scanned, the inner
 * pages are rebuilt in memory, and each tree's sum is compared with `expected`, the sums from the commit chain, if they are given.
 */
export async function openTrees(
  db: Db,
  trees: TreeStates | undefined,
  expected: Sums | undefined,
): Promise<OpenedTrees> {
  const segmentCache = new SharedSegmentCache();
  const forest: LevelForest = new Forest((ensemble) => new LevelPages(db, ensemble, segmentCache));
  if (trees !== undefined) {
    for (const [ensemble, state] of trees)
      forest.install(ensemble, new Tree(new LevelPages(db, ensemble, segmentCache), state));
    return {
      forest,
      problem: undefined,
      problems: new Map(),
      restored: new Map(),
      hasSumMismatch: false,
      unreferenced: [],
    };
  }
  const { builders, unreferenced, problem } = await scanSegments(db, segmentCache);
  const problems = new Map<EnsembleName, string>();
  const restored = new Map<EnsembleName, string>();
  for (const [ensemble, { tree, builder }] of builders) {
    const damages = tree.endRehash(builder);
    const [damage] = damages;
    forest.install(ensemble, tree);
    if (damage === undefined) continue;
    const lost = new Set(damages.map(({ index }) => index));
    const { salvaged } = await checkObjects(db, tree, ensemble, lost);
    for (const segment of lost) restoreSegment(tree, segment, salvaged.get(segment) ?? []);
    // The damaged segments were rebuilt from their objects. They are complete if the tree has the expected sum.
    const isWhole = sameHash(tree.sum, expected?.get(ensemble) ?? zeroSum);
    (isWhole ? restored : problems).set(ensemble, `${placeName(damage.level, damage.index)}: ${damage.what}`);
  }
  let hasSumMismatch = false;
  for (const ensemble of new Set([...builders.keys(), ...(expected?.keys() ?? [])])) {
    if (expected === undefined || sameHash(forest.tree(ensemble).sum, expected.get(ensemble) ?? zeroSum)) continue;
    if (await restoreMissing(db, forest.tree(ensemble), ensemble, expected.get(ensemble) ?? zeroSum)) {
      restored.set(ensemble, "segments of the tree were missing, or older than their objects");
      problems.delete(ensemble);
      continue;
    }
    hasSumMismatch = true;
    if (!problems.has(ensemble))
      problems.set(
        ensemble,
        "segments of the tree are missing from the object store, or are older than what was written",
      );
  }
  return { forest, problem, problems, restored, hasSumMismatch, unreferenced };
}

/** Writes the segments that `openTrees` rebuilt. An idle ensemble has no later commit that would write them. */
export async function saveRestored(db: Db, { forest, restored }: OpenedTrees): Promise<void> {
  for (const ensemble of restored.keys()) {
    const { token, writes } = forest.tree(ensemble).takeSegmentWrites();
    const batch = db.batch();
    for (const write of writes) forest.pages(ensemble).addSegment(batch, write);
    await batch.write({ sync: true });
    forest.tree(ensemble).markDurable(token);
  }
}

/**
 * Rebuilds each segment that lacks the entry of one of its objects, but only if that gives the tree the expected sum.
 */
async function restoreMissing(db: Db, tree: Tree, ensemble: EnsembleName, expected: Uint8Array): Promise<boolean> {
  const wrong = new Set<number>();
  for await (const [key, objectKey, record] of objectRecords(db, ensemble)) {
    const decoded = decodeVerified(key, objectKey, record, db.readValue);
    if (decoded.ok && !tree.contains(segmentOf(key), decoded.value)) wrong.add(segmentOf(key));
  }
  const { salvaged } = await checkObjects(db, tree, ensemble, wrong);
  if (!sameHash(tree.sumWith(salvaged), expected)) return false;
  for (const [segment, objects] of salvaged) restoreSegment(tree, segment, objects);
  return true;
}

async function scanSegments(db: Db, segmentCache: SharedSegmentCache) {
  const builders = new Map<EnsembleName, { readonly tree: Tree; readonly builder: TreeBuilder }>();
  const unreferenced: Buffer[] = [];
  let problem: string | undefined;
  try {
    for await (const [key, record] of records(db, {
      gte: Buffer.from([segmentKind]),
      lt: Buffer.from([segmentKind + 1]),
    })) {
      const place = segmentPlace(key);
      if (place === undefined) {
        unreferenced.push(key);
        continue;
      }
      let found = builders.get(place.ensemble);
      if (found === undefined) {
        const tree = new Tree(new LevelPages(db, place.ensemble, segmentCache));
        builders.set(place.ensemble, (found = { tree, builder: tree.beginRehash() }));
      }
      found.builder.add(place.index, decodeRecord(key, record));
    }
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    problem = error.message;
  }
  return { builders, unreferenced, problem };
}

/**
 * Writes the inner pages and the clean marker, so that the next open can read pages on demand. The marker is written
 * last, with a sync. Except for large trees, pages and marker form one atomic batch.
 */
export async function closeTrees(db: Db, forest: LevelForest, turn: ChainPosition): Promise<void> {
  const states = new Map<EnsembleName, { topHash: Uint8Array; sum: Uint8Array }>();
  let batch = db.batch();
  for (const ensemble of forest.ensembles) {
    const [tree, pages] = [forest.tree(ensemble), forest.pages(ensemble)];
    const { replacesAll, writes } = tree.takeNodeWrites();
    if (replacesAll) await pages.clearNodes();
    for (const write of writes) {
      pages.addNode(batch, write);
      if (batch.length < nodesPerBatch) continue;
      await batch.write();
      batch = db.batch();
    }
    // An empty tree is left out, so that the next start does not bring the trees of deleted ensembles back into memory.
    const topHash = tree.topHash();
    if (topHash.some((byte) => byte !== 0)) states.set(ensemble, { topHash, sum: tree.sum });
  }
  await batch.put(markerKey, encodeMarker(turn, states)).write({ sync: true });
}

export interface EnsembleCheck {
  readonly report: DamageReport;
  /** The keys of object records that are malformed or that have no tree entry. */
  readonly unreferenced: readonly Buffer[];
  /** The LevelDB keys of objects in damaged segments, by segment. A commit that drops a segment (`WriteBatch.dropped`) deletes these objects. */
  readonly orphans: ReadonlyMap<number, readonly Buffer[]>;
}

/**
 * Implements `Storage.verify`. `read` verifies one key against the current tree, so concurrent writes are not reported
 * as damage.
 */
export async function checkEnsemble(
  db: Db,
  forest: LevelForest,
  ensemble: EnsembleName,
  read: (key: string) => ReadResult,
): Promise<EnsembleCheck> {
  const [tree, pages] = [forest.tree(ensemble), forest.pages(ensemble)];
  const { sum } = tree;
  if ((await tree.verifyUpper()).length > 0) await tree.rehash();
  const keys: string[] = [];
  const damaged = new Set<number>();
  let steps = 0;
  for (const { level, index, what } of tree.walk(true)) {
    if (++steps % stepsPerPause === 0) await pages.pause();
    if (level < treeHeight) continue;
    if (what !== undefined) damaged.add(index);
    else for (const key of damagedKeys(tree, index, read)) keys.push(key);
  }
  const { unreferenced, orphans, salvaged } = await checkObjects(db, tree, ensemble, damaged);
  const segments = [...damaged].map((segment) => ({ segment, objects: salvaged.get(segment) ?? [] }));
  const isWhole = sameHash(tree.sumWith(segments.map((one) => [one.segment, one.objects])), sum);
  return { report: { keys, segments, isWhole }, unreferenced, orphans };
}

function damagedKeys(tree: Tree, segment: number, read: (key: string) => ReadResult): string[] {
  const found = tree.readSegments([segment]);
  if (found.kind === "damaged") return [];
  const entries = found.pages[0]?.entries ?? [];
  return entries.map(({ key }) => key).filter((key) => read(key).kind === "damaged");
}

/** Scans the object records. Finds those without a tree entry, and those in the `damaged` segments. */
async function checkObjects(db: Db, tree: Tree, ensemble: EnsembleName, damaged: ReadonlySet<number>) {
  const unreferenced: Buffer[] = [];
  const orphans = new Map<number, Buffer[]>();
  const salvaged = new Map<number, StoredObject[]>();
  for await (const [key, objectKey, record] of objectRecords(db, ensemble)) {
    const segment = segmentOf(key);
    if (damaged.has(segment) && objectKeyOf(ensemble, key).equals(objectKey)) {
      push(orphans, segment, objectKey);
      const decoded = decodeVerified(key, objectKey, record, db.readValue);
      if (decoded.ok) push(salvaged, segment, decoded.value);
    } else if (isUnreferenced(tree, ensemble, objectKey)) unreferenced.push(objectKey);
  }
  return { unreferenced, orphans, salvaged };
}

/** Whether the key of an object record is malformed, or has no entry in the tree at this moment. */
export function isUnreferenced(tree: Tree, ensemble: EnsembleName, objectKey: Buffer): boolean {
  const key = userKeyBytes(ensemble, objectKey).toString();
  return !objectKeyOf(ensemble, key).equals(objectKey) || tree.get(key).kind === "absent";
}

async function* objectRecords(db: Db, ensemble: EnsembleName) {
  try {
    for await (const [objectKey, record] of records(db, objectRange(ensemble)))
      yield [userKeyBytes(ensemble, objectKey).toString(), objectKey, record] as const;
  } catch (error) {
    // Ignore a scan that LevelDB cannot finish. The check of the tree's entries reports the unread objects as missing.
    if (!(error instanceof QuorateError)) throw error;
  }
}

function push<T>(lists: Map<number, T[]>, segment: number, item: T): void {
  const list = lists.get(segment);
  if (list === undefined) lists.set(segment, [item]);
  else list.push(item);
}
