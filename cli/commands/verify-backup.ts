/** `quorate verify FILE`: checks a backup without a cluster, and prints what it holds and lacks. */
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { MalformedText } from "#common/input/lines";
import { isError } from "#common/realms";
import { EmptyFile, NoBackup, omissions } from "#services/backup/file-format";
import { type BackupSummary, summarize } from "#services/backup/summary";
import { showText } from "#services/rpc/values/value-text";
import { shownOn } from "../terminal/backup-report.ts";
import { type Terminal, table, toJson } from "../terminal/output.ts";
import { Progress } from "../terminal/progress-bar.ts";

export async function verifyBackup(file: string, options: { readonly json?: true }, terminal: Terminal): Promise<void> {
  if (file === "-" && terminal.stdin !== undefined && terminal.stdin !== "redirected")
    throw new UsageError("standard input is no pipe or file: name the backup");
  const progress = new Progress(terminal, options);
  progress.begin("checking the backup");
  try {
    const summary = await progress.during(() => summarize(file, shownOn(terminal, progress)));
    terminal.out(options.json === true ? `${toJson({ file, sound: true, ...summary })}\n` : show(file, summary));
  } catch (cause) {
    if (cause instanceof NoBackup || cause instanceof EmptyFile)
      throw new UsageError(`${file} is not the data directory of a node, and no backup`);
    if (cause instanceof MalformedText)
      throw new UsageError(`${file} is not the data directory of a node, and no plain backup: ${cause.message}`);
    if (isError(cause) && "syscall" in cause)
      throw new QuorateError("CONFIG", `${file} cannot be read: ${cause.message}`, { cause });
    if (!(cause instanceof QuorateError) || cause.code !== "CORRUPT") throw cause;
    if (options.json === true) terminal.out(`${toJson({ file, sound: false })}\n`);
    throw new QuorateError("CORRUPT", `${file} is damaged or not complete, and cannot be restored`, { cause });
  }
}

function show(file: string, summary: BackupSummary): string {
  const { cluster, time, sha256, ensembles, entries, ringEntries, accessRules, omits, lacks, unfinished } = summary;
  const names: Readonly<Record<string, string>> = omissions;
  const rows = [
    ["backup", file],
    ["made", `${time}, of cluster ${cluster}`],
    ["hash", sha256],
    ["holds", `${entries} entries${ensembles.length === 0 ? " of no ensemble" : ":"}`],
    ...ensembles.map((one) => ["", `${one.entries} of ${one.name}`]),
    ...(omits.includes("ring") ? [] : [["ring", `${ringEntries} entries`]]),
    ...(accessRules === undefined ? [] : [["access rules", `of ${accessRules.join(", ") || "no user"}`]]),
    ["omits", omits.map((kind) => (Object.hasOwn(names, kind) ? names[kind] : kind)).join("; ") || "nothing"],
    ...unfinished.map((name) => ["unfinished", `the restore of ${name}`]),
    ...lacks.map((gap) => ["gap", gap]),
  ];
  const verdict = lacks.length + unfinished.length === 0 ? "sound" : "sound, with gaps";
  return `${table(rows.map((row) => row.map(showText)))}\n${verdict}\n`;
}
