/** `quorate restore`: creates ensembles from a backup file, and merges its entries of the ring into the cluster's. */
import { deletedName } from "#machines/protocol/root-operations";
import { QuorateError } from "#machines/protocol/errors";
import type { QuorateClient } from "#machines/protocol/public-types";
import { decodeValue, encodeValue } from "#services/rpc/values/values";
import { describeError, type Terminal, UsageError } from "../output.ts";
import { type Connect, type TargetOptions, withClient } from "../target.ts";
import { showText } from "../value-text.ts";
import {
  type BackupLine,
  type RingLine,
  type CheckedBackup,
  type DataLine,
  type EnsembleLine,
  entryLine,
  omissions,
  openBackup,
} from "./backup-file.ts";
import { type BackupReport, printReport } from "./backup-report.ts";
import { restoreRingLine } from "./restore-ring.ts";
import { Progress } from "./progress-bar.ts";
import { repeat } from "./repeat.ts";
import { type AccessPlan, applyAccess, planAccess } from "./restore-access.ts";
import { olderUnfinishedKey, unfinishedKey } from "./restore-mark.ts";

export interface RestoreOptions extends TargetOptions {
  readonly timeout: number;
  readonly members?: readonly string[];
  readonly as?: Readonly<Record<string, string>>;
  readonly continue?: true;
  readonly access?: true;
  readonly ring?: boolean;
  readonly ringOnly?: true;
}

/** A restore has at most so many writes in flight, with so many bytes of keys and values. A larger value is written alone. */
const maxWritesInFlight = 500;
const maxBytesInFlight = 2 * 2 ** 20;
const startOf2020 = Date.UTC(2020, 0, 1);

export async function restore(
  file: string,
  options: RestoreOptions,
  terminal: Terminal,
  connect: Connect,
): Promise<void> {
  if (options.ringOnly === true && options.ring === false) throw new UsageError("--ring-only contradicts --no-ring");
  const progress = new Progress(terminal, options);
  const checked = await progress.during(() => openBackup(file, progress));
  try {
    await restoreFrom(checked, file, options, { terminal, connect, progress });
  } finally {
    await checked.close();
  }
}

async function restoreFrom(
  checked: CheckedBackup,
  file: string,
  options: RestoreOptions,
  {
    terminal,
    connect,
    progress,
  }: { readonly terminal: Terminal; readonly connect: Connect; readonly progress: Progress },
): Promise<void> {
  const { as: names = {}, timeout: timeoutMs } = options;
  const { sha256, lacks } = checked;
  const found = options.ringOnly === true ? [] : checked.ensembles;
  if (options.ringOnly === true && checked.omits.includes("ring")) throw new UsageError(`${file} has no ring`);
  if (options.ringOnly === true && Object.keys(names).length > 0)
    throw new UsageError("--as renames an ensemble, but --ring-only restores none");
  const unknown = Object.keys(names).find((name) => !found.some(({ ensemble }) => ensemble === name));
  if (unknown !== undefined) throw new UsageError(`${file} has no ensemble ${unknown}`);
  const saved = options.access === true ? checked.access : undefined;
  if (options.access === true && saved === undefined)
    throw new UsageError(`${file} has no access rules: only quorate backup --access saves them`);
  for (const gap of lacks) terminal.err(`warning from the time of the backup: ${showText(gap)}\n`);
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
    const access = saved && planAccess(saved, await client.admin.access({ timeoutMs }), nameOf);
    const unfinished = new Set(existing);
    let written: Written;
    try {
      for (const line of missing) {
        await create(client, line, nameOf(line.ensemble), options);
        unfinished.add(nameOf(line.ensemble));
      }
      // Where it stands, the restore has not ended. Nothing else is written before all have it.
      const mark = entryLine(unfinishedKey(sha256), encodeValue(sha256, Infinity), undefined);
      await Promise.all(targets.map((target) => write(client, target, mark, timeoutMs)));
      for (const target of existing) await removeOlderMark(client, target, sha256, timeoutMs);
      written = await progress.during(() => writeAll(client, checked.lines(), nameOf, options, progress));
      await Promise.all(
        targets.map(async (target) => {
          await repeat(() => client.ensemble(target).delete(mark.key), timeoutMs);
          unfinished.delete(target);
        }),
      );
    } catch (error) {
      throw unfinished.size === 0 ? error : notFinished(error, [...unfinished]);
    }
    // The rules come last, because they may take the right to write from the user who restores.
    if (access !== undefined)
      await applyAccess(access, (user, rights) =>
        repeat(() => client.admin.setAccess(user, rights, { timeoutMs }), timeoutMs),
      );
    const rules = access && { accessRules: access.added.map(([user]) => user) };
    printReport(terminal, options, {
      file,
      ensembles: targets,
      ...written,
      ...rules,
      ...(lacks.length > 0 && { lacks }),
      notRestored: [...skippedBy(options, checked), ...notRestored(checked, access)],
    });
  });
}

/** The parts of the file that the command line has left out. */
function skippedBy({ ring = true, ringOnly }: RestoreOptions, { ensembles, omits }: CheckedBackup): string[] {
  return [
    ...(ringOnly === true ? ensembles.map(({ ensemble }) => `the ensemble ${ensemble}, because of --ring-only`) : []),
    ...(ring || omits.includes("ring") ? [] : ["the ring, because of --no-ring"]),
  ];
}

function notRestored({ omits, access: saved }: CheckedBackup, access: AccessPlan | undefined): string[] {
  // A later version may name a kind that this one does not know.
  const parts = omits.map((kind) => (Object.hasOwn(omissions, kind) ? omissions[kind] : showText(kind)));
  if (access === undefined && Object.keys(saved ?? {}).length > 0)
    parts.push("access rules, which the file has: see --access");
  for (const user of access?.kept ?? []) parts.push(`the access rule of ${user}, who has another one in this cluster`);
  return parts;
}

type Written = Pick<BackupReport, "entries" | "ringEntries" | "ringEntriesOutdated">;

async function writeAll(
  client: QuorateClient,
  lines: AsyncIterable<BackupLine>,
  nameOf: (ensemble: string) => string,
  { timeout: timeoutMs, ring = true, ringOnly }: RestoreOptions,
  progress: Progress,
): Promise<Written> {
  let [entries, ringEntries, ringEntriesOutdated] = [0, 0, 0];
  let target = "";
  let batch: (DataLine | RingLine)[] = [];
  let batchBytes = 0;
  const writeLine = async (line: DataLine | RingLine): Promise<void> => {
    if (!("ring" in line)) {
      await write(client, target, line, timeoutMs);
      entries += 1;
    } else if (await restoreRingLine(client, line, timeoutMs)) ringEntries += 1;
    else ringEntriesOutdated += 1;
  };
  const flush = async (): Promise<void> => {
    await Promise.all(batch.map(writeLine));
    progress.add(batch.length);
    batch = [];
    batchBytes = 0;
  };
  for await (const line of lines) {
    if ("ensemble" in line) {
      await flush();
      target = nameOf(line.ensemble);
      continue;
    }
    if ("ring" in line ? !ring : ringOnly === true) continue;
    const keyBytes = "key" in line ? Buffer.byteLength(line.key) : 0;
    const bytes = "value" in line ? keyBytes + Buffer.byteLength(line.value ?? "", "base64") : 0;
    if (batch.length >= maxWritesInFlight || batchBytes + bytes > maxBytesInFlight) await flush();
    batch.push(line);
    batchBytes += bytes;
  }
  await flush();
  return { entries, ...(ringEntries + ringEntriesOutdated > 0 && { ringEntries, ringEntriesOutdated }) };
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
  try {
    await client.admin.createEnsemble(name, config, { timeoutMs });
  } catch (error) {
    if (!(error instanceof QuorateError && error.message.includes(deletedName))) throw error;
    // `reuseName` is sent only where it is needed, because nodes of an older version refuse the option.
    await client.admin.createEnsemble(name, { ...config, reuseName: true }, { timeoutMs }).catch((cause: unknown) => {
      throw cause instanceof QuorateError && cause.code === "INVALID_ARGUMENT" && cause.message.includes("reuseName")
        ? error
        : cause;
    });
  }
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
