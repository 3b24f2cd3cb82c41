/** The page's state, as signals. The connection writes them, and components read them. */
import { reads } from "./reads.ts";
import { batch, computed, signal } from "@preact/signals";
import { isMessageRecord } from "../../cluster/causes.ts";
import { Knowledge } from "../../cluster/knowledge.ts";
import { StreamHistory } from "../../history/history.ts";
import { current, type Known, unknown } from "../../history/known.ts";
import { isMilestone, newestMilestones } from "../../history/milestones.ts";
import type {
  ActorNow,
  StreamEntry,
  LogEntry,
  TimelineMark,
  NodeNow,
  Opening,
  ServerFrame,
  SnapshotFrame,
} from "../../history/stream.ts";
import { markOf, InspectedState } from "../../history/world.ts";
import { steady } from "../widgets/memo.ts";
import { afterPaint } from "./pace.ts";
import { go, route } from "./route.ts";
import { tests } from "../application/tests.ts";
import { workbench } from "../workbench/workbench.ts";
import type { ChronicleView } from "../../episodes/chronicle-view.ts";
import { Departures } from "../../application/departures.ts";
import { conditionOf, faultless, type Faults, type NodeCondition } from "../../cluster/faults.ts";

/** The state of the connection, which determines the advice that the user gets. */
export type Phase = "connecting" | "open" | "unreachable" | "refused" | "full" | "outdated";

export const opening = JSON.parse(document.getElementById("opening")?.textContent ?? "") as Opening;
tests.value = opening.definitions.tests ?? null;
workbench.value = opening.definitions.workbench ?? null;

export const phase = signal<Phase>("connecting");
export const hello = signal(opening.hello);
export const link = signal<"connected" | "disconnected" | "closed">("connected");
export const charts = signal(opening.definitions.machines);
/** True once the page has heard the nodes for some seconds, in which each that runs has answered. */
export const isSettled = signal(false);
/** Records that the page or its server left out, since the page was opened. */
export const missed = signal(0);

/** Changes when the server's chronicle has. */
export const revision = signal(0);
/** The server's last answer about it. Panes read it through chronicle.ts. */
export const chronicled = signal<ChronicleView | null>(null);

/** The number of entries that the page keeps. It requests older ones from the server. */
const maxTail = 8000;
const maxMoves = 4000;
const maxMarks = 2000;

/** The newest entries. They are changed in place for speed, and `version` counts the changes. */
let tail = new StreamHistory({ nodes: [], actors: [] }, []);
let live = new InspectedState(opening.world);
let departures = new Departures();
let movesList: LogEntry[] = [];
let marksList: TimelineMark[] = [];
let newsCount = 0;
export const version = signal(0);
/** Counts the changes of `live`. Messages, which are most entries under load, do not change it. */
const liveVersion = signal(0);
/** Follows `version` at most ten times a second, for text that the user reads. */
export const slow = signal(0);
/** Follows `version` once a second, for overviews. */
export const calm = signal(0);
/** Changes with `slow`, but only after moves, notes, gaps, and nodes that come or go. */
export const news = signal(0);
let slowAt = -Infinity;
let calmAt = -Infinity;
/** The time of the last change of a replica's state. */
let movedAt = -Infinity;

function renew(now: number): void {
  // The update of lists waits until the chart has shown an election, but at most 750 ms.
  if (now - movedAt < 250 && now - slowAt < 750) return;
  if (now - slowAt >= 100 || now - calmAt >= 1000) {
    slowAt = now;
    slow.value = version.peek();
    news.value = newsCount;
  }
  if (now - calmAt >= 1000) {
    calmAt = now;
    calm.value = version.peek();
  }
}

// This timer shows the last change even if no further one follows.
setInterval(() => {
  if (!isScheduled && calm.peek() !== version.peek()) batch(() => renew(performance.now()));
}, 250);

/** The oldest entry that the server still has, and its time. */
export const first = signal({ serial: 0, time: 0 });

/** The range of older entries that the server has sent on request. */
const past = signal<StreamHistory | null>(null);

// ------------------------------------------------------------------------------------------------------------- moments

/** The serial of the selected entry, or null for the live state. */
export const cursor = signal<number | null>(null);

export const isLive = computed(() => cursor.value === null);

export function tailEntries(): readonly StreamEntry[] {
  return tail.entries;
}

export const lastSerial = computed(() => {
  reads(version.value);
  return tail.last;
});

/** Under load the page's own entries have holes, and only the server has what was in them. */
function historyOf(serial: number): StreamHistory | null {
  if (tail.entries[tail.indexOf(serial)]?.serial === serial) return tail;
  const piece = past.value;
  return piece?.has(serial) === true ? piece : null;
}

/** Whether the page has the entries of the selected moment. If not, it has requested them from the server. */
export const isHere = computed(() => {
  reads(version.value);
  return cursor.value === null || historyOf(cursor.value) !== null;
});

/** The entries around the selected moment, without gaps other than those that the server reports. */
export const stretch = computed<readonly StreamEntry[]>(() => {
  reads(version.value);
  const at = cursor.value;
  return (at === null ? tail : (historyOf(at) ?? tail)).entries;
});

/** A copy of `stretch` that is renewed at most ten times a second, as a new array. */
export const slowStretch = computed<readonly StreamEntry[]>(() => {
  reads(slow.value);
  const at = cursor.value;
  reads(past.value);
  return [...(at === null ? tail : (historyOf(at) ?? tail)).entries];
});

export const selected = computed<StreamEntry | null>(() => {
  reads(version.value);
  const at = cursor.value;
  if (at === null) return null;
  const history = historyOf(at);
  return history?.entries[history.indexOf(at)] ?? movesList.find(({ serial }) => serial === at) ?? null;
});

interface ShownState {
  readonly nodes: ReadonlyMap<string, NodeNow>;
  readonly actors: ReadonlyMap<string, ActorNow>;
  readonly remembered: readonly ActorNow[];
  readonly faults: Faults;
  readonly isCut: boolean;
}

/** The displayed state: the live one, or that right after the selected entry. */
export const world = computed<ShownState>(() => {
  const at = cursor.value;
  reads(at === null ? liveVersion.value : version.value);
  const shownWorld = at === null ? live : (historyOf(at)?.worldAt(at) ?? tail.worldAt(at));
  return {
    nodes: new Map(shownWorld.nodes),
    actors: new Map(shownWorld.actors),
    remembered: shownWorld.remembered,
    faults: faultsOf(shownWorld),
    isCut: shownWorld.isCut,
  };
});

const nodeList = steady(() => [...world.value.nodes]);
export const nodes = computed(() => new Map(nodeList.value));

/** A node that is heard is not dead, even if `quorate up` has killed it: somebody has started it by hand. */
function faultsOf({ faults: published = faultless, nodes: heard }: InspectedState): Faults {
  return { ...published, dead: published.dead.filter((node) => heard.get(node)?.state !== "live") };
}

/** The faults in force at the displayed moment. */
export const faults = steady(() => world.value.faults);

/** The faults in force now. The controls act on the present, whichever moment is displayed. */
export const presentFaults = steady(() => {
  reads(liveVersion.value);
  return faultsOf(live);
});

export function nodeCondition(node: string): NodeCondition {
  const condition = conditionOf(faults.value, node, nodes.value.get(node)?.state === "live");
  const isAwaited = isCutOff.value || (!nodes.value.has(node) && isLive.value && !isSettled.value);
  return condition === "gone" && isAwaited ? "not known" : condition;
}

/** What the live page keeps of the actors of applications that have gone. */
export const departed = computed(() => {
  const { actors } = world.value;
  return isLive.value
    ? { actors: departures.beside(actors), failures: departures.failures }
    : { actors: [], failures: [] };
});

/** All moves and other milestones that the page has, oldest first. */
export const moves = computed<readonly LogEntry[]>(() => {
  reads(news.value);
  return [...movesList];
});

/**
 * Returns the context that an entry's actor had before it. Each stretch begins with the last snapshot of every actor, so
 * this does not depend on how long the actor has rested.
 */
export function actorBefore(entry: LogEntry): Known<Pick<ActorNow, "context" | "lastStep">> {
  const history = historyOf(entry.serial);
  if (history === null) return unknown("yet");
  const actor = history.worldAt(entry.serial - 1).actors.get(entry.record.actor);
  if (entry.before !== undefined) return current({ context: entry.before, lastStep: null });
  return actor === undefined ? unknown("before the actor's first report") : current(actor);
}

export const marks = computed<readonly TimelineMark[]>(() => {
  reads(calm.value, hello.value, phase.value);
  return marksList.slice(-maxMarks);
});

/** The time of the selected entry, or else that of the newest one. */
export const shownTime = computed(() => selected.value?.time ?? tailTime());

function tailTime(): number {
  reads(version.value);
  return tail.entries.at(-1)?.time ?? 0;
}

// -------------------------------------------------------------------------------------------------------------- moving

/** Returns the name of an entry in the page's address. */
function nameOf(entry: StreamEntry): string {
  if (entry.what !== "record") return `entry:${entry.serial}`;
  return `${entry.record.node}:${entry.record.boot}:${entry.record.n}`;
}

/**
 * The moment in the address that this page has last gone to. A different one was typed, or comes from the browser's
 * history.
 */
let ownAt = route.peek().at;

function name(at: string | null): void {
  ownAt = at;
  go({ at }, true);
}

export function look(entry: StreamEntry): void {
  pastProblem.value = "";
  if (historyOf(entry.serial) === null) fetchPast({ serial: entry.serial });
  cursor.value = entry.serial;
  name(nameOf(entry));
}

export function lookAt(serial: number): void {
  const history = historyOf(serial);
  const entry = history?.entries[history.indexOf(serial)];
  if (entry !== undefined) return look(entry);
  cursor.value = serial;
  fetchPast({ serial });
  return name(`entry:${serial}`);
}

export function lookNow(): void {
  cursor.value = null;
  past.value = null;
  pastProblem.value = "";
  name(null);
}

type AskPast = (
  what: { serial: number } | { at: { node: string; boot: string; n: number } },
) => Promise<{ readonly serial: number; readonly history: StreamHistory } | null>;

let askPast: AskPast = () => Promise.resolve(null);
/** Registers the function that requests older entries. The connection calls it. */
export function useServer(ask: AskPast): void {
  askPast = ask;
}

/** The reason why the requested entries cannot be shown. It is empty if they are shown or still awaited. */
export const pastProblem = signal("");

function fetchPast(what: Parameters<AskPast>[0]): void {
  pastProblem.value = "";
  askPast(what).then(
    (found) => {
      if (found === null) {
        lookNow();
        pastProblem.value = "The inspector no longer has that moment, so the page shows the newest one.";
      } else past.value = found.history;
      if (found !== null && "at" in what) cursor.value = found.serial;
    },
    (error: unknown) => (pastProblem.value = error instanceof Error ? error.message : String(error)),
  );
}

/** Selects the moment that the address names, once the server can be asked for it. */
function lookAtRoute(): void {
  const { at } = route.peek();
  if (at === null) return;
  const [node = "", boot = "", number = ""] = at.split(":");
  if (node === "entry") return lookAt(Number(boot));
  const here = tail.entries.find(
    (entry) =>
      entry.what === "record" &&
      entry.record.n === Number(number) &&
      entry.record.node === node &&
      entry.record.boot === boot,
  );
  if (here !== undefined) cursor.value = here.serial;
  else fetchPast({ at: { node, boot, n: Number(number) } });
}

route.subscribe(({ at }) => {
  pastProblem.value = "";
  if (at === null && cursor.peek() !== null) cursor.value = null;
  if (at === ownAt) return;
  ownAt = at;
  lookAtRoute();
});

// -------------------------------------------------------------------------------------------------------------- frames

let queue: ServerFrame[] = [];
let isScheduled = false;

/** How long the last change took to apply. Layout, paint and lists take about twice as long again. */
let costMs = 0;
let appliedAt = -Infinity;
/** The maximum share of time for applying changes. A slow machine updates less often, and stays responsive. */
const share = 0.04;
const longestWaitMs = 1000;

/**
 * Queues a frame. Frames are applied in batches, and less often if a batch takes long, which bounds the rendering work.
 */
export function take(frame: ServerFrame): void {
  // Only deltas are frequent, so all other frames are applied without delay.
  if (frame.type !== "alive") queue.push(frame);
  if (frame.type !== "delta") return queue.length > 0 ? run() : undefined;
  if (isScheduled) return;
  isScheduled = true;
  setTimeout(
    run,
    document.hidden ? longestWaitMs : Math.min(longestWaitMs, appliedAt + costMs / share - performance.now()),
  );
  return undefined;
}

/** Applies the queued frames now, so that the page shows the effects of a command together with its result. */
export function catchUp(): void {
  if (queue.length > 0) run();
}

function run(): void {
  isScheduled = false;
  const frames = queue;
  queue = [];
  appliedAt = performance.now();
  const began = appliedAt;
  batch(() => {
    apply(frames);
    if (!frames.some(({ type }) => type === "snapshot")) return;
    calmAt = slowAt = -Infinity;
    renew(began);
  });
  if (frames.at(-1)?.type !== "delta") return;
  // The chart is painted first. Lists follow in a task of their own, so that no task is long.
  afterPaint(() => batch(() => renew(began)));
  queueMicrotask(() => (costMs = performance.now() - began));
}

function apply(frames: readonly ServerFrame[]): void {
  for (const frame of frames) {
    if (frame.type === "hello") hello.value = frame;
    else if (frame.type === "definitions")
      [charts.value, tests.value, workbench.value] = [frame.machines, frame.tests ?? null, frame.workbench ?? null];
    else if (frame.type === "snapshot") takeSnapshot(frame);
    else if (frame.type === "delta") {
      link.value = frame.link;
      revision.value = frame.revision ?? 0;
      if (frame.first !== first.peek().serial)
        first.value = { serial: frame.first, time: frame.firstTime ?? first.peek().time };
      for (const entry of frame.entries) takeEntry(entry);
    }
  }
  tail.trim(maxTail);
  version.value += 1;
  if (frames.some((frame) => frame.type === "snapshot")) lookAtRoute();
}

function takeSnapshot(frame: SnapshotFrame): void {
  link.value = frame.link;
  first.value = { serial: frame.first, time: frame.firstTime };
  tail = new StreamHistory(frame.base, frame.entries);
  live = new InspectedState(frame.base);
  departures = new Departures(frame.departures);
  for (const entry of frame.entries) live.take(entry);
  revision.value = -frame.serial;
  liveVersion.value += 1;
  movesList = [...frame.moves, ...frame.entries.filter(isMilestone)];
  marksList = [...frame.marks];
  newsCount += 1;
  for (const entry of frame.entries)
    if (entry.what === "gap" && entry.gap.by === "page") missed.value += entry.gap.missed;
}

function advance(entry: StreamEntry): void {
  if (hello.peek().cluster === "") departures.take(entry, live.actors);
  live.take(entry);
}

function takeEntry(entry: StreamEntry): void {
  // An entry that a snapshot already had may arrive again. A gap has the serial of the entry before it.
  if (entry.serial < tail.last || (entry.serial === tail.last && entry.what !== "gap")) return;
  if (entry.what === "gap") missed.value += entry.gap.missed;
  const before = tail.entries.at(-1);
  if (
    entry.what === "gap" &&
    before?.what === "gap" &&
    before.gap.node === entry.gap.node &&
    before.gap.by === entry.gap.by
  )
    return;
  tail.push(entry);
  advance(entry);
  if (!isMessageRecord(entry)) liveVersion.value += 1;
  if (entry.what !== "record" || isMilestone(entry)) newsCount += 1;
  if (isMilestone(entry)) {
    if (entry.record.machine === "peer") movedAt = performance.now();
    movesList.push(entry);
    if (movesList.length > 2 * maxMoves) movesList = newestMilestones(movesList, maxMoves);
  }
  const mark = markOf(entry);
  if (mark === null || (mark.kind === "gap" && marksList.at(-1)?.kind === "gap")) return;
  marksList.push(mark);
  if (marksList.length > 2 * maxMarks) marksList = marksList.slice(-maxMarks);
}

/** Clears the live state after the connection is lost. The received entries are kept. */
export function forgetWorld(): void {
  catchUp();
  // A program that serves its own page takes the connection with it when it crashes.
  for (const node of live.nodes.values())
    advance({ what: "node", node: { ...node, state: "gone" }, serial: tail.last, time: Date.now() });
  live = new InspectedState({ nodes: [], actors: [], remembered: live.remembered });
  liveVersion.value += 1;
}

/** What the page lacks to hear the nodes now. Their silence then says nothing about them. */
export const lacks = computed(() => {
  if (phase.value !== "open" && phase.value !== "connecting") return "the inspector";
  return hello.value.mode === "live" && link.value !== "connected" ? "NATS" : "";
});

/** Whether nothing is known of the displayed moment. */
export const isCutOff = computed(() => isLive.value && lacks.value !== "");

export const knowledge = computed(
  () =>
    new Knowledge({
      ...world.value,
      lacks: isCutOff.value ? lacks.value : "",
      isSettled: isLive.value && (isSettled.value || hello.value.mode === "recording"),
    }),
);
