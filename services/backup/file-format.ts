/**
 * The format of a backup file. It consists of lines of JSON, so that other programs can read it too. The last line has
 * the hash of all others, so a truncated or changed file is detected before anything is written to a cluster.
 */
import { createHash, randomUUID } from "node:crypto";
import { type FileHandle, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inertJson } from "#common/ci-commands";
import { QuorateError } from "#common/errors";
import { isStream, openInput } from "#common/input/input-files";
import { MalformedText, readLines } from "#common/input/lines";
import type { AccessRules } from "../types/public-types.ts";
import { isReceiptKey, routedKeyOf } from "#protocol/operations/receipt";
import { isAuxiliary, type SavedLock } from "#protocol/operations/saved-locks";
import type { RingTerm } from "#protocol/ring/ring-key";
import type { Stamp } from "#protocol/ring/ring-stamp";
import type { HistoryLine, RevisionLine } from "./history-lines.ts";
import type { Job } from "./job.ts";
import { type Output, writeOutput, type WriteText } from "./output-file.ts";

/** A file has the lowest format that its parts allow, so that only a release which would not restore them refuses it. */
const formats = { entries: 1, ring: 2, histories: 3 } as const;

/** Says which parts a file may have beside entries. */
export interface BackupParts {
  readonly hasRing?: boolean;
  readonly hasHistories?: boolean;
}

/** A backup may be printed to a log, and some readers take U+2028 and U+2029 for the end of a line. */
function lineOf(value: object): string {
  return `${inertJson(JSON.stringify(value))}\n`;
}

/** The kinds of state that a backup can lack, with their descriptions. */
export const omissions = {
  locks: "locks and elections",
  sessions: "entries of sessions",
  once: "semaphore sizes and the once keys of counters",
  ring: "the ring",
  access: "access rules",
} as const;

export type Omission = keyof typeof omissions;
export const allOmissions = Object.keys(omissions) as readonly Omission[];

/** The optional fields of the header. Release 0.1.0 writes none of them, and ignores them. */
export interface BackupScope {
  /** What the source had, or may have had, that the file lacks. */
  readonly omits: readonly Omission[];
  readonly access?: AccessRules;
  /** The file has no rules, but its cluster had some, or may have had some. */
  readonly isProtected?: true;
}

/** Files of releases up to 0.9.0 have no `isProtected`, but a gap with these words. */
const lacksRules = "lacks the cluster's access rules";

export interface BackupHeader extends Partial<BackupScope> {
  readonly quorate: "backup";
  readonly format: number;
  readonly cluster: string;
  /** When the backup was made, in ISO 8601. A restore does not use it. */
  readonly time: string;
}

export interface EnsembleLine {
  readonly ensemble: string;
  readonly members: readonly string[];
  /** The highest epoch whose versions and fencing tokens can be in use. */
  readonly epoch: number;
  /**
   * Only for a name like a shard's: the keyspace, or null for an ordinary ensemble. Releases up to 0.3.0 do not write
   * this field, and ignore it.
   */
  readonly keyspace?: string | null;
  /** The wanted number of replicas, if the ensemble was placed. */
  readonly replicas?: number;
  /** The shard could not be read. Its line lets the rest of its keyspace be restored. */
  readonly unavailable?: true;
}

export interface EntryLine {
  readonly key: string;
  /** The value in the encoding that nodes store, in base64. */
  readonly value: string;
  /** The remaining lifetime at the time of the backup. It is absent if the entry does not expire. */
  readonly ttlMs?: number;
  /** The line is the receipt of a transaction. It has the key `once/ID`, under which 0.10.0 restores and finds it. */
  readonly isReceipt?: true;
}

/** A data line belongs to the ensemble of the last `EnsembleLine` before it. */
export type DataLine = EntryLine | SavedLock;

/** These lines belong to that ensemble too. */
export type LineOfHistory = HistoryLine | RevisionLine;

export interface RingLine {
  readonly ring: readonly [bucket: RingTerm, key: RingTerm];
  /** The value in base64. Null is a deletion, which only a dump has. */
  readonly value: string | null;
  readonly stamp: Stamp;
  readonly n: number;
}

export type BackupLine = EnsembleLine | DataLine | LineOfHistory | RingLine;

export function entryLine(storedKey: string, bytes: Uint8Array, ttlMs: number | undefined): EntryLine {
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
  const line = { key: routedKeyOf(storedKey), value, ...(ttlMs === undefined ? {} : { ttlMs }) };
  return isReceiptKey(storedKey) ? { ...line, isReceipt: true } : line;
}

/** The size of one write in characters, and of one read in bytes. */
const blockLength = 2 ** 20;
const minBlockLength = 4096;
/** The kind of a file is recognized from this many bytes at its start. */
const sniffedBytes = 32;
const gzipMark = "1f8b";
const maxLineParts = 2 ** 19;

/**
 * The last line. Gaps are known only at the end, and older releases ignore unknown fields here but no unknown line. So
 * `lacks` stands here, with a hash of its own.
 */
export interface BackupEnd {
  readonly sha256: string;
  readonly lacks?: readonly string[];
  readonly lacksSha256?: string;
}

function endOf(sha256: string, lacks: readonly string[] = []): BackupEnd {
  if (lacks.length === 0) return { sha256 };
  return { sha256, lacks, lacksSha256: createHash("sha256").update(JSON.stringify(lacks)).digest("hex") };
}

/**
 * Writes the header, the lines and their hash.
 * @param out a path or an output. A regular file gets its name only when all of it is on disk.
 * @param lacks returns the file's gaps. It is called after the last line.
 * @returns the number of lines between the header and the hash, without receipts, semaphores and histories.
 */
export function writeBackup(
  out: string | Output,
  cluster: string,
  lines: AsyncIterable<BackupLine>,
  scope: BackupScope = { omits: [] },
  { hasRing, hasHistories }: BackupParts = {},
  lacks: () => readonly string[] = () => [],
): Promise<number> {
  const format = hasHistories ? formats.histories : hasRing ? formats.ring : formats.entries;
  const head: BackupHeader = { quorate: "backup", format, cluster, time: new Date().toISOString(), ...scope };
  const produce = (write: WriteText): Promise<number> => writeLines(write, head, lines, lacks);
  return typeof out === "string" ? writeOutput(out, produce) : out(produce);
}

async function writeLines(
  write: WriteText,
  head: BackupHeader,
  lines: AsyncIterable<BackupLine>,
  lacks: () => readonly string[],
): Promise<number> {
  const hash = createHash("sha256");
  let count = 0;
  let block = "";
  const flush = async (): Promise<void> => {
    hash.update(block);
    await write(block);
    block = "";
  };
  block = lineOf(head);
  for await (const line of lines) {
    block += lineOf(line);
    if (!isAuxiliary(line)) count += 1;
    if (block.length >= blockLength) await flush();
  }
  await flush();
  await write(lineOf(endOf(hash.digest("hex"), lacks())));
  return count;
}

/** The file does not begin like a backup. */
export class NoBackup extends QuorateError {
  constructor(name: string) {
    super("CONFIG", `${name} is no backup of Quorate`);
  }
}

/** The file has no line. A restore takes it for a backup that was cut off, as when a pipe's writer has failed. */
export class EmptyFile extends QuorateError {
  constructor(name: string) {
    super("CORRUPT", damaged(name).message);
  }
}

/** A backup that can be read only once. */
export interface StreamedBackup {
  /** Names the source in messages. */
  readonly name: string;
  readonly chunks: AsyncIterable<Buffer>;
}

/** A string is a path, where `-` means standard input. */
export type BackupSource = string | StreamedBackup;

export type Reading = Partial<Pick<Job, "progress" | "signal" | "wording">>;

export interface CheckedBackup extends BackupScope {
  readonly ensembles: readonly EnsembleLine[];
  readonly hasRingEntries: boolean;
  readonly sha256: string;
  /** The warnings with which the file was written. */
  readonly lacks: readonly string[];
  /**
   * Reads the backup again.
   * @throws QuorateError CORRUPT, at the latest after the last line, if the file has changed since its check.
   */
  lines(): AsyncGenerator<BackupLine>;
  close(): Promise<void>;
}

/**
 * Reads and checks a whole backup. A stream can be read only once, so it is copied to a temporary file meanwhile.
 * @throws QuorateError CORRUPT, CONFIG (another version has made it, or it is no backup).
 */
export async function openBackup(source: BackupSource, reading: Reading = {}): Promise<CheckedBackup> {
  const { progress } = reading;
  const name = typeof source !== "string" ? source.name : source === "-" ? "standard input" : source;
  const isCopied = typeof source !== "string" || isStream(source);
  const file = isCopied ? await openTemporary() : await open(source, "r");
  try {
    const ensembles: EnsembleLine[] = [];
    let hasRingEntries = false;
    let end: BackupEnd = { sha256: "" };
    let scope: Partial<BackupScope> = {};
    progress?.begin("checking the backup", isCopied ? undefined : (await file.stat()).size);
    const input = !isCopied ? undefined : typeof source === "string" ? openInput(source) : source.chunks;
    const chunks = counted(input === undefined ? chunksOf(file) : copying(name, input, file), reading);
    for await (const line of checkedLines(name, chunks, reading, (last, head) => ([end, scope] = [last, head])))
      if ("ensemble" in line) ensembles.push(line);
      else hasRingEntries ||= "ring" in line;
    const { sha256, lacks = [] } = end;
    async function* lines(): AsyncGenerator<BackupLine> {
      let again = "";
      const { size } = await file.stat();
      progress?.begin("restoring", size);
      // The progress advances with each block, so a small file is read in small blocks.
      const length = Math.min(blockLength, Math.max(minBlockLength, Math.ceil(size / 100)));
      try {
        yield* checkedLines(name, counted(chunksOf(file, length), reading), reading, (last) => (again = last.sha256));
      } catch (error) {
        if (!(error instanceof QuorateError) || reading.signal?.aborted === true) throw error;
      }
      if (again !== sha256)
        throw new QuorateError("CORRUPT", `${name} has changed during the restore, which is not complete`);
    }
    const { omits = allOmissions, access } = scope;
    const isProtected = scope.isProtected === true || lacks.some((gap) => gap.includes(lacksRules));
    const rules = { ...(access && { access }), ...(isProtected && { isProtected }) };
    return { ensembles, hasRingEntries, sha256, lacks, omits, ...rules, lines, close: () => file.close() };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/**
 * Checks a backup in one pass, without a copy, and shows each line to `visit`.
 * @param path `-` means standard input.
 * @throws QuorateError as `openBackup`.
 */
export async function scanBackup(
  path: string,
  reading: Reading,
  visit: (line: BackupLine) => void,
): Promise<{ readonly head: Partial<BackupHeader>; readonly end: BackupEnd }> {
  const input = openInput(path);
  let found = { head: {}, end: { sha256: "" } };
  try {
    const name = path === "-" ? "standard input" : path;
    for await (const line of checkedLines(
      name,
      counted(input, reading),
      reading,
      (end, head) => (found = { head, end }),
    ))
      visit(line);
    return found;
  } finally {
    input.destroy();
  }
}

/** The file loses its name at once, so that no copy of the data stays behind however this process ends. */
async function openTemporary(): Promise<FileHandle> {
  const path = join(tmpdir(), `quorate-restore-${randomUUID()}`);
  const file = await open(path, "wx+", 0o600);
  await rm(path);
  return file;
}

async function* copying(name: string, chunks: AsyncIterable<Buffer>, copy: FileHandle): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    await copy.appendFile(chunk).catch((cause: Error) => {
      const advice = "nothing was written. Set TMPDIR to a directory with room for it";
      throw new QuorateError("CONFIG", `${name} cannot be copied to ${tmpdir()} (${cause.message}): ${advice}`, {
        cause,
      });
    });
    yield chunk;
  }
}

async function* counted(chunks: AsyncIterable<Buffer>, { progress, signal }: Reading): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    if (signal?.aborted === true) throw signal.reason as QuorateError;
    yield chunk;
    progress?.add(0, chunk.length);
  }
}

async function* chunksOf(file: FileHandle, length = blockLength): AsyncGenerator<Buffer> {
  for (let position = 0; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

/** Yields the lines between the header and the hash. `verified` is called at the end, if the hash is right. */
async function* checkedLines(
  name: string,
  chunks: AsyncIterable<Buffer>,
  reading: Reading,
  verified: (end: BackupEnd, head: Partial<BackupHeader>) => void,
): AsyncGenerator<BackupLine> {
  const hash = createHash("sha256");
  let head: Partial<BackupHeader> | undefined;
  let end: Partial<BackupEnd> | undefined;
  for await (const text of linesIn(name, chunks, reading)) {
    if (end !== undefined && text.trim() === "") continue;
    if (end !== undefined) throw damaged(name);
    const line = parsed(name, text, head === undefined) as Partial<BackupHeader & { readonly sha256: string }>;
    if (line.sha256 === undefined) hash.update(`${text}\n`);
    if (head === undefined) {
      head = line;
      if (head.quorate !== "backup") throw new NoBackup(name);
      if (!Object.values<unknown>(formats).includes(head.format))
        throw new QuorateError("CONFIG", `${name} has format ${String(head.format)}, and this version reads 1 to 3`);
    } else if (line.sha256 === undefined) yield line as BackupLine;
    else end = line;
  }
  const expected = endOf(hash.digest("hex"), Array.isArray(end?.lacks) ? end.lacks.map(String) : []);
  const isIntact = end?.sha256 === expected.sha256 && end.lacksSha256 === expected.lacksSha256;
  if (head === undefined) throw new EmptyFile(name);
  if (!isIntact) throw damaged(name);
  verified(expected, head);
}

/** Invalid text counts as damage if the file begins like a backup. */
async function* linesIn(name: string, chunks: AsyncIterable<Buffer>, { wording }: Reading): AsyncGenerator<string> {
  let start = Buffer.alloc(0);
  async function* sniffed(): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      if (start.length < sniffedBytes) start = Buffer.concat([start, chunk.subarray(0, sniffedBytes - start.length)]);
      if (wording !== undefined && start.toString("hex", 0, 2) === gzipMark)
        throw new MalformedText(`${name} is compressed: ${wording.decompress}`);
      yield chunk;
    }
  }
  try {
    yield* readLines(name, sniffed());
  } catch (error) {
    const isBackup = start.includes('{"quorate":"backup"');
    throw error instanceof MalformedText && isBackup ? damaged(name, error.message) : error;
  }
}

/**
 * A long line of a backup consists of a few strings. One with millions of arrays and objects is damaged, and parsing it
 * would exhaust the heap.
 */
function hasTooManyParts(text: string): boolean {
  if (text.length <= maxLineParts) return false;
  const start = /[[{,]/g;
  let count = 0;
  while (count <= maxLineParts && start.test(text)) count += 1;
  return count > maxLineParts;
}

function parsed(path: string, text: string, isFirst: boolean): object {
  try {
    const line: unknown = hasTooManyParts(text) ? undefined : JSON.parse(text);
    if (typeof line === "object" && line !== null) return line;
  } catch {
    // The error below also covers JSON that is not an object.
  }
  throw isFirst ? new NoBackup(path) : damaged(path);
}

function damaged(path: string, detail?: string): QuorateError {
  const why = detail === undefined ? "" : ` (${detail})`;
  return new QuorateError(
    "CORRUPT",
    `${path} is damaged or not complete${why}: nothing was written. Use another backup`,
  );
}
