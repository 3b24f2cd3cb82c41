/** `quorate backup`, `restore` and `dump`: data as a file. */
import type { Command } from "commander";
import { QuorateError } from "#machines/protocol/errors";
import { nodeOf } from "#machines/protocol/identifiers";
import type { QuorateClient } from "#machines/protocol/public-types";
import { decodeValue, encodeValue } from "#services/rpc/values/values";
import {
  type BackupLine,
  type CheckedBackup,
  type DataLine,
  type EntryLine,
  type EnsembleLine,
  openBackup,
  writeBackup,
} from "./backup-file.ts";
import { isStandardOutput } from "./output-file.ts";
import { checkUserEnsemble } from "./user-data.ts";
import { describeError, type Terminal, toJson, UsageError } from "../output.ts";
import { nameList, renaming } from "../parse.ts";
import { type Connect, findTarget, type TargetOptions, withClient, withTargetOptions } from "../target.ts";

interface BackupOptions extends TargetOptions {
  readonly timeout: number;
  readonly out: string;
}

interface RestoreOptions extends TargetOptions {
  readonly timeout: number;
  readonly members?: readonly string[];
  readonly as?: Readonly<Record<string, string>>;
  readonly continue?: true;
}

interface DumpOptions {
  readonly out: string;
  readonly json?: true;
}

const longTimeoutMs = 60_000;

export function addBackupCommands(program: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(program.command("backup"), longTimeoutMs)
    .description("write all entries and counters into a file, while others go on writing")
    .argument("[ensembles...]", "names of ensembles (else: all)")
    .requiredOption("--out <file>", "the file, which is complete as soon as it has this name; - is standard output")
    .addHelpText(
      "after",
      "\nExamples:\n  quorate backup --out monday.backup\n  quorate backup accounts --out accounts.backup\n  quorate backup --out - | gzip > monday.backup.gz\n",
    )
    .action((ensembles: string[], options: BackupOptions) => backup(ensembles, options, terminal, connect));
  withTargetOptions(program.command("restore"), longTimeoutMs)
    .description("make ensembles from a backup: none of them may exist")
    .argument("<file>", "what quorate backup or quorate dump has written; - is standard input")
    .option(
      "--members <nodes>",
      "nodes that get the data, like n1,n2,n3 (else: nodes of the same names as before)",
      nameList,
    )
    .option("--as <old=new>", "another name for an ensemble; repeatable", renaming)
    .option("--continue", "go on with a restore of this file that was interrupted")
    .addHelpText(
      "after",
      "\nExamples:\n  quorate restore monday.backup\n  quorate restore monday.backup --as accounts=accounts2\n  gunzip -c monday.backup.gz | quorate restore -\n",
    )
    .action((file: string, options: RestoreOptions) => restore(file, options, terminal, connect));
  program
    .command("dump")
    .description("write what a stopped node has on its disk into a file for quorate restore")
    .argument("<dir>", "the node's data directory")
    .requiredOption("--out <file>", "the file; - is standard output")
    .option("--json", "print JSON, errors too")
    .addHelpText("after", "\nExample:\n  quorate dump data/n1 --out n1.backup\n")
    .action((dir: string, options: DumpOptions) => dump(dir, options, terminal));
}

// -------------------------------------------------------------------------------------------------------------- backup

async function backup(
  wanted: readonly string[],
  options: BackupOptions,
  terminal: Terminal,
  connect: Connect,
): Promise<void> {
  const { out, timeout: timeoutMs } = options;
  for (const ensemble of wanted) checkUserEnsemble(ensemble);
  const { cluster } = findTarget(options, terminal.env);
  await withClient(connect, options, terminal.env, async (client) => {
    const ensembles = wanted.length > 0 ? [...new Set(wanted)] : await client.ensembles({ timeoutMs });
    // A node that has not joined yet knows no ensemble, and an empty backup would replace a good one.
    if (ensembles.length === 0 && !(await client.status({ timeoutMs })).enabled)
      throw new QuorateError("NOT_ENABLED", "no node that answered is in a cluster: no backup was written");
    const unfinished = new Set<string>();
    const lines = await writeBackup(out, cluster, notingMarks(linesOf(client, ensembles, timeoutMs), unfinished));
    printReport(await reportTerminal(terminal, out), options, {
      file: out,
      ensembles,
      entries: lines - ensembles.length,
      ...warnOfUnfinished(terminal, unfinished),
    });
  });
}

async function* linesOf(
  client: QuorateClient,
  ensembles: readonly string[],
  timeoutMs: number,
): AsyncGenerator<BackupLine> {
  for (const ensemble of ensembles) {
    const { entries, counters, epoch } = await client.ensemble(ensemble).snapshot({ timeoutMs });
    const { views = [] } = (await client.status({ timeoutMs })).ensembles[ensemble] ?? {};
    yield { ensemble, members: (views[0] ?? []).map(nodeOf), epoch };
    for (const [counter, count] of Object.entries(counters)) yield { counter, count };
    for (const { key, value, expiresInMs } of entries) yield lineOf(key, encodeValue(value, Infinity), expiresInMs);
  }
}

/** Passes all lines on, and adds to `unfinished` each ensemble that has the mark of a restore. */
async function* notingMarks(lines: AsyncIterable<BackupLine>, unfinished: Set<string>): AsyncGenerator<BackupLine> {
  let ensemble = "";
  for await (const line of lines) {
    if ("ensemble" in line) ({ ensemble } = line);
    else if ("key" in line && isMark(line)) unfinished.add(ensemble);
    yield line;
  }
}

/** It is no failure, since one such ensemble must not stop the backups of all others. @returns the field for the report. */
function warnOfUnfinished(terminal: Terminal, ensembles: ReadonlySet<string>): Pick<BackupReport, "unfinished"> {
  for (const ensemble of ensembles)
    terminal.err(
      `warning: the restore of ${ensemble} is not finished, so this file may have only a part of its data. ` +
        "Finish it with quorate restore --continue, and make a new backup\n",
    );
  return ensembles.size === 0 ? {} : { unfinished: [...ensembles] };
}

function lineOf(key: string, bytes: Uint8Array, ttlMs: number | undefined): EntryLine {
  return { key, value: toBase64(bytes), ...(ttlMs === undefined ? {} : { ttlMs }) };
}

function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

// ------------------------------------------------------------------------------------------------------------- restore

/** A restore has at most so many writes in flight, with so many bytes of keys and values. A larger value is written alone. */
const maxWritesInFlight = 500;
const maxBytesInFlight = 2 * 2 ** 20;
const pauseMs = 200;
const startOf2020 = Date.UTC(2020, 0, 1);

async function restore(file: string, options: RestoreOptions, terminal: Terminal, connect: Connect): Promise<void> {
  const checked = await openBackup(file);
  try {
    await restoreFrom(checked, file, options, terminal, connect);
  } finally {
    await checked.close();
  }
}

async function restoreFrom(
  checked: CheckedBackup,
  file: string,
  options: RestoreOptions,
  terminal: Terminal,
  connect: Connect,
): Promise<void> {
  const { as: names = {}, timeout: timeoutMs } = options;
  const { ensembles: found, sha256 } = checked;
  const unknown = Object.keys(names).find((name) => !found.some(({ ensemble }) => ensemble === name));
  if (unknown !== undefined) throw new UsageError(`${file} has no ensemble ${unknown}`);
  await withClient(connect, options, terminal.env, async (client) => {
    const nameOf = (ensemble: string): string => new Map(Object.entries(names)).get(ensemble) ?? ensemble;
    const targets = found.map(({ ensemble }) => nameOf(ensemble));
    const twice = targets.find((name, at) => targets.indexOf(name) !== at);
    if (twice !== undefined) throw new UsageError(`two ensembles would get the name ${twice}: nothing was written`);
    const present = await client.ensembles({ timeoutMs });
    const existing = targets.filter((name) => present.includes(name));
    if (options.continue === true) await checkUnfinished(client, existing, file, sha256, timeoutMs);
    else if (existing[0] !== undefined) throw exists(existing[0]);
    const missing = found.filter(({ ensemble }) => !existing.includes(nameOf(ensemble)));
    const unfinished = new Set(existing);
    try {
      for (const line of missing) {
        await create(client, line, nameOf(line.ensemble), options);
        unfinished.add(nameOf(line.ensemble));
      }
      // Where it stands, the restore has not ended. Nothing else is written before all have it.
      const mark = { key: unfinishedKey(sha256), value: toBase64(encodeValue(sha256, Infinity)) };
      await Promise.all(targets.map((target) => write(client, target, mark, timeoutMs)));
      for (const target of existing) await removeOlderMark(client, target, sha256, timeoutMs);
      const entries = await writeAll(client, checked.lines(), nameOf, timeoutMs);
      await Promise.all(
        targets.map(async (target) => {
          await repeat(() => client.ensemble(target).delete(mark.key), timeoutMs);
          unfinished.delete(target);
        }),
      );
      printReport(terminal, options, { file, ensembles: targets, entries });
    } catch (error) {
      throw unfinished.size === 0 ? error : notFinished(error, [...unfinished]);
    }
  });
}

/** @returns how many entries and counters were written. */
async function writeAll(
  client: QuorateClient,
  lines: AsyncIterable<BackupLine>,
  nameOf: (ensemble: string) => string,
  timeoutMs: number,
): Promise<number> {
  let written = 0;
  let target = "";
  let batch: DataLine[] = [];
  let batchBytes = 0;
  const flush = async (): Promise<void> => {
    await Promise.all(batch.map((line) => write(client, target, line, timeoutMs)));
    written += batch.length;
    batch = [];
    batchBytes = 0;
  };
  for await (const line of lines) {
    if ("ensemble" in line) {
      await flush();
      target = nameOf(line.ensemble);
      continue;
    }
    const bytes = "key" in line ? Buffer.byteLength(line.key) + Buffer.byteLength(line.value, "base64") : 0;
    if (batch.length >= maxWritesInFlight || batchBytes + bytes > maxBytesInFlight) await flush();
    batch.push(line);
    batchBytes += bytes;
  }
  await flush();
  return written;
}

/** The key with which 0.1.0 marks an unfinished restore. Its value is the hash of the file. Users may have an entry of this name. */
const olderUnfinishedKey = "quorate restore is not finished";

/** The key of an entry that an ensemble has while a restore writes to it. No file contains its own hash, so no restored entry has this key. */
function unfinishedKey(sha256: string): string {
  return `${olderUnfinishedKey}: ${sha256}`;
}

function isMark({ key, value }: EntryLine): boolean {
  if (!key.startsWith(olderUnfinishedKey)) return false;
  // The value is a hash as a string, whose encoding ends with its text.
  const sha256 = Buffer.from(value, "base64").toString("latin1").slice(-64);
  return /^[0-9a-f]{64}$/.test(sha256) && (key === olderUnfinishedKey || key === unfinishedKey(sha256));
}

/** The command line was accepted and data may have been written, so the code is never INVALID_ARGUMENT. */
function notFinished(cause: unknown, ensembles: readonly string[]): QuorateError {
  const { code, message } = describeError(cause);
  return new QuorateError(
    code === "INVALID_ARGUMENT" ? "CONFIG" : code,
    `${message}. The restore of ${ensembles.join(", ")} is not finished: remove the cause, and repeat the command with --continue`,
    { cause },
  );
}

async function removeOlderMark(
  client: QuorateClient,
  ensemble: string,
  sha256: string,
  timeoutMs: number,
): Promise<void> {
  const store = client.ensemble(ensemble);
  await repeat(async () => {
    if ((await store.get(olderUnfinishedKey))?.value === sha256) await store.delete(olderUnfinishedKey);
  }, timeoutMs);
}

/**
 * Whoever goes on with a restore writes over what is there. So that has to be from this file, and nobody else's.
 * @throws QuorateError ENSEMBLE_EXISTS
 */
async function checkUnfinished(
  client: QuorateClient,
  ensembles: readonly string[],
  file: string,
  sha256: string,
  timeoutMs: number,
): Promise<void> {
  for (const ensemble of ensembles) {
    const store = client.ensemble(ensemble);
    const marks = await store.getMany([unfinishedKey(sha256), olderUnfinishedKey], { timeoutMs });
    if (marks.some((mark) => mark?.value === sha256)) continue;
    // It was interrupted before it had written anything.
    if ((await store.list({}, { limit: 1, timeoutMs }).toArray()).length === 0) continue;
    throw new QuorateError(
      "ENSEMBLE_EXISTS",
      `${ensemble} has data that no unfinished restore of ${file} has written: nothing was changed. ` +
        "To restore into a new ensemble, choose another name with --as, without --continue",
    );
  }
}

function exists(ensemble: string): QuorateError {
  return new QuorateError(
    "ENSEMBLE_EXISTS",
    `an ensemble ${ensemble} exists: nothing was written. Choose another name with --as. ` +
      "If a restore of this file was interrupted, go on with --continue",
  );
}

/** Versions and fencing tokens go on above all that were ever given, also since the backup: nobody elects a leader each second for years. */
async function create(
  client: QuorateClient,
  { members: before, epoch }: EnsembleLine,
  name: string,
  { members, timeout: timeoutMs }: RestoreOptions,
): Promise<void> {
  const seconds = Math.floor((Date.now() - startOf2020) / 1000);
  const firstEpoch = epoch < seconds ? seconds : epoch + 2 ** 20;
  const config = { members: members ?? before, firstEpoch };
  await client.admin.createEnsemble(name, config, { timeoutMs });
}

async function write(client: QuorateClient, ensemble: string, line: DataLine, timeoutMs: number): Promise<void> {
  const store = client.ensemble(ensemble);
  await repeat(async () => {
    if ("key" in line) {
      const { key, value, ttlMs } = line;
      await store.put(key, decodeValue(Buffer.from(value, "base64"), key), ttlMs === undefined ? {} : { ttlMs });
    } else {
      const missing = line.count - (await store.counter(line.counter).get());
      // With an id it is added once, however often it is asked for.
      if (missing !== 0) await store.counter(line.counter).add(missing, { once: `restore to ${line.count}` });
    }
  }, timeoutMs).catch((cause: unknown) => {
    const { code, message } = describeError(cause);
    const name = JSON.stringify("key" in line ? line.key : line.counter);
    if (message.includes(name)) throw cause;
    throw new QuorateError(code, `writing ${name} to ${ensemble} failed: ${message}`, { cause });
  });
}

/** Nobody else writes here yet. So it does no harm to repeat a write whose outcome is not known. */
async function repeat(act: () => Promise<unknown>, timeoutMs: number): Promise<void> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      await act();
      return;
    } catch (error) {
      const isPassing = error instanceof QuorateError && passing.has(error.code);
      if (!isPassing || performance.now() > untilMs) throw error;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}

const passing: ReadonlySet<string> = new Set(["UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT", "NO_SUCH_ENSEMBLE"]);

// ---------------------------------------------------------------------------------------------------------------- dump

async function dump(dir: string, options: DumpOptions, terminal: Terminal): Promise<void> {
  const { mayHaveLostKeys, readDirectory } = await import("#services/storage/check/dump");
  const directory = await readDirectory(dir);
  const ensembles: string[] = [];
  let damaged = 0;
  async function* lines(): AsyncGenerator<BackupLine> {
    for await (const found of directory.read()) {
      if ("ensemble" in found) {
        ensembles.push(found.ensemble);
        yield found;
      } else if ("damaged" in found) {
        damaged += 1;
        terminal.err(`left out, since it is damaged: ${found.damaged}\n`);
      } else if ("count" in found) yield found;
      else yield lineOf(found.key, found.value, found.ttlMs);
    }
  }
  try {
    const unfinished = new Set<string>();
    const count = await writeBackup(options.out, directory.cluster, notingMarks(lines(), unfinished));
    printReport(await reportTerminal(terminal, options.out), options, {
      file: options.out,
      ensembles,
      entries: count - ensembles.length,
      damaged,
      ...warnOfUnfinished(terminal, unfinished),
    });
  } finally {
    await directory.close();
  }
  if (damaged > 0 || (await mayHaveLostKeys(dir)))
    throw new QuorateError(
      "CORRUPT",
      `${dir} is damaged, so keys in ${options.out} may be missing or old. You can restore the file. For details run: quorate verify ${dir}`,
    );
}

interface BackupReport {
  readonly file: string;
  readonly ensembles: readonly string[];
  readonly entries: number;
  readonly damaged?: number;
  /** The ensembles whose restore had not ended; absent if there are none. */
  readonly unfinished?: readonly string[];
}

/** Where the backup itself goes to standard output, its report goes to standard error. */
async function reportTerminal(terminal: Terminal, out: string): Promise<Terminal> {
  return (await isStandardOutput(out)) ? { ...terminal, out: terminal.err } : terminal;
}

function printReport(terminal: Terminal, { json }: { readonly json?: true }, report: BackupReport): void {
  const { file, ensembles, entries } = report;
  terminal.out(
    json === true ? `${toJson(report)}\n` : `${file}: ${entries} entries of ${ensembles.join(", ") || "no ensemble"}\n`,
  );
}
