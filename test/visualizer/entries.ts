/** Entries as tests write them. */
import type { TraceRecord } from "#protocol/trace";
import { faultless, type Faults } from "#visualizer/cluster/faults";
import type { ChronicleView } from "#visualizer/episodes/chronicle-view";
import type { Episode } from "#visualizer/episodes/episode";
import type { StreamEntry, LogEntry, NodeEntry, NoteDetails, NoteEntry } from "#visualizer/history/stream";
import { LiveState } from "#visualizer/server/live-state";

export class Script {
  readonly entries: StreamEntry[] = [];
  readonly #n = new Map<string, number>();

  record(node: string, part: Partial<TraceRecord> = {}): LogEntry {
    const n = (this.#n.get(node) ?? 0) + 1;
    this.#n.set(node, n);
    const serial = this.entries.length + 1;
    const record: TraceRecord = {
      node,
      boot: `${node}-1`,
      n,
      at: 1000 + serial,
      actor: `peer:demo/${node}`,
      machine: "peer",
      kind: "step",
      event: "e",
      data: {},
      transitions: [],
      before: ["probe.asking"],
      after: ["probe.asking"],
      effects: [],
      cause: "",
      context: {},
      ...part,
    };
    const entry: LogEntry = { serial, time: 1000 + serial, what: "record", record };
    this.entries.push(entry);
    return entry;
  }

  move(node: string, before: string, after: string, part: Partial<TraceRecord> = {}): LogEntry {
    return this.record(node, { before: [before], after: [after], ...part });
  }

  /** A K/V message that arrived at `node`. */
  message(node: string, event: string, data: TraceRecord["data"]): LogEntry {
    return this.record(node, {
      actor: `messages:${node}`,
      machine: "messages",
      event,
      data: { ensemble: "demo", ...data },
      before: [],
      after: [],
      cause: `${String(data["from"] as string)}:${String(data["req"] as number)}`,
    });
  }

  live(node: string): StreamEntry {
    return this.#other({ what: "node", node: { node, boot: `${node}-1`, state: "live" } });
  }

  gone(node: string): StreamEntry {
    return this.#other({ what: "node", node: { node, boot: `${node}-1`, state: "gone" } });
  }

  /** The status of something that has no chart, such as `leaders:n1`. */
  report(node: string, kind: string, context: TraceRecord["context"]): LogEntry {
    return this.record(node, {
      actor: `${kind}:${node}`,
      machine: "locks",
      kind: "snapshot",
      before: [],
      after: [],
      context,
    });
  }

  note(text: string, details: NoteDetails = {}): StreamEntry {
    return this.#other({ what: "note", kind: "command", text, ...details });
  }

  faults(faults: Partial<Faults>): StreamEntry {
    return this.#other({ what: "note", kind: "faults", text: "", faults: { ...faultless, ...faults } });
  }

  lapse(): StreamEntry {
    return this.#other({ what: "note", kind: "lapse", text: "" });
  }

  /** Returns a server that has heard the entries. */
  heard(capacity?: number): LiveState {
    const live = new LiveState(capacity);
    for (const entry of this.entries) live.restore(entry);
    return live;
  }

  /** The server's episodes, newest first. */
  get episodes(): Episode[] {
    return this.heard().chronicle.episodes.all.sort((a, b) => b.end.serial - a.end.serial);
  }

  /** What a page that shows `demo` is told. */
  get told(): ChronicleView {
    return this.heard().chronicle.view({ ensemble: "demo", have: [] });
  }

  #other(part: Omit<NodeEntry, "serial" | "time"> | Omit<NoteEntry, "serial" | "time">): StreamEntry {
    const serial = this.entries.length + 1;
    const entry: StreamEntry = { serial, time: 1000 + serial, ...part };
    this.entries.push(entry);
    return entry;
  }
}
