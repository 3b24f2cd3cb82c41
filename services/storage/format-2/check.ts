/**
 * Checks the trees and objects of a format 2 store, for `quorate verify`. Inner pages are skipped, because the
 * migration does not use them.
 */
import type { Finding } from "../check/findings.ts";
import { type CheckedTrees, damagedObject } from "../check/trees.ts";
import type { Database } from "../database/database.ts";
import { hasCleanMarker } from "../format-3/clean-marker.ts";
import type { ChainReport } from "../format-3/commit-chain.ts";
import { readTree, surveyTrees } from "./trees.ts";

export async function checkFormat2Trees(
  db: Database,
  chainReport: ChainReport,
  note: (finding: Finding) => void,
  progress: (share: number) => void,
): Promise<CheckedTrees> {
  const surveys = await surveyTrees(db, chainReport, []);
  const total = [...surveys.values()].reduce((sum, { entries }) => sum + entries, 0);
  const counts = { pages: 0, segments: 0, objects: 0, tombstones: 0 };
  for (const [ensemble, survey] of surveys) {
    counts.segments += survey.segments;
    for await (const item of readTree(db, ensemble, survey, chainReport)) {
      if (item.kind === "damagedTree") {
        note({ part: "tree", severity: "damage", where: ensemble, what: item.what });
        continue;
      }
      if (item.kind === "damagedObject") note(damagedObject(ensemble, item.entry.key, item.what));
      else if (item.object.value === null) counts.tombstones += 1;
      if (++counts.objects % 256 === 0) progress(Math.min(1, counts.objects / total));
    }
  }
  const closedCleanly = chainReport.problem === undefined && hasCleanMarker(db, chainReport);
  return { closedCleanly, ensembles: surveys.size, ...counts };
}
