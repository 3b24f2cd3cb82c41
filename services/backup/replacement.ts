/**
 * Keeps an earlier backup beside the file that replaces it, if that file is worse. Each kept file gets a name of its
 * own, so no later backup deletes or replaces it.
 */
import { existsSync } from "node:fs";
import { link, rename, stat } from "node:fs/promises";
import { dirname } from "node:path";
import type { AccessRules, BackupReport } from "../types/public-types.ts";
import { EmptyFile, NoBackup } from "./file-format.ts";
import type { Gaps } from "./gaps.ts";
import type { ProgressSink } from "./job.ts";
import { type Output, syncDirectory, writeOutput } from "./output-file.ts";
import { type BackupSummary, summarize } from "./summary.ts";

export type Contents = Pick<BackupSummary, "ensembles" | "ringEntries" | "accessRules" | "lacks">;

/** The report of a backup or a dump to a path. */
export interface FileReport extends BackupReport {
  /** The path of the earlier file, if it was kept. */
  readonly kept?: string;
  /** Says what is worse about the new file. */
  readonly keptBecause?: string;
}

/** Returns why a backup is worse than an earlier one, or undefined if it is not. */
export function worseBecause(newer: Contents, earlier: Contents): string | undefined {
  if (newer.lacks.some((gap) => !earlier.lacks.includes(gap))) return "has new gaps";
  const hasRules = ({ accessRules = [] }: Contents): boolean => accessRules.length > 0;
  if (hasRules(earlier) && !hasRules(newer)) return "has no access rules";
  // Each store is compared by itself, because a large one would hide the loss of a small one.
  const counts = countsOf(newer);
  for (const [name, before] of countsOf(earlier)) {
    const count = counts.get(name) ?? 0;
    if (2 * count < before) return `has ${count} entries of ${name} instead of ${before}`;
  }
  return undefined;
}

function countsOf({ ensembles, ringEntries }: Contents): ReadonlyMap<string, number> {
  return new Map([...ensembles.map(({ name, entries }) => [name, entries] as const), ["the ring", ringEntries]]);
}

export class Replacement {
  #kept: Pick<FileReport, "kept" | "keptBecause"> = {};
  readonly #gaps: Gaps;
  readonly #progress: ProgressSink;
  readonly #accessRules: readonly string[];

  /** @param gaps has seen all lines of the new file when that is complete. */
  constructor(gaps: Gaps, progress: ProgressSink, access: AccessRules = {}) {
    this.#accessRules = Object.keys(access);
    this.#gaps = gaps;
    this.#progress = progress;
  }

  outputTo(out: string | Output): Output {
    if (typeof out !== "string") return out;
    return (produce) => writeOutput(out, produce, (path) => this.#keepIfBetter(path));
  }

  report(): Pick<FileReport, "kept" | "keptBecause"> {
    return this.#kept;
  }

  async #keepIfBetter(path: string): Promise<void> {
    let judged: string | undefined;
    // Another backup can replace the earlier file while it is read.
    for (let found = await identityOf(path); found !== undefined && found !== judged; found = await identityOf(path)) {
      const reason = await this.#judge(path);
      if (reason !== undefined)
        return void (this.#kept = { kept: await keep(path), keptBecause: `the new file ${reason}` });
      judged = found;
    }
    return undefined;
  }

  async #judge(path: string): Promise<string | undefined> {
    const newer = { ...this.#gaps.tally.counts(), accessRules: this.#accessRules, lacks: this.#gaps.list() };
    const { size } = await stat(path);
    this.#progress.begin("reading the earlier backup", size);
    try {
      return worseBecause(newer, await summarize(path, { progress: this.#progress }));
    } catch (error) {
      if (error instanceof NoBackup || error instanceof EmptyFile) return undefined;
      // A file that is damaged, compressed, unreadable or of a later release may still have the only copy of some data.
      return "may be worse than one that cannot be checked";
    }
  }
}

async function identityOf(path: string): Promise<string | undefined> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  return found?.isFile() === true ? `${found.ino} ${found.mtimeNs}` : undefined;
}

/** Gives the file a second name, which has the time of its last write. */
async function keep(path: string): Promise<string> {
  const base = `${path}.kept-${(await stat(path)).mtime.toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
  for (let n = 1; ; n += 1) {
    const kept = n === 1 ? base : `${base}-${n}`;
    try {
      await link(path, kept);
    } catch {
      if (existsSync(kept)) continue;
      // Some file systems have no hard links. A rename needs no room either, but leaves the name free for a moment.
      await rename(path, kept);
    }
    await syncDirectory(dirname(path));
    return kept;
  }
}
