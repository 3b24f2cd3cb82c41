/**
 * Recordings, one JSON value a line: what the page saves (the frames of stream.ts) or what the simulator writes (one trace
 * record a line, with the violations in a file beside it).
 */
import { createReadStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { catalogue } from "#machines/catalogue";
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import type { TraceRecord } from "#protocol/trace";
import { isChartList } from "../application/application-frames.ts";
import type { ChronicleData } from "../episodes/chronicle.ts";
import { chartDefinition } from "../chart/definition.ts";
import { LiveState } from "../server/live-state.ts";
import { releasedCharts } from "../released-charts/releases.ts";
import {
  type Definitions,
  type Delta,
  type DeparturesData,
  type HelloFrame,
  simulatedCluster,
  type SnapshotFrame,
  streamVersion,
} from "./stream.ts";

export interface Recording {
  readonly live: LiveState;
  readonly cluster: string;
  /** The charts as they were when it was recorded; null if they are those of this version. */
  readonly definitions: Definitions | null;
}

/** Ends a recording with what has outlasted its first entry. Releases up to 0.10.0 write none. */
interface FactsFrame {
  readonly type: "facts";
  readonly chronicle: ChronicleData;
  readonly departures: DeparturesData;
}

type RecordedFrame = HelloFrame | Definitions | SnapshotFrame | Delta | FactsFrame;

interface RecordedViolation {
  readonly judge: string;
  readonly what: string;
  readonly atMs: number;
}

/** Entries of a recording that are kept: all, within reason. */
const maxEntries = 2_000_000;

/** @throws QuorateError CONFIG with what is wrong with the file. */
export async function readRecording(
  path: string,
  open: (path: string) => NodeJS.ReadableStream = createReadStream,
): Promise<Recording> {
  const live = new LiveState(maxEntries);
  const reader = new RecordingReader(live, await readViolations(path));
  let count = 0;
  // A line that is not JSON is a fault, unless it is the last of a file whose writer was interrupted.
  let broken: unknown;
  try {
    for await (const line of createInterface({ input: open(path), crlfDelay: Infinity })) {
      if (broken !== undefined && line.trim() !== "") throw broken as Error;
      if (broken === undefined) count += 1;
      try {
        if (line.trim() !== "") reader.take(JSON.parse(line.trim()) as unknown);
      } catch (error) {
        if (!(error instanceof SyntaxError) || live.serial === 0 || !line.startsWith("{")) throw error;
        broken = error;
      }
    }
    const { entries } = live.retention.tail(1);
    if (broken !== undefined) live.note("command", `the file is cut off in line ${count}`, entries.at(-1)?.time ?? 0);
  } catch (cause) {
    if (cause instanceof QuorateError) throw cause;
    const where = count === 0 ? "" : `, line ${count}`;
    // The parser's error quotes the line, and the file may be one with credentials.
    if (cause instanceof SyntaxError)
      throw new QuorateError("CONFIG", `${path}${where} cannot be read: it is not JSON`);
    throw new QuorateError("CONFIG", `${path}${where} cannot be read: ${messageOf(cause)}`, {
      cause,
    });
  }
  return reader.end(path);
}

/** `seed-7.json` beside `seed-7.ndjson`. */
async function readViolations(path: string): Promise<readonly RecordedViolation[]> {
  if (!path.endsWith(".ndjson")) return [];
  const text = await readFile(path.replace(/\.ndjson$/, ".json"), "utf8").catch(() => "{}");
  try {
    const { violations } = JSON.parse(text) as { violations?: unknown };
    return (Array.isArray(violations) ? (violations as unknown[]) : [])
      .filter(isViolation)
      .sort((a, b) => a.atMs - b.atMs);
  } catch {
    return [];
  }
}

function isViolation(one: unknown): one is RecordedViolation {
  const { judge, what, atMs } = (one ?? {}) as Partial<RecordedViolation>;
  return typeof judge === "string" && typeof what === "string" && typeof atMs === "number";
}

/** Release 5ade1a5 saved a drawing beside each chart. It is left out, since drawings are made when a page asks for them. */
function chartsIn({ machines }: Definitions): Definitions["machines"] {
  const charts: unknown = Array.isArray(machines)
    ? machines.map((one: Partial<Definitions["machines"][number]> | null) => ({
        name: one?.name,
        definition: one?.definition,
      }))
    : null;
  if (!isChartList(charts)) throw new Error("a chart is malformed");
  return charts as Definitions["machines"];
}

/** The states and transitions that a recording names, by machine. */
type NamedParts = ReadonlyMap<string, ReadonlySet<string>>;

/** Returns the charts of the newest release that has all the named parts, or null if that is this version or none. */
async function earlierCharts(named: NamedParts): Promise<Definitions | null> {
  const hasAll = (charts: Definitions["machines"]): boolean =>
    charts.every(({ name, definition: { states, transitions } }) => {
      const parts = new Set([...states.map(({ path }) => path), ...transitions.map(({ id }) => id)]);
      return [...(named.get(name) ?? [])].every((part) => parts.has(part));
    });
  if (hasAll(Object.entries(catalogue).map(([name, machine]) => ({ name, definition: chartDefinition(machine) }))))
    return null;
  const found = (await releasedCharts()).find(({ machines }) => hasAll(machines));
  return found === undefined ? null : { type: "definitions", machines: found.machines };
}

class RecordingReader {
  readonly #live: LiveState;
  readonly #violations: RecordedViolation[];
  readonly #time = new CommonTime();
  readonly #named = new Map<string, Set<string>>();
  #kind: "unknown" | "records" | "frames" = "unknown";
  #hello: HelloFrame | null = null;
  #definitions: Definitions | null = null;
  #startTime = 0;

  constructor(live: LiveState, violations: readonly RecordedViolation[]) {
    this.#live = live;
    this.#violations = [...violations];
  }

  take(value: unknown): void {
    const { type, actor } = (value ?? {}) as { type?: unknown; actor?: unknown };
    if (this.#kind === "unknown") this.#kind = typeof type === "string" ? "frames" : "records";
    if (this.#kind === "frames") return this.#frame(value as RecordedFrame);
    if (typeof actor !== "string") throw new Error("this is neither a trace record nor a frame of the inspector");
    return this.#record(value as TraceRecord);
  }

  async end(path: string): Promise<Recording> {
    if (this.#kind === "unknown") throw new QuorateError("CONFIG", `${path} is empty: nothing was recorded`);
    for (const violation of this.#violations) this.#violation(violation);
    return {
      live: this.#live,
      cluster: this.#hello?.cluster ?? simulatedCluster,
      definitions: this.#definitions ?? (await earlierCharts(this.#named)),
    };
  }

  #frame(frame: RecordedFrame): void {
    if (this.#hello === null && frame.type !== "hello") throw new Error("it does not begin like a recording");
    switch (frame.type) {
      case "hello":
        if (frame.version !== streamVersion)
          throw new Error(`it is of version ${frame.version}, this inspector plays version ${streamVersion}`);
        this.#hello = frame;
        this.#live.isOfApplications = frame.cluster === "";
        return;
      case "definitions":
        this.#definitions = { ...frame, machines: chartsIn(frame) };
        return;
      case "snapshot":
        this.#live.retention.begin(frame.base);
        this.#live.chronicle.begin(frame.base);
        for (const entry of frame.entries) this.#live.restore(entry);
        return;
      case "delta":
        for (const entry of frame.entries) this.#live.restore(entry);
        return;
      case "facts":
        this.#live.adopt(frame);
        return;
    }
  }

  #record(record: TraceRecord): void {
    const named = this.#named.get(record.machine) ?? new Set();
    this.#named.set(record.machine, named);
    for (const part of [...record.after, ...record.transitions]) named.add(part);
    const sinceStartMs = this.#time.of(record);
    if (this.#startTime === 0) this.#startTime = record.at;
    while ((this.#violations[0]?.atMs ?? Infinity) < sinceStartMs) this.#violation(this.#violations.shift()!);
    this.#live.replay(record, this.#startTime + sinceStartMs);
  }

  #violation({ judge, what, atMs }: RecordedViolation): void {
    this.#live.note("violation", `${judge}: ${what}`, this.#startTime + Math.round(atMs));
  }
}

/**
 * What the simulator's clock showed when a record was written: nodes' wall clocks start apart, drift and jump, but most of
 * them are right at any moment. Records come in the order in which they were written.
 */
class CommonTime {
  readonly #starts = new Map<string, number>();
  readonly #last = new Map<string, { readonly elapsedMs: number; readonly index: number }>();
  #index = 0;
  #nowMs = 0;

  of({ node, at }: TraceRecord): number {
    this.#index += 1;
    const start = this.#starts.get(node) ?? at - this.#nowMs;
    this.#starts.set(node, start);
    this.#last.set(node, { elapsedMs: at - start, index: this.#index });
    const lately = [...this.#last.values()]
      .filter(({ index }) => this.#index - index < 300)
      .map(({ elapsedMs }) => elapsedMs)
      .sort((a, b) => a - b);
    this.#nowMs = Math.max(this.#nowMs, lately[lately.length >> 1] ?? 0);
    return this.#nowMs;
  }
}

/** The lines of a recording of everything that the inspector still has. */
export function* recordingLines(hello: HelloFrame, definitions: Definitions, live: LiveState): Generator<string> {
  const line = (frame: RecordedFrame): string => `${JSON.stringify(frame)}\n`;
  yield line({ ...hello, mode: "recording", controls: false, commands: [], counts: "" });
  yield line(definitions);
  const { serial, retention } = live;
  let isFirst = true;
  for (const { base, entries } of retention.all()) {
    const common = {
      serial: entries.at(-1)?.serial ?? serial,
      first: retention.first,
      link: "connected",
      entries,
    } as const;
    if (isFirst)
      yield line({ type: "snapshot", ...common, firstTime: retention.firstTime, base, moves: [], marks: [] });
    else yield line({ type: "delta", ...common });
    isFirst = false;
  }
  if (retention.first > 1)
    yield line({ type: "facts", chronicle: live.chronicle.data(), departures: live.departures.data() });
}
