/** Turns what nodes stream into entries, in the order of arrival: which node lives, what is new, what was left out. */
import type { Batch } from "#protocol/ports";
import type { TraceBatch } from "#protocol/messages";
import type { TraceRecord } from "#protocol/trace";
import { Departures } from "../application/departures.ts";
import { Chronicle, type ChronicleData } from "../episodes/chronicle.ts";
import { TraceCounts } from "../history/counts.ts";
import { isMilestone, newestMilestones } from "../history/milestones.ts";
import { Retention } from "../history/retention.ts";
import type {
  DeparturesData,
  StreamEntry,
  Gap,
  LogEntry,
  TimelineMark,
  NodeNow,
  NoteDetails,
  NoteEntry,
} from "../history/stream.ts";
import { markOf } from "../history/world.ts";
import { Responses } from "./responses.ts";

/** A watched node sends a batch, if an empty one, at least each second: this long without one and it is gone. */
export const silenceMs = 2500;

const maxNodes = 256;
const maxRetiredBoots = 8;
const maxMarks = 2000;
const maxMoves = 2000;

interface LiveNode {
  boot: string;
  /** A node is `awaited` if it was live when a watch lapsed, and has not answered the next one yet. */
  state: NodeNow["state"] | "awaited";
  seenAt: number;
  /** Highest record number seen of this boot; 0 before the first. */
  lastN: number;
  /** Boots that ended: their late batches are ignored. */
  readonly retired: string[];
}

/** Each kind of entry without its place. */
type Fresh =
  | Pick<LogEntry, "what" | "record">
  | { readonly what: "node"; readonly node: NodeNow }
  | { readonly what: "gap"; readonly gap: Gap }
  | Omit<NoteEntry, "serial" | "time">;

export class LiveState {
  readonly retention: Retention;
  readonly coverage = new TraceCounts();
  /** Applications have departures, and a cluster has a chronicle. */
  isOfApplications = false;
  departures = new Departures();
  chronicle: Chronicle;
  readonly #responses = new Responses();
  readonly #nodes = new Map<string, LiveNode>();
  #moves: LogEntry[] = [];
  #marks: TimelineMark[] = [];
  #serial = 0;

  constructor(capacity?: number) {
    this.retention = new Retention(capacity);
    this.chronicle = new Chronicle(this.retention.world, () => this.#marks);
  }

  /** Takes what the server of a recording knew at its end, in place of what the entries of the recording tell. */
  adopt({ chronicle, departures }: { readonly chronicle: ChronicleData; readonly departures: DeparturesData }): void {
    this.chronicle = new Chronicle(this.retention.world, () => this.#marks);
    this.chronicle.restore(chronicle);
    this.departures = new Departures(departures);
  }

  get serial(): number {
    return this.#serial;
  }

  get marks(): readonly TimelineMark[] {
    return this.#marks.slice(-maxMarks);
  }

  /** The newest milestones before a serial. */
  movesBefore(serial: number): LogEntry[] {
    return newestMilestones(
      this.#moves.filter((entry) => entry.serial < serial),
      maxMoves,
    );
  }

  /** Takes a node's batch in. Batches that claim another sender's name are ignored. */
  apply(batch: Batch, now: number, wall: number): StreamEntry[] {
    return batch.messages
      .filter((message) => message.type === "trace")
      .filter((message) => message.node === batch.sender)
      .flatMap((message) => this.#applyTrace(message, now, wall));
  }

  /** A record of a recording: in order, and said once. */
  replay(record: TraceRecord, time: number, run?: string): StreamEntry[] {
    const known = this.retention.world.nodes.get(record.node);
    const node: NodeNow = { node: record.node, boot: record.boot, state: "live", ...(run !== undefined && { run }) };
    const isNews = known?.boot !== record.boot || known.state === "gone";
    return [...(isNews ? [this.add({ what: "node", node }, time)] : []), ...this.#take(record, time)];
  }

  note(kind: NoteEntry["kind"], text: string, wall: number, details: NoteDetails = {}): StreamEntry {
    return this.add({ what: "note", kind, text, ...details }, wall);
  }

  /** Takes an entry of a recording as it was. */
  restore(entry: StreamEntry): void {
    this.#serial = Math.max(this.#serial, entry.serial);
    if (entry.what === "record") this.coverage.take(entry.record);
    this.#keep(entry.what === "record" ? { ...entry, record: this.#responses.complete(entry.record) } : entry);
  }

  #applyTrace(batch: TraceBatch, now: number, wall: number): StreamEntry[] {
    const known = this.#nodes.get(batch.node);
    if (known === undefined && this.#nodes.size >= maxNodes) return [];
    if (known?.retired.includes(batch.boot) === true) return [];
    const entry: LiveNode = known ?? { boot: "", state: "gone", seenAt: now, lastN: 0, retired: [] };
    this.#nodes.set(batch.node, entry);
    const isNews = entry.boot !== batch.boot || entry.state !== "live";
    if (entry.boot !== batch.boot) {
      if (entry.boot !== "") entry.retired.push(entry.boot);
      entry.retired.splice(0, entry.retired.length - maxRetiredBoots);
      entry.boot = batch.boot;
      entry.lastN = 0;
    }
    entry.state = "live";
    entry.seenAt = now;

    const entries: StreamEntry[] = [];
    if (isNews) {
      const node: NodeNow = { node: batch.node, boot: batch.boot, state: "live" };
      entries.push(this.add({ what: "node", node }, wall));
    }
    if (batch.gap > 0) {
      entries.push(this.add({ what: "gap", gap: { node: batch.node, missed: batch.gap, by: "node" } }, wall));
    }
    for (const record of batch.records) {
      if (record.n <= entry.lastN || record.node !== batch.node || record.boot !== batch.boot) continue;
      entry.lastN = record.n;
      entries.push(...this.#take(record, wall));
    }
    return entries;
  }

  /** Nodes answer each renewal of a watch with where everything is: news only when it is. */
  #take(record: TraceRecord, time: number): StreamEntry[] {
    if (record.kind === "snapshot" && this.retention.world.knows({ record })) return [];
    this.coverage.take(record);
    return [this.add({ what: "record", record: this.#responses.complete(record) }, time)];
  }

  /** Gives an entry its place. */
  add(fresh: Fresh, time: number): StreamEntry {
    this.#serial += 1;
    const entry: StreamEntry = { serial: this.#serial, time, ...fresh };
    this.#keep(entry);
    return entry;
  }

  #keep(entry: StreamEntry): void {
    const mark = markOf(entry);
    if (mark !== null && this.#marks.push(mark) > 2 * maxMarks) this.#marks = this.#marks.slice(-maxMarks);
    if (isMilestone(entry) && this.#moves.push(entry) > 2 * maxMoves)
      this.#moves = newestMilestones(this.#moves, maxMoves);
    // Both read the world before the entry.
    if (this.isOfApplications) this.departures.take(entry, this.retention.world.actors);
    else this.chronicle.take(entry);
    this.retention.push(entry);
  }

  /** Nodes not heard for too long are gone, and their actors with them. */
  checkSilence(now: number, wall: number): StreamEntry[] {
    return this.#retire((entry) => now - entry.seenAt > silenceMs, wall);
  }

  /** The node's process is known to have ended. What it sent last does not bring it back. */
  ended(node: string, wall: number): StreamEntry[] {
    const known = this.#nodes.get(node);
    if (known?.retired.includes(known.boot) === false) known.retired.push(known.boot);
    return this.#retire((entry) => entry === known, wall);
  }

  /** The bus says that no node listens. */
  allGone(wall: number): StreamEntry[] {
    return this.#retire(() => true, wall);
  }

  /**
   * Forgets where the actors are, because a watch has lapsed or NATS is lost. Nobody can ask the nodes meanwhile, so their
   * silence counts only from the last call of this.
   */
  forgetActors(now: number, wall: number, text = "the trace resumes after a time without an open page"): StreamEntry[] {
    const wasKnown = [...this.#nodes.values()].some(({ state }) => state === "live");
    for (const [name, node] of this.#nodes)
      if (node.state === "gone") this.#nodes.delete(name);
      else this.#nodes.set(name, { ...node, state: "awaited", seenAt: now });
    return wasKnown ? [this.note("lapse", text, wall)] : [];
  }

  #retire(isGone: (entry: LiveNode) => boolean, wall: number): StreamEntry[] {
    const entries: StreamEntry[] = [];
    for (const [node, entry] of this.#nodes) {
      if (entry.state === "gone" || !isGone(entry)) continue;
      entry.state = "gone";
      entries.push(this.add({ what: "node", node: { node, boot: entry.boot, state: "gone" } }, wall));
    }
    return entries;
  }
}
