/** Writes the data directory of a stopped node as a backup file. */
import { tmpdir } from "node:os";
import { QuorateError } from "#common/errors";
import { shownRules } from "#protocol/cluster/access";
import { isHistoryKey } from "#protocol/operations/history";
import { hasRingEntries, readRingEntries } from "../ring/ring-dump.ts";
import { findLosses, readDirectory } from "../storage/check/dump.ts";
import { allOmissions, type BackupLine, entryLine, writeBackup } from "./file-format.ts";
import { Gaps } from "./gaps.ts";
import { historyLines } from "./history-lines.ts";
import type { Job, ProgressSink } from "./job.ts";
import { ringLine } from "./read-ring.ts";
import { type FileReport, Replacement } from "./replacement.ts";
import { SortedSpool } from "./sorted-spool.ts";

export interface DumpJob extends Pick<Job, "warn" | "wording"> {
  /** `show` receives the finished share of a stage that counts no entries, from 0 to 1. */
  readonly progress: ProgressSink & { show(share: number): void };
}

export interface DumpResult {
  readonly report: FileReport;
  /** The error CORRUPT if the directory is damaged. The file is complete and can be restored even then. */
  readonly damage: QuorateError | undefined;
}

export async function dump(dir: string, out: string, job: DumpJob): Promise<DumpResult> {
  const { progress } = job;
  const hasRing = await hasRingEntries(dir);
  const directory = await readDirectory(dir);
  let closing: Promise<void> | undefined;
  const closeDirectory = (): Promise<void> => (closing ??= directory.close());
  const ensembles: string[] = [];
  const gaps = new Gaps(job);
  const damaged = new Set<string>();
  let ringEntries = 0;
  let hasLosses = false;
  const leaveOut = (where: string, what?: string): void => {
    if (!damaged.has(where))
      gaps.add(what === undefined ? where : `${where}: ${what}`, "left out, since it is damaged");
    damaged.add(where);
    damagedKeys.add(where.slice(where.indexOf('"')));
  };
  /** The damaged keys of the present ensemble, as JSON. */
  const damagedKeys = new Set<string>();
  let histories = new SortedSpool(tmpdir());
  function* endEnsemble(hasHistories: boolean): Generator<BackupLine> {
    const isDamaged = (key: string): boolean => damagedKeys.has(JSON.stringify(key));
    if (hasHistories) yield* historyLines(histories.entries(), isDamaged);
    histories.close();
    damagedKeys.clear();
    histories = new SortedSpool(tmpdir());
  }
  async function* lines(hasHistories: boolean): AsyncGenerator<BackupLine> {
    for await (const found of directory.read()) {
      if ("ensemble" in found) {
        yield* endEnsemble(hasHistories);
        ensembles.push(found.ensemble);
        progress.begin(`writing ${found.ensemble}`);
        yield found;
      } else if ("damaged" in found) leaveOut(found.damaged, found.what);
      else if ("lacks" in found) gaps.add(found.lacks);
      else if ("key" in found && isHistoryKey(found.key)) histories.set(found.key, found.value);
      else {
        yield "count" in found ? found : entryLine(found.key, found.value, found.ttlMs);
        progress.add(1, "count" in found ? 0 : found.key.length + found.value.length);
      }
    }
    yield* endEnsemble(hasHistories);
    // The ring's reader and the check take the directory's lock themselves.
    await closeDirectory();
    for await (const found of readRingEntries(dir)) {
      if ("damaged" in found) leaveOut(found.damaged);
      else if ("lacks" in found) gaps.add(found.lacks);
      else {
        ringEntries += 1;
        yield ringLine(found);
      }
    }
    progress.begin("checking the directory");
    const onProgress = (stage: string, share: number): void =>
      progress.show((stage === "tables" ? share : 1 + share) / 2);
    // Only the hash tree knows the keys whose records have vanished.
    const losses = await findLosses(dir, { onProgress });
    for (const { part, where, what } of losses) if (part === "object") leaveOut(where, what);
    hasLosses = losses.length > 0;
    if (losses.some(({ part }) => part !== "object"))
      gaps.add("the data directory was damaged, so keys of the dump may be missing or old");
  }
  try {
    const omits = allOmissions.filter((kind) => kind !== "ring" && kind !== "once" && kind !== "access");
    const access = shownRules(directory.access);
    const replacement = new Replacement(gaps, progress, access);
    const hasHistories = await directory.hasHistories();
    const count = await writeBackup(
      replacement.outputTo(out),
      directory.cluster,
      gaps.notingMarks(lines(hasHistories)),
      { omits, access },
      { hasRing, hasHistories },
      gaps.list,
    );
    const report = {
      ensembles,
      entries: count - ensembles.length - ringEntries,
      ...(ringEntries > 0 && { ringEntries }),
      accessRules: Object.keys(access),
      damaged: damaged.size,
      omits,
      ...gaps.report(),
      ...replacement.report(),
    };
    return { report, damage: damaged.size > 0 || hasLosses ? damageError(dir, out) : undefined };
  } finally {
    histories.close();
    await closeDirectory();
  }
}

function damageError(dir: string, out: string): QuorateError {
  return new QuorateError(
    "CORRUPT",
    `${dir} is damaged, so keys in ${out} may be missing or old. You can restore the file. For details run: quorate verify ${dir}`,
  );
}
