/** A job that records its progress and its warnings, and backup files that are written without the product's writer. */
import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { systemClock } from "#api/wiring/system-ports";
import type { Clock, TimerHandle } from "#protocol/ports";
import type { EntryLine, StreamedBackup } from "#services/backup/file-format";
import type { Job } from "#services/backup/job";
import type { Wording } from "#services/backup/wording";
import { encodeValue } from "#services/rpc/values/values";
import { patience } from "#test/support/test-cluster";

type Stage = [name: string, entries: number, bytes: number, totalBytes: number | undefined];

/** Each option of a message reads as its name in angle brackets. */
export const wording = new Proxy({}, { get: (_, name) => `<${String(name)}>` }) as Wording;

export function recordingJob(more: Partial<Job> = {}) {
  const [stages, warnings, shares]: [Stage[], string[], number[]] = [[], [], []];
  const progress = {
    begin: (name: string, totalBytes?: number) => void stages.push([name, 0, 0, totalBytes]),
    add: (entries: number, bytes = 0) => {
      const stage = stages.at(-1) as Stage;
      [stage[1], stage[2]] = [stage[1] + entries, stage[2] + bytes];
    },
    show: (share: number) => void shares.push(share),
  };
  const warn = (text: string, label = "warning") => void warnings.push(`${label}: ${text}`);
  return {
    clock: systemClock,
    timeoutMs: patience.timeout,
    wording,
    ...more,
    progress,
    warn,
    stages,
    warnings,
    shares,
  };
}

/** A clock that stands still, except that it jumps to each timer after a turn of the event loop. */
export function jumpingClock(): Clock & { nowMs: number } {
  const clock = {
    ...systemClock,
    nowMs: 0,
    now: () => clock.nowMs,
    setTimer: (callback: () => void, delayMs: number) =>
      setImmediate(() => ((clock.nowMs += delayMs), callback())) as unknown as TimerHandle,
    clearTimer: (timer: TimerHandle) => clearImmediate(timer as unknown as NodeJS.Immediate),
  };
  return clock;
}

export const sha256Of = (text: string): string => createHash("sha256").update(text).digest("hex");

export function entry(key: string, value: unknown, more: Partial<EntryLine> = {}): EntryLine {
  return { key, value: Buffer.from(encodeValue(value, Infinity)).toString("base64"), ...more };
}

export function backupText(lines: readonly unknown[], head: object = {}, lacks?: readonly string[]) {
  const all = [{ quorate: "backup", format: 2, cluster: "demo", time: "", omits: [], ...head }, ...lines];
  const body = all.map((line) => `${JSON.stringify(line)}\n`).join("");
  const end = { sha256: sha256Of(body), ...(lacks && { lacks, lacksSha256: sha256Of(JSON.stringify(lacks)) }) };
  return { text: `${body}${JSON.stringify(end)}\n`, sha256: end.sha256 };
}

/** Returns a stream with the name "f". */
export function streamed(...chunks: (string | Buffer)[]): StreamedBackup {
  return { name: "f", chunks: Readable.from(chunks.map((chunk) => Buffer.from(chunk))) };
}
