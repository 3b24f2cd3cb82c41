/** Checks the indexes and objects of a store against each other, and against the sums in its checkpoint and its log. */
import { treeHeight, treeWidth } from "#protocol/consensus/tree";
import type { EnsembleName } from "#protocol/identifiers";
import { Contents } from "../contents.ts";
import { hasCleanMarker } from "../format-3/clean-marker.ts";
import { copyObjects } from "../format-5/copy.ts";
import type { OldStore } from "../format-5/old-store.ts";
import { walkLog } from "../log-walk.ts";
import { NewFrame } from "../log/frame.ts";
import { logStart, type Tail } from "../log/tail.ts";
import { type Losses, recover, type Source } from "../recovery.ts";
import { findDamagedChunks } from "../snapshot/checkpoint.ts";
import type { Finding } from "./findings.ts";
import { checkOldFrames } from "./old-frames.ts";

export interface CheckedTrees {
  readonly closedCleanly: boolean;
  readonly ensembles: number;
  readonly pages: number;
  readonly segments: number;
  readonly objects: number;
  readonly tombstones: number;
}

export interface CheckedContents extends CheckedTrees, Pick<Losses, "tail" | "problem"> {}

type Report = (finding: Finding) => void;

export const damagedObject = (ensemble: EnsembleName, key: string, what: string): Finding => ({
  part: "object",
  severity: "damage",
  where: `${ensemble}: key ${JSON.stringify(key)}`,
  what,
});

export async function checkTrees(
  source: Source,
  report: Report,
  progress: (share: number) => void,
): Promise<CheckedContents> {
  const recovered = await recover(source, true);
  const { contents, checkpoint, tail, problem } = recovered;
  const chunks = checkpoint === undefined ? [] : await findDamagedChunks(source.db);
  for (const where of chunks) report({ part: "tree", severity: "damage", where, what: "a record does not verify" });
  if (chunks.length === 0)
    for (const what of recovered.restored) report({ part: "tree", severity: "damage", where: "index", what });
  reportProblems(recovered, report);
  for (const { path, what } of recovered.lostFiles) report({ part: "log", severity: "damage", where: path, what });
  for await (const finding of checkOldFrames(source, checkpoint ?? logStart)) report(finding);
  const counts = countOf(contents);
  let checked = 0;
  const walk = { indexes: [...contents.ensembles.values()], check: () => undefined };
  for await (const step of walkLog(contents, walk)) {
    for (const { index, entry, read } of step)
      if (read.kind === "damaged") report(damagedObject(index.ensemble, entry.key, read.what));
    progress((checked += step.length) / counts.objects);
  }
  return { ...counts, tail, problem, closedCleanly: isClean(source, tail) && checkpoint !== undefined };
}

/** Checks a store of the formats 3 to 5, by building the index that its migration would write. */
export async function checkOldTrees(
  old: OldStore & Pick<Source, "wasClosed">,
  report: Report,
): Promise<CheckedContents> {
  const contents = new Contents(old.db, () => undefined, 0);
  const copied = await copyObjects(old, {
    contents,
    write: async (batch) => contents.apply(new NewFrame(batch, logStart, 1)),
  });
  const { tail, problem } = copied;
  reportProblems(copied, report);
  for (const [ensemble, keys] of copied.damagedKeys)
    for (const [key, what] of keys) report(damagedObject(ensemble, key, what));
  const closedCleanly = isClean(old, tail) || (problem === undefined && hasCleanMarker(old.db, tail.last));
  return { ...countOf(contents), tail, problem, closedCleanly };
}

function isClean({ wasClosed }: Pick<Source, "wasClosed">, { isEmpty, problem }: Tail): boolean {
  return wasClosed && isEmpty && problem === undefined;
}

function reportProblems({ problem, problems }: Losses, report: Report): void {
  // After a loss of turns the sums are unreliable, and every tree would be reported.
  if (problem !== undefined) return;
  for (const [where, what] of problems) report({ part: "tree", severity: "damage", where, what });
}

function countOf({ ensembles }: Contents): Omit<CheckedTrees, "closedCleanly"> {
  const counts = { ensembles: 0, pages: 0, segments: 0, objects: 0, tombstones: 0 };
  for (const { rows, table, usage } of ensembles.values()) {
    counts.ensembles += Math.sign(rows.count);
    counts.objects += rows.count;
    counts.tombstones += usage.size.tombstones;
    let previous = -Infinity;
    for (const row of table.from(0)) {
      const segment = table.segmentOf(row);
      if (segment !== previous) counts.segments += 1;
      for (let level = 1, span = treeWidth; level <= treeHeight; level++, span *= treeWidth)
        if (Math.floor(segment / span) !== Math.floor(previous / span)) counts.pages += 1;
      previous = segment;
    }
  }
  return counts;
}
