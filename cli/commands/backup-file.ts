/**
 * The file of a backup: lines of JSON, so that other programs can read it too. The last line has the hash of all others: what was cut off or
 * changed is found before anything is written to a cluster.
 */
import { createHash } from "node:crypto";
import { type FileHandle, open, rename, rm, stat } from "node:fs/promises";
import { QuorateError } from "#machines/protocol/errors";

const format = 1;

/** Readers of lines take two more characters for the end of a line. */
function lineOf(value: object): string {
  const json = JSON.stringify(value);
  return `${json.replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029")}\n`;
}

interface BackupHeader {
  readonly quorate: "backup";
  readonly format: number;
  readonly cluster: string;
  /** When it was made, for people. */
  readonly time: string;
}

export interface EnsembleLine {
  readonly ensemble: string;
  readonly members: readonly string[];
  /** The highest epoch whose versions and fencing tokens can be in use. */
  readonly epoch: number;
}

export interface EntryLine {
  readonly key: string;
  /** As nodes store it, in base64. */
  readonly value: string;
  /** How long it had left; absent if it does not expire. */
  readonly ttlMs?: number;
}

/** Belongs to the ensemble that was named last. */
export type DataLine = EntryLine | { readonly counter: string; readonly count: number };

export type BackupLine = EnsembleLine | DataLine;

/** What is written at a time, characters. */
const blockLength = 2 ** 20;

/** Nothing has the name `path` before all is on disk. @returns how many lines there were. */
export async function writeBackup(path: string, cluster: string, lines: AsyncIterable<BackupLine>): Promise<number> {
  // Renaming would put a file in the place of a device, such as /dev/stdout.
  const present = await stat(path).catch(() => undefined);
  if (present?.isFile() === false) throw new QuorateError("CONFIG", `${path} is no regular file: name another`);
  const unfinished = `${path}.unfinished`;
  const file = await open(unfinished, "w", 0o600);
  try {
    const count = await writeLines(file, cluster, lines);
    await file.sync();
    await file.close();
    await rename(unfinished, path);
    return count;
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(unfinished, { force: true });
    throw error;
  }
}

async function writeLines(file: FileHandle, cluster: string, lines: AsyncIterable<BackupLine>): Promise<number> {
  const hash = createHash("sha256");
  let count = 0;
  let block = "";
  const flush = async (): Promise<void> => {
    hash.update(block);
    // Not `write`: on a full disk it writes a part, and reports no error.
    await file.appendFile(block);
    block = "";
  };
  const head: BackupHeader = { quorate: "backup", format, cluster, time: new Date().toISOString() };
  block = lineOf(head);
  for await (const line of lines) {
    block += lineOf(line);
    count += 1;
    if (block.length >= blockLength) await flush();
  }
  await flush();
  await file.appendFile(lineOf({ sha256: hash.digest("hex") }));
  return count;
}

export interface CheckedBackup {
  readonly ensembles: readonly EnsembleLine[];
  readonly sha256: string;
}

/** Reads all of it. @throws QuorateError CORRUPT, CONFIG (another version has made it, or it is no backup). */
export async function checkBackup(path: string): Promise<CheckedBackup> {
  const ensembles: EnsembleLine[] = [];
  const hash = createHash("sha256");
  let head: Partial<BackupHeader> | undefined;
  let end: { readonly sha256?: string } | undefined;
  for await (const text of linesIn(path)) {
    if (end !== undefined) throw damaged(path);
    const line = parsed(path, text, head === undefined) as Partial<
      BackupHeader & EnsembleLine & { readonly sha256: string }
    >;
    if (head === undefined) {
      head = line;
      if (head.quorate !== "backup") throw new QuorateError("CONFIG", `${path} is no backup of Quorate`);
      if (head.format !== format)
        throw new QuorateError("CONFIG", `${path} has format ${String(head.format)}, and this version reads ${format}`);
    }
    if (line.sha256 !== undefined) end = line;
    else hash.update(`${text}\n`);
    if (line.ensemble !== undefined) ensembles.push(line as EnsembleLine);
  }
  const sha256 = hash.digest("hex");
  if (end?.sha256 !== sha256) throw damaged(path);
  return { ensembles, sha256 };
}

/** What `checkBackup` has found sound. */
export async function* readBackup(path: string): AsyncGenerator<BackupLine> {
  for await (const text of linesIn(path)) {
    const line = JSON.parse(text) as object;
    if (!("quorate" in line) && !("sha256" in line)) yield line as BackupLine;
  }
}

async function* linesIn(path: string): AsyncGenerator<string> {
  const file = await open(path, "r");
  try {
    yield* file.readLines();
  } finally {
    await file.close();
  }
}

function parsed(path: string, text: string, isFirst: boolean): object {
  try {
    const line: unknown = JSON.parse(text);
    if (typeof line === "object" && line !== null) return line;
  } catch {
    // Said below.
  }
  throw isFirst ? new QuorateError("CONFIG", `${path} is no backup of Quorate`) : damaged(path);
}

function damaged(path: string): QuorateError {
  return new QuorateError("CORRUPT", `${path} is damaged or not complete: nothing was written. Use another backup`);
}
