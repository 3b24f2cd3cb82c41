/**
 * The offline check of one node's store. It covers everything that a start checks, plus what a start defers to the
 * first read: all four copies of the metadata, tables, logs, the log against the checkpoint and the high-water mark, every chunk
 * of the stored index, the hash of every segment, and every object against its entry. It changes nothing in the directory.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Files } from "../disk/files.ts";
import { checkFormat2Trees } from "../format-2/check.ts";
import { newLogFolder } from "../format-5/migrate.ts";
import { nodeFiles, type OnUnreadable, reportingFiles } from "../disk/node-files.ts";
import { findObjects } from "../leveldb/open.ts";
import { checkLogs, checkTables, readLiveTables } from "../leveldb/salvage.ts";
import { metadataFileNames } from "../metadata/metadata-file.ts";
import { checkChain } from "../format-3/commit-chain.ts";
import { formats } from "../metadata/record-codec.ts";
import { orUndo } from "../../runtime/run-all.ts";
import type { Database } from "../database/database.ts";
import { type Finding, parts, type StoreReport } from "./findings.ts";
import { checkPromises, type CheckedPromises } from "./promises.ts";
import { openReadCopy, openTempDirectory, type TempDirectory } from "./read-copy.ts";
import { oldStoreOf, sourceOf } from "./source.ts";
import { type CheckedTrees, checkOldTrees, checkTrees } from "./trees.ts";

export interface CheckOptions {
  readonly files?: Files;
  /** Reports the current stage and its progress, from 0 to 1. */
  readonly onProgress?: (what: "tables" | "trees and objects", share: number) => void;
}

interface Check extends Required<CheckOptions> {
  readonly dir: string;
  /** The path of the LevelDB directory. */
  readonly objects: string;
  readonly temp: TempDirectory;
  report(finding: Finding): void;
}

/** Whether `dir` contains any of the files of a node's data directory. */
export async function isStore(dir: string, files: Files = nodeFiles): Promise<boolean> {
  const names = await files.list(dir).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === "ENOTDIR") return [];
    throw error;
  });
  return [...metadataFileNames, "high-water", "objects"].some((name) => names.includes(name));
}

/** Returns the error message for a path that `isStore` has rejected. It suggests a data directory directly below that path. */
export async function describeNonStore(dir: string): Promise<string> {
  const message = `${dir || '""'} is not the data directory of a node`;
  if (!existsSync(dir)) return `${message}: the path does not exist`;
  const below = (await nodeFiles.list(dir).catch((): string[] => [])).toSorted().map((name) => join(dir, name));
  const store = below.find((path) => metadataFileNames.some((name) => existsSync(join(path, name))));
  return store === undefined ? message : `${message}, but ${store} is`;
}

/** @throws QuorateError LOCKED if a process has the store open, CONFIG on an operating system error. */
export async function checkStore(dir: string, options: CheckOptions = {}): Promise<StoreReport> {
  const findings: Finding[] = [];
  // The checksums show whether an unreadable sector has held anything that is needed.
  const unreadable: OnUnreadable = (where, what) =>
    findings.push({ part: partOf(where), severity: "note", where, what });
  const { files = reportingFiles(unreadable), onProgress = () => undefined } = options;
  const temp = await openTempDirectory(dir);
  const report = (finding: Finding): void => void findings.push(finding);
  try {
    const objects = await findObjects(files, dir);
    const check: Check = { dir, files, onProgress, objects, temp, report };
    const promises = await checkPromises(files, dir, report);
    const rest = await checkObjects(check, promises);
    const { metadata } = promises;
    findings.sort((a, b) => parts.indexOf(a.part) - parts.indexOf(b.part));
    return {
      directory: dir,
      cluster: metadata?.cluster ?? null,
      node: metadata?.node ?? null,
      sound: findings.every(({ severity }) => severity === "note"),
      ...rest,
      peers: [...(metadata?.peers ?? [])].map(([label, { record }]) => ({
        label,
        promised: record.promised.epoch,
        trusted: record.trusted,
      })),
      findings,
    };
  } finally {
    await temp.close();
  }
}

function partOf(path: string): Finding["part"] {
  if (/\.(ldb|sst)$/.test(path)) return "table";
  if (/\.(wal|v?log)$/.test(path)) return "log";
  if (/(CURRENT|MANIFEST-\d+)$/.test(path)) return "manifest";
  return path.endsWith("high-water") ? "high-water" : "promises";
}

async function checkObjects(
  check: Check,
  promises: CheckedPromises,
): Promise<Pick<StoreReport, "closedCleanly" | "counts">> {
  const { files, objects, temp, report } = check;
  if (promises.format !== formats.current)
    report({
      part: "promises",
      severity: "note",
      where: metadataFileNames.join(", "),
      what: `the directory has format ${promises.format}: the next start migrates it`,
    });
  else if ((await files.list(check.dir)).includes(newLogFolder))
    report({
      part: "log",
      severity: "note",
      where: newLogFolder,
      what: "the migration was interrupted, and this folder has all objects: the next start completes it",
    });
  if (!temp.isLocked)
    report({
      part: "manifest",
      severity: "note",
      where: "LOCK",
      what: "could not be locked: let no node start meanwhile",
    });
  const { tables, logs, bytes, isDamaged } = await checkFiles(check, promises.isKnown);
  const { db, refused } = await openReadCopy(files, objects, temp.dir, isDamaged);
  try {
    if (refused !== undefined && promises.isKnown)
      report({ part: "manifest", severity: "damage", where: "objects", what: `LevelDB cannot open it: ${refused}` });
    const { closedCleanly, logFiles, logBytes, ...counts } = await checkContents(check, promises, db);
    return {
      closedCleanly: closedCleanly && !isDamaged && refused === undefined,
      counts: { generation: promises.generation, tables, logs: logs + logFiles, bytes: bytes + logBytes, ...counts },
    };
  } finally {
    await db.close();
  }
}

async function checkContents(
  check: Check,
  promises: CheckedPromises,
  db: Database,
): Promise<CheckedTrees & Readonly<Record<"turn" | "logFiles" | "logBytes", number>>> {
  const { files, dir, report } = check;
  const progress = (share: number): void => check.onProgress("trees and objects", share);
  if (promises.format === formats.previous) {
    const chain = await checkChain(db, promises.mark);
    reportChain(check, promises, chain.turn, chain.problem);
    return { ...(await checkFormat2Trees(db, chain, report, progress)), turn: chain.turn, logFiles: 0, logBytes: 0 };
  }
  const isOld = promises.format !== formats.current;
  const source = await (isOld ? oldStoreOf : sourceOf)(files, dir, db, promises);
  const { log } = source;
  const checked = "sums" in source ? checkOldTrees(source, report) : checkTrees(source, report, progress);
  const { tail, problem, ...trees } = await orUndo(
    () => checked,
    () => log.close(),
  );
  await log.close();
  reportChain(check, promises, tail.last.turn, problem);
  for (const { file, turn } of tail.damaged)
    report({ part: "log", severity: "damage", where: log.pathOf(file), what: `turn ${turn} fails its checksum` });
  const logBytes = [...log.sizes.values()].reduce((sum, bytes) => sum + bytes, log.end.offset);
  return { ...trees, turn: tail.last.turn, logFiles: log.numbers.length, logBytes };
}

function reportChain(check: Check, promises: CheckedPromises, last: number, problem: string | undefined): void {
  const { report } = check;
  if (!promises.isKnown) {
    const hasStarted = last > 0 || promises.mark !== undefined;
    const what = hasStarted
      ? "there are objects, but both files with the promises are missing: the node refuses to start"
      : "no promises yet: a first start was stopped before its end";
    report({ part: "promises", severity: hasStarted ? "damage" : "note", where: metadataFileNames.join(", "), what });
    return;
  }
  if (problem !== undefined) report({ part: "turns", severity: "damage", where: "objects", what: problem });
  for (const [label, { record, trustedFromTurn }] of promises.metadata?.peers ?? []) {
    if (!record.trusted)
      report({
        part: "turns",
        severity: "note",
        where: label,
        what: "its objects are not trusted: an exchange is due when it starts",
      });
    else if (trustedFromTurn > last)
      report({
        part: "turns",
        severity: problem === undefined ? "note" : "damage",
        where: label,
        what: `the objects of turn ${trustedFromTurn}, which completed it, never arrived: an exchange is due`,
      });
  }
}

/** Checks LevelDB's manifest, tables and logs. If the result has `isDamaged`, LevelDB must not open these files. */
async function checkFiles(check: Check, isKnown: boolean) {
  const { files, objects, report, onProgress } = check;
  const damage = (part: "manifest" | "table" | "log", where: string, what: string): void =>
    report({ part, severity: "damage", where, what });
  const live = await readLiveTables(files, objects);
  const seen = new Set<number>();
  let logs = 0;
  let bytes = 0;
  let isDamaged = false;
  for await (const { name, bytes: size, damages } of checkTables(files, objects)) {
    seen.add(Number.parseInt(name, 10));
    bytes += size;
    for (const what of damages) damage("table", name, what);
    isDamaged ||= damages.length > 0;
    onProgress("tables", seen.size / Math.max(1, live?.size ?? 1));
  }
  for (const number of live ?? [])
    if (!seen.has(number)) damage("table", String(number).padStart(6, "0"), "is missing");
  if (live === undefined && isKnown)
    damage("manifest", "objects", "CURRENT or the manifest it names is missing or does not verify");
  for await (const { name, bytes: size, damages, isCut } of checkLogs(files, objects)) {
    logs += 1;
    bytes += size;
    for (const what of damages) damage("log", name, what);
    const what = "ends in the middle of a record: a stop in the middle of a write leaves that";
    if (isCut) report({ part: "log", severity: "note", where: name, what });
  }
  return { tables: seen.size, logs, bytes, isDamaged };
}
