/** Checks the trees and objects of a store against each other, and against the tree sums in the commit chain. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { ReadResult } from "#machines/protocol/ports";
import { segmentCount, treeHeight } from "#machines/protocol/tree";
import { segmentOf } from "../tree/shape.ts";
import { readMarker } from "../clean-marker.ts";
import { type Db, isCorruption } from "../level-db.ts";
import { checkEnsemble, type LevelForest, openTrees } from "../level-trees.ts";
import { damagedTree, verifyObject, objectKeyOf, placeName } from "../object-codec.ts";
import type { ChainReport } from "../commit-chain.ts";
import type { Finding } from "./findings.ts";

export interface CheckedTrees {
  readonly closedCleanly: boolean;
  readonly ensembles: number;
  readonly pages: number;
  readonly segments: number;
  readonly objects: number;
  readonly tombstones: number;
}

interface Counts {
  pages: number;
  segments: number;
  objects: number;
  tombstones: number;
}

/** If the commit chain (`chainReport`) has a problem, its tree sums are unreliable and are ignored. */
export async function checkTrees(
  db: Db,
  chainReport: ChainReport,
  report: (finding: Finding) => void,
  progress: (share: number) => void,
): Promise<CheckedTrees> {
  const damage = (where: string, what: string): void => report({ part: "tree", severity: "damage", where, what });
  const marker = await readMarker(db, chainReport);
  // Read all segments, even if the marker of a clean stop (clean-marker.ts) would let the next start skip them.
  const scanned = await openTrees(db, undefined, chainReport.problem === undefined ? chainReport.sums : undefined);
  if (scanned.problem !== undefined) damage("all segments", scanned.problem);
  for (const [ensemble, what] of [...scanned.problems, ...scanned.restored]) damage(ensemble, what);
  for (const key of scanned.unreferenced) damage(key.toString("latin1"), "no segment has such a key");
  const isClean = marker.trees !== undefined && chainReport.problem === undefined;
  if (marker.present && marker.trees === undefined && chainReport.problem === undefined)
    damage("clean marker", "it does not verify: the next start reads all segments");
  const { forest } = isClean ? await openTrees(db, marker.trees, undefined) : scanned;
  const counts: Counts = { pages: 0, segments: 0, objects: 0, tombstones: 0 };
  const names = [...new Set([...forest.ensembles, ...scanned.forest.ensembles, ...chainReport.sums.keys()])];
  for (const [index, ensemble] of names.entries()) {
    await checkTree(forest, ensemble, counts, damage);
    const reportProgress = (share: number): void => progress((index + share) / names.length);
    await checkObjectsOf(db, forest, ensemble, counts, report, reportProgress);
  }
  return { closedCleanly: isClean, ensembles: names.length, ...counts };
}

/** Verifies all segments and inner pages of a tree. The inner pages are those that a clean stop stored, or else were rebuilt from the segments. */
async function checkTree(
  forest: LevelForest,
  ensemble: EnsembleName,
  counts: Counts,
  damage: (where: string, what: string) => void,
): Promise<void> {
  const [tree, pages] = [forest.tree(ensemble), forest.pages(ensemble)];
  let steps = 0;
  for (const { level, index, what } of tree.walk(true)) {
    if (level === treeHeight) counts.segments += 1;
    else counts.pages += 1;
    if (what !== undefined) damage(`${ensemble}: ${placeName(level, index)}`, what);
    if (++steps % 256 === 0) await pages.pause();
  }
}

async function checkObjectsOf(
  db: Db,
  forest: LevelForest,
  ensemble: EnsembleName,
  counts: Counts,
  report: (finding: Finding) => void,
  progress: (share: number) => void,
): Promise<void> {
  const tree = forest.tree(ensemble);
  const read = (key: string): ReadResult => {
    const lookup = tree.get(key);
    if (lookup.kind === "absent") return lookup;
    if (lookup.kind === "damaged") return damagedTree(lookup);
    counts.objects += 1;
    // Keys are visited in segment order, so the segment index measures progress.
    if (counts.objects % 256 === 0) progress(segmentOf(key) / segmentCount);
    const found = readObject(db, ensemble, key, lookup.entry);
    if (found.kind === "damaged")
      report({
        part: "object",
        severity: "damage",
        where: `${ensemble}: key ${JSON.stringify(key)}`,
        what: found.what,
      });
    else if (found.kind === "found" && found.object.value === null) counts.tombstones += 1;
    return found;
  };
  const { unreferenced } = await checkEnsemble(db, forest, ensemble, read);
  for (const record of unreferenced)
    report({
      part: "object",
      severity: "note",
      where: `${ensemble}: record ${JSON.stringify(record.toString("latin1"))}`,
      what: "an object that the tree does not name, left over by damage; the next repair removes it",
    });
  progress(1);
}

function readObject(
  db: Db,
  ensemble: EnsembleName,
  key: string,
  entry: Parameters<typeof verifyObject>[0],
): ReadResult {
  const objectKey = objectKeyOf(ensemble, key);
  try {
    return verifyObject(entry, objectKey, db.getSync(objectKey), db.readValue);
  } catch (error) {
    if (isCorruption(error)) return { kind: "damaged", part: "object", what: "the object store cannot read it" };
    throw error;
  }
}
