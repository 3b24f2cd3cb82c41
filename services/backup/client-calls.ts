/** Runs a backup or a restore for a program: with its streams, its listeners and its signal. */
import { tmpdir } from "node:os";
import type { Readable, Writable } from "node:stream";
import { toCodedError } from "#common/coded-error";
import { onAbort } from "#common/waits";
import { QuorateError } from "#common/errors";
import { isStream, openInput } from "#common/input/input-files";
import type { Clock } from "#protocol/ports";
import { closed } from "../rpc/call-errors.ts";
import type { FailureLog } from "../rpc/warnings.ts";
import type {
  BackupCallOptions,
  BackupOptions,
  BackupProgress,
  BackupReport,
  QuorateClient,
  ReadableLike,
  RestoreOptions,
  RestoreReport,
  WritableLike,
} from "../types/public-types.ts";
import { backup } from "./backup.ts";
import { checkBackupOptions, checkRestoreOptions, optionWording } from "./call-options.ts";
import type { Job, ProgressSink } from "./job.ts";
import { checkRestorePlan, restore, type WithClient } from "./restore.ts";
import { chunksFrom, isStandardStream, outputError, outputTo, sourceError } from "./streams.ts";

export interface BackupPorts {
  readonly cluster: string;
  readonly clock: Clock;
  readonly log: FailureLog | undefined;
  /** Aborts when the client is closed. */
  readonly closing: AbortSignal;
}

interface HeldStream<Stream> {
  readonly stream: Stream;
  /** Returns the first error that the stream has had, or undefined. */
  readonly errorOf: () => unknown;
}

const progressEveryMs = 100;

export async function backupTo(
  client: QuorateClient,
  ports: BackupPorts,
  { stream, errorOf }: HeldStream<WritableLike>,
  options: BackupOptions = {},
): Promise<BackupReport> {
  const timeoutMs = checkBackupOptions(options);
  const plan = { ...options, cluster: ports.cluster, spoolDirectory: tmpdir() };
  try {
    return await run("backup", ports, { ...options, timeoutMs }, (job, stop) => {
      if (errorOf() !== undefined) throw outputError(errorOf());
      return backup(client, outputTo(stream as Writable, job, stop), plan, job);
    });
  } catch (error) {
    // The stream's reader must not take a part of a backup for a whole one.
    if (!isStandardStream(stream)) stream.destroy(error as QuorateError);
    throw error;
  }
}

export async function restoreFrom(
  client: QuorateClient,
  ports: BackupPorts,
  source: string | HeldStream<ReadableLike>,
  options: RestoreOptions = {},
): Promise<RestoreReport> {
  const timeoutMs = checkRestoreOptions(options);
  checkRestorePlan(options, optionWording);
  const withClient: WithClient = (work) => work(client);
  const name = typeof source !== "string" ? "the source stream" : source;
  let stream = typeof source === "string" ? undefined : (source.stream as Readable);
  try {
    return await run("restore", ports, { ...options, timeoutMs }, (job) => {
      if (typeof source !== "string" && source.errorOf() !== undefined) throw sourceError(name, source.errorOf());
      // A named pipe is read like a stream, so that the time limit and the signal apply to it. Its error, which can
      // come before the first read, is reported by that read.
      if (typeof source === "string" && isStream(source)) stream = openInput(source).on("error", () => undefined);
      const from = stream === undefined ? name : { name, chunks: chunksFrom(name, stream, job) };
      return restore(withClient, from, options, job);
    });
  } finally {
    if (stream?.readableEnded === false) stream.destroy();
  }
}

/**
 * Runs `work` as a job that stops when the caller's signal aborts or the client closes. It rejects only with a
 * QuorateError.
 */
async function run<T>(
  what: "backup" | "restore",
  { clock, log, closing }: BackupPorts,
  options: BackupCallOptions & { readonly timeoutMs: number },
  work: (job: Job, stop: (error: QuorateError) => void) => Promise<T>,
): Promise<T> {
  const { timeoutMs, signal } = options;
  const cancelled = (): QuorateError =>
    new QuorateError("CANCELLED", `the ${what} was cancelled`, { cause: signal?.reason });
  if (closing.aborted) throw closed();
  if (signal?.aborted === true) throw cancelled();
  const stopping = new AbortController();
  const stop = (error: QuorateError): void => stopping.abort(error);
  const listeners = [onAbort(signal, () => stop(cancelled())), onAbort(closing, () => stop(closed()))];
  const progress = throttled(guarded("onProgress", options.onProgress, log), clock);
  const onWarning = guarded("onWarning", options.onWarning, log);
  const warn = (text: string, label = "warning"): void => onWarning(label === "warning" ? text : `${label}: ${text}`);
  try {
    const job = { clock, timeoutMs, signal: stopping.signal, progress, warn, wording: optionWording };
    const result = await work(job, stop);
    progress.flush();
    return result;
  } catch (cause) {
    if (cause instanceof QuorateError) throw cause;
    const { code, message } = toCodedError(cause);
    throw new QuorateError(code, message, { cause });
  } finally {
    for (const forget of listeners) forget();
    // When one write of a batch has failed, the others must not go on retrying after the call has ended.
    stop(cancelled());
  }
}

/** Wraps a program's listener, so that its exception or rejection is logged and does not interrupt the job. */
function guarded<Event>(
  name: string,
  listener: ((event: Event) => unknown) | undefined,
  log: FailureLog | undefined,
): (event: Event) => void {
  const notify = async (event: Event): Promise<unknown> => listener?.(event);
  const report = (error: unknown): void =>
    log?.write("error", `${name} has thrown`, { error: String(error) }, listener);
  return (event) => void notify(event).catch(report);
}

/** Reports the start and the final counts of each stage, and the counts between them at intervals. */
function throttled(notify: (progress: BackupProgress) => void, clock: Clock): ProgressSink & { flush(): void } {
  let current: BackupProgress = { stage: "", entries: 0, bytes: 0 };
  let reported = current;
  let dueMs = 0;
  const flush = (): void => {
    if (reported === current) return;
    [reported, dueMs] = [current, clock.now() + progressEveryMs];
    notify(current);
  };
  return {
    flush,
    begin: (stage, totalBytes) => {
      flush();
      current = { stage, entries: 0, bytes: 0, ...(totalBytes !== undefined && { totalBytes }) };
      flush();
    },
    add: (entries, bytes = 0) => {
      current = { ...current, entries: current.entries + entries, bytes: current.bytes + bytes };
      if (clock.now() >= dueMs) flush();
    },
  };
}
