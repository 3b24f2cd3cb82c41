/** All pages of one inspector and what they are told: entries as they come in small batches, and answers to their questions. */
import type { Clock, TimerHandle } from "#protocol/ports";
import type { Json } from "#protocol/trace";
import { type LiveState } from "./live-state.ts";
import type { PageLink } from "./page-link.ts";
import { isMilestone } from "../history/milestones.ts";
import type {
  AskWindow,
  Definitions,
  StreamEntry,
  Gap,
  LinkState,
  LogEntry,
  MachineCounts,
  NoteDetails,
  PageFrame,
  ServerFrame,
  SnapshotFrame,
} from "../history/stream.ts";
import { countWithoutTasks } from "../history/task-entries.ts";
import { PageFrameError, type Commands, runCommand } from "./commands.ts";
import { faultless, type Faults, faultsText } from "../cluster/faults.ts";

/** About two frames of a screen. */
const flushAfterMs = 25;
/** More records in one flush are thinned: milestones are kept, steps that stay become a number. */
const maxEntriesPerFlush = 400;
/** Without holes, for a page that opens. */
const tailEntries = 500;

export interface HubOptions {
  readonly live: LiveState;
  readonly clock: Clock;
  readonly commands: Commands;
  /** Whether values of keys may be shown. */
  readonly values: boolean;
  /** Of a file. */
  readonly counts?: Readonly<Record<string, MachineCounts>>;
}

export class Hub {
  readonly #options: HubOptions;
  readonly #pages = new Set<PageLink>();
  readonly #listeners = new Set<(entries: readonly StreamEntry[]) => void>();
  #pending: StreamEntry[] = [];
  #pendingCharts: Definitions | undefined;
  #timer: TimerHandle | null = null;
  #link: LinkState = "connected";

  constructor(options: HubOptions) {
    this.#options = options;
  }

  get live(): LiveState {
    return this.#options.live;
  }

  get pages(): ReadonlySet<PageLink> {
    return this.#pages;
  }

  set link(link: LinkState) {
    this.#link = link;
    this.#schedule();
  }

  addPage(page: PageLink): void {
    this.#pages.add(page);
  }

  removePage(page: PageLink): void {
    this.#pages.delete(page);
  }

  /** Sees every entry as it comes. @returns stops it. */
  listen(listener: (entries: readonly StreamEntry[]) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Runs `tick` again and again until the function that it returns is called. */
  every(ms: number, tick: () => void): () => void {
    const { clock } = this.#options;
    let timer: TimerHandle = null;
    const arm = (): void => {
      timer = clock.setTimer(() => {
        tick();
        arm();
      }, ms);
    };
    arm();
    return () => clock.clearTimer(timer);
  }

  /** Resolves after the process has done its other work. */
  pause(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.setTimer(resolve, 0));
  }

  /** Entries that `live` has made, for the pages. */
  add(entries: readonly StreamEntry[]): void {
    if (entries.length === 0) return;
    for (const listener of this.#listeners) listener(entries);
    if (this.#pages.size === 0) return;
    for (const entry of entries) this.#pending.push(entry);
    this.#schedule();
  }

  /** Publishes the faults that are in force, if they have changed. */
  setFaults(faults: Faults): void {
    const { live, clock } = this.#options;
    if (JSON.stringify(faults) === JSON.stringify(live.retention.world.faults ?? faultless)) return;
    this.add([live.note("faults", `faults in force: ${faultsText(faults) || "none"}`, clock.wall(), { faults })]);
  }

  /** Sends the charts before the next entries. Each frame has all charts, so only the last of a burst is sent. */
  broadcastSoon(frame: Definitions): void {
    if (this.#pages.size === 0 && this.#pendingCharts === undefined) return;
    this.#pendingCharts = frame;
    this.#schedule();
  }

  broadcast(frame: Definitions): void {
    this.#pendingCharts = undefined;
    for (const page of this.#pages) page.sendFrame(frame);
  }

  /** The pending entries go first, or a page that catches up would get them twice. */
  sendAlive(page: PageLink): void {
    this.flush();
    page.sendAlive(() => this.snapshot());
  }

  snapshot(): SnapshotFrame {
    const { live } = this.#options;
    const { base, entries } = live.retention.tail(tailEntries);
    return {
      type: "snapshot",
      serial: live.serial,
      first: live.retention.first,
      firstTime: live.retention.firstTime,
      link: this.#link,
      base,
      entries,
      moves: live.movesBefore(entries[0]?.serial ?? 0),
      marks: live.marks,
      departures: live.departures.data(),
    };
  }

  /** Answers a page's question. */
  answer(page: PageLink, frame: Exclude<PageFrame, { type: "layout" | "mermaid" | "search" }>): void {
    const { live, commands, clock, values, counts = {} } = this.#options;
    if (frame.type === "window") return page.sendFrame(this.#window(frame));
    if (frame.type === "chronicle")
      return page.sendFrame({ type: "chronicle", id: frame.id, view: live.chronicle.view(frame) });
    if (frame.type === "counts") {
      const machines = frame.of === "file" ? counts : live.coverage.all();
      return page.sendFrame({ type: "counts", id: frame.id, machines });
    }
    const done = (ok: boolean, result: Json, code = "", message = ""): ServerFrame => ({
      type: "done",
      id: frame.id,
      ok,
      result,
      code,
      message,
    });
    const noted = (text: string, details?: NoteDetails): void =>
      this.add([live.note("command", text, clock.wall(), details)]);
    void runCommand(commands, frame, values, noted).then(
      (result) => {
        const ended = commands.get(frame.name)?.ends?.(frame.args);
        if (ended !== undefined) this.add(live.ended(ended, clock.wall()));
        // A page must have the effects of its command before it reports that the command is done.
        if (commands.get(frame.name)?.changes === true) this.flush();
        page.sendFrame(done(true, result));
      },
      (error: unknown) => {
        const { code, message } = PageFrameError.of(error);
        page.sendFrame(done(false, null, code, message));
      },
    );
    return undefined;
  }

  close(): void {
    this.flush();
    for (const page of this.#pages) page.end();
    this.#pages.clear();
  }

  #window(ask: AskWindow): ServerFrame {
    const { retention } = this.#options.live;
    const serial = ask.serial ?? (ask.at === undefined ? 0 : retention.find(ask.at));
    const found = serial === 0 ? null : retention.around(serial);
    return found === null
      ? { type: "window", id: ask.id, serial: 0, base: { nodes: [], actors: [] }, entries: [] }
      : { type: "window", id: ask.id, serial, ...found };
  }

  #schedule(): void {
    this.#timer ??= this.#options.clock.setTimer(() => this.flush(), flushAfterMs);
  }

  /** Sends the pending entries to the pages now. */
  flush(): void {
    if (this.#timer === null) return;
    const { clock, live } = this.#options;
    clock.clearTimer(this.#timer);
    this.#timer = null;
    if (this.#pendingCharts !== undefined) this.broadcast(this.#pendingCharts);
    const entries = thin(this.#pending);
    this.#pending = [];
    const { serial } = live;
    const { first, firstTime } = live.retention;
    const { revision } = live.chronicle;
    const text = JSON.stringify({ type: "delta", serial, first, firstTime, revision, link: this.#link, entries });
    for (const page of this.#pages) page.sendDelta(text, entries, () => this.snapshot());
  }
}

/** Keeps what is no plain step, milestones, failures and each actor's last record; says how many others there were. */
export function thin(entries: readonly StreamEntry[]): readonly StreamEntry[] {
  if (countWithoutTasks(entries) <= maxEntriesPerFlush) return entries;
  const last = new Map<string, StreamEntry>();
  for (const entry of entries) if (entry.what === "record") last.set(entry.record.actor, entry);
  const kept: StreamEntry[] = [];
  const dropped = new Map<string, LogEntry>();
  for (const entry of entries) {
    if (entry.what !== "record") {
      kept.push(entry);
      continue;
    }
    const { actor, data } = entry.record;
    const before = dropped.get(actor)?.record.context;
    dropped.set(actor, entry);
    if (last.get(actor) !== entry && !("@error" in data) && !isMilestone(entry)) continue;
    dropped.delete(actor);
    kept.push(before === undefined ? entry : { ...(entry as LogEntry), before });
  }
  const { serial, time } = entries.at(-1)!;
  return [...kept, ...gapsOf(entries, kept).map((gap): StreamEntry => ({ serial, time, what: "gap", gap }))];
}

function gapsOf(all: readonly StreamEntry[], kept: readonly StreamEntry[]): Gap[] {
  const missed = new Map<string, number>();
  const add = (entries: readonly StreamEntry[], by: number): void => {
    for (const entry of entries) {
      if (entry.what === "record") missed.set(entry.record.node, (missed.get(entry.record.node) ?? 0) + by);
    }
  };
  add(all, 1);
  add(kept, -1);
  return [...missed].flatMap(([node, count]) => (count > 0 ? [{ node, missed: count, by: "inspector" as const }] : []));
}
