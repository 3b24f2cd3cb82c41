/**
 * `quorate coverage --recording` and `--live`: reports which transitions of Quorate's charts a cluster has taken, and
 * checks that each step conforms to its chart.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { withoutCommands } from "#common/ci-commands";
import type { AnyStateMachine } from "xstate";
import { UsageError } from "#common/coded-error";
import { checkConformance, type ConformanceReport } from "#coverage/record/conformance";
import { CoverageRecorder } from "#coverage/record/recorder";
import { seenHtml, seenText } from "#coverage/record/observed-report";
import { catalogue } from "#machines/catalogue";
import { emptyCells } from "#machines/cells";
import { QuorateError } from "#common/errors";
import type { TraceRecord } from "#protocol/trace";
import { type Delta, type HelloFrame, type SnapshotFrame, streamVersion } from "#visualizer/history/stream";
import { releasedCharts, skeletonOf } from "#visualizer/released-charts/releases";
import { addEarlier, type MergeOptions, reportMerged, writeCounts } from "./merge.ts";
import { makeLog } from "#api/wiring/log";
import { makeId, systemClock, systemRandom } from "#api/wiring/system-ports";
import { type Terminal, toJson } from "../terminal/output.ts";
import { isStream, maxDocumentBytes, readInput } from "#common/input/input-files";
import { parseJson } from "#common/input/json-text";
import { readLines } from "#common/input/lines";
import { describeTarget, findTarget, namedCluster, type NatsFlags, upDirectory } from "../input/target.ts";
import { natsBus } from "#api/wiring/client-wiring";

export interface RecordingOptions extends NatsFlags, MergeOptions {
  readonly recording?: readonly string[];
  readonly live?: number;
  readonly cluster?: string;
}

const machines: Readonly<Record<string, AnyStateMachine>> = catalogue;
const watchMs = 4000;
const renewEveryMs = 1000;

export async function reportRecordings(options: RecordingOptions, terminal: Terminal): Promise<void> {
  const records: TraceRecord[][] = [];
  for (const path of options.recording ?? []) records.push(await readRecording(path));
  if (options.live !== undefined) records.push(await watch(options, options.live, terminal));
  const { release, charts, checks } = await checkAgainstOwnRelease(records);
  if (release !== null) terminal.err(`recorded by release ${release}: this report is about its statecharts\n`);
  const recorder = new CoverageRecorder(charts);
  addEarlier(recorder, options.counts);
  for (const list of records) for (const record of list) recorder.add(record);
  writeCounts(recorder, options.counts);
  const found = recorder.coverage(release === null ? emptyCells : {});
  const faults = checks.flatMap(({ faults: list }) => list);
  const steps = checks.reduce((sum, check) => sum + check.steps, 0);
  const gaps = checks.reduce((sum, check) => sum + check.gaps, 0);
  const line = `${steps} steps checked against the charts, ${gaps} gaps, ${faults.length} faults`;
  if (options.report === "json")
    terminal.out(withoutCommands(`${toJson({ machines: found, conformance: { steps, gaps, faults } })}\n`));
  else if (options.report === "html") terminal.out(withoutCommands(seenHtml(found, [line]), "xml"));
  else terminal.out(withoutCommands(`${seenText(found)}${line}\n`));
  const [first] = faults;
  if (first !== undefined) {
    const { node, actor, n, event } = first.record;
    throw new QuorateError(
      "CONFIG",
      `${faults.length} recorded steps are none of the charts'; the first: ${node} ${actor} #${n} ${event}: ${first.what}`,
    );
  }
}

interface CheckedRecordings {
  /** Null for this version. */
  readonly release: string | null;
  readonly charts: typeof machines;
  readonly checks: readonly ConformanceReport[];
}

/**
 * Takes the newest charts that explain every step. If none do, the faults are those against this version.
 * @throws UsageError
 */
async function checkAgainstOwnRelease(recordings: readonly TraceRecord[][]): Promise<CheckedRecordings> {
  const check = (release: string | null, charts: typeof machines): CheckedRecordings => ({
    release,
    charts,
    checks: recordings.map((records) => checkConformance(records, charts)),
  });
  const conforms = ({ checks }: CheckedRecordings): boolean => checks.every(({ faults }) => faults.length === 0);
  const current = check(null, machines);
  if (conforms(current)) return current;
  const earlier = (await releasedCharts()).map(({ release, machines: list }) =>
    check(release, Object.fromEntries(list.map(({ name, definition }) => [name, skeletonOf(definition)]))),
  );
  const found = earlier.find(conforms);
  if (found !== undefined) return found;
  if (recordings.every((_, at) => [current, ...earlier].some(({ checks }) => checks[at]?.faults.length === 0)))
    throw new UsageError("these recordings are of releases with different statecharts: report on each release alone");
  return current;
}

/** Reports the recorded coverage of Quorate's own machines, including those that no process has run. */
export function reportOwnMerged(options: RecordingOptions, terminal: Terminal): void {
  reportMerged(options, { machines, cells: emptyCells }, terminal);
}

/**
 * Each line of a recording is a record, a batch of records (`{ "records": [...] }`), or a frame that the inspector's
 * page has saved. One JSON array of these is a recording too.
 */
export async function readRecording(path: string): Promise<TraceRecord[]> {
  if (!isStream(path) && !existsSync(path)) throw new UsageError(`there is no file ${path}`);
  let records: TraceRecord[];
  try {
    const values = await readValues(path);
    const isOfPage = (values[0] as Partial<HelloFrame> | null | undefined)?.type === "hello";
    records = isOfPage ? recordsOfPage(path, values as Frame[]) : values.flatMap(recordsIn);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new UsageError(`${path} cannot be read as a recording: ${(error as Error).message}`);
  }
  if (records.length === 0) throw new UsageError(`${path} is empty: nothing was recorded`);
  return records;
}

async function* piecesOf(bytes: Buffer): AsyncGenerator<Buffer> {
  for (let start = 0; start < bytes.length; start += 2 ** 16) yield bytes.subarray(start, start + 2 ** 16);
}

/**
 * All records are held in memory, so the size of the file is limited. Its bytes, which lie outside the heap, are read
 * first, so that a pipe above the limit is refused before anything is parsed. An array may fill a single line.
 */
async function readValues(path: string): Promise<unknown[]> {
  const values: unknown[] = [];
  let arrayText: string | undefined;
  let number = 0;
  for await (const line of readLines("it", piecesOf(readInput(path, maxDocumentBytes)), maxDocumentBytes)) {
    number += 1;
    if (arrayText !== undefined) arrayText += `\n${line}`;
    else if (values.length === 0 && line.trimStart().startsWith("[")) arrayText = line;
    else if (line.trim() !== "") values.push(parseJson(`line ${number}`, line));
  }
  return arrayText === undefined ? values : (parseJson("it", arrayText) as unknown[]);
}

type Frame = HelloFrame | SnapshotFrame | Delta;

function recordsOfPage(path: string, frames: readonly Frame[]): TraceRecord[] {
  const records = frames.flatMap((frame, index) => {
    if (typeof frame?.type !== "string") throw new UsageError(`a line of ${path} is no frame of the inspector`);
    if (frame.type === "hello" && frame.version !== streamVersion)
      throw new UsageError(`${path} is not of version ${streamVersion} of the inspector's recordings`);
    if (frame.type !== "snapshot" && frame.type !== "delta") return [];
    return frame.entries.flatMap((entry) => (entry.what === "record" ? recordsIn(entry.record, index) : []));
  });
  if (records.length > 0 && !records.some(({ machine }) => Object.hasOwn(machines, machine)))
    throw new UsageError(`${path} is no recording of a cluster: it has none of Quorate's own statecharts`);
  return records;
}

function recordsIn(value: unknown, index: number): TraceRecord[] {
  const batch = (value as { readonly records?: unknown } | null)?.records;
  const records = (Array.isArray(batch) ? batch : [value]) as (Partial<TraceRecord> | null)[];
  if (records.some((one) => typeof one?.actor !== "string")) throw new Error(`entry ${index + 1} is no trace record`);
  return records as TraceRecord[];
}

/** Collects the trace stream of every node for the given duration. */
async function watch(options: RecordingOptions, seconds: number, terminal: Terminal): Promise<TraceRecord[]> {
  // This command falls back on the cluster demo at the default server where others refuse.
  const fallback = existsSync(join(upDirectory, "up.json"))
    ? {}
    : { cluster: namedCluster(options, terminal.env) ?? "demo" };
  const target = findTarget({ ...options, ...fallback }, terminal.env);
  const { cluster } = target;
  const log = makeLog("warn", { cluster, part: "coverage" });
  const bus = await natsBus(target, terminal.env)(makeId("c", systemRandom), makeId("b", systemRandom), log);
  const records: TraceRecord[] = [];
  try {
    bus.subscribeTraces(({ messages }) => {
      for (const message of messages)
        if (message.type === "trace") for (const record of message.records) records.push(record);
    });
    const id = makeId("coverage-", systemRandom);
    const untilMs = performance.now() + seconds * 1000;
    while (performance.now() < untilMs) {
      bus.publish({ kind: "watch" }, [{ type: "watch", id, ms: watchMs }]);
      await new Promise((resolve) =>
        systemClock.setTimer(
          () => resolve(undefined),
          Math.min(renewEveryMs, Math.max(0, untilMs - performance.now())),
        ),
      );
    }
  } finally {
    await bus.close();
  }
  if (records.length === 0)
    throw new QuorateError("UNAVAILABLE", `no node of ${describeTarget(target)} streamed anything in ${seconds} s`);
  return records;
}
