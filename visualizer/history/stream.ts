/**
 * What the inspector's server and a page tell each other over the WebSocket, as JSON. The server: `hello`, `definitions`,
 * `snapshot`, then `delta`s for as long as the page is open; the page: questions, each answered by a frame with its `id`.
 * A recording is the same frames, one a line.
 */
import type { Json, TraceRecord } from "#protocol/trace";
import type { ChartDefinition } from "../chart/definition.ts";
import type { ChartView, Drawing } from "../chart/drawing.ts";
import type { WorkbenchView } from "../workbench/page-protocol.ts";
import type { Faults } from "../cluster/faults.ts";

export const streamVersion = 2;

/** What the page calls the cluster in a recording of the simulator. */
export const simulatedCluster = "recording";

/** The command with which the page asks for the verdict on the cluster. */
export const healthCommand = "cluster.health";

/** WebSocket close codes with a meaning of their own. */
export const closeCodes = { tooManyPages: 4001, malformed: 4003 } as const;

/** Whether the inspector itself reaches the cluster. */
export type LinkState = "connected" | "disconnected" | "closed";

// ------------------------------------------------------------------------------------------------------------- entries

interface EntryBase {
  /** Place in the order of arrival at this inspector. */
  readonly serial: number;
  /** When it arrived there, milliseconds since 1970; in a recording of the simulator, the time that its clocks agree on. */
  readonly time: number;
}

/** A trace record. */
export interface LogEntry extends EntryBase {
  readonly what: "record";
  readonly record: TraceRecord;
  /** The actor's context before this record, if the record that had it was left out of a burst. */
  readonly before?: TraceRecord["context"];
  /** In the answer to a search: what has become of each message that the step has sent. */
  readonly fates?: readonly Fate[];
}

/** `taken`: a step of the receiver names the message. `answered`: none does, but a reply has come. */
export type Fate = "taken" | "answered" | "unseen";

/** The actors of an application that it does not report, because it has too many. */
export interface Unlisted {
  readonly running: number;
  readonly finished: number;
}

/** A node appeared, was restarted or went. A node that went takes its actors with it. */
export interface NodeEntry extends EntryBase {
  readonly what: "node";
  readonly node: NodeNow;
}

/** Records that are not here: never left out in silence. */
export interface GapEntry extends EntryBase {
  readonly what: "gap";
  readonly gap: Gap;
}

/** How the put or get of a button of the page has ended for its client. */
export interface PutOutcome {
  /** A put has none. */
  readonly op?: "get";
  readonly ensemble: string;
  readonly key: string;
  /** `ok`, or the code of the error. */
  readonly code: string;
  readonly message: string;
  readonly tookMs: number;
}

/** What a note and its mark carry beside their text. */
export interface NoteDetails {
  /** All faults that are in force from now on, in a note of the kind `faults`. */
  readonly faults?: Faults;
  readonly put?: PutOutcome;
  /** In a note of the kind `unlisted`. */
  readonly unlisted?: Unlisted & { readonly node: string };
}

/** What a judge found in a recording, or a person did with the page's controls. */
export interface NoteEntry extends EntryBase, NoteDetails {
  readonly what: "note";
  /** At a `lapse` the trace has a hole, because nobody watched or NATS was lost. Nothing is known of the nodes that were live. */
  readonly kind: "violation" | "command" | "faults" | "lapse" | "unlisted";
  readonly text: string;
}

export type StreamEntry = LogEntry | NodeEntry | GapEntry | NoteEntry;

export interface Gap {
  readonly node: string;
  readonly missed: number;
  /** `node`: the node left them out; `inspector`: too many to show at once, kept by the server; `page`: the page read too slowly. */
  readonly by: "node" | "inspector" | "page";
}

// --------------------------------------------------------------------------------------------------------------- world

export interface NodeNow {
  readonly node: string;
  readonly boot: string;
  /** `gone` after `silenceMs` without a sign of life. */
  readonly state: "live" | "gone";
  /** Names an application's process or page load, which can connect several times. Absent up to release 0.10.0. */
  readonly run?: string | undefined;
  readonly unlisted?: Unlisted;
}

/** Where one actor is. */
export interface ActorNow {
  readonly actor: string;
  readonly machine: string;
  readonly node: string;
  /** State paths, see TraceRecord. */
  readonly at: readonly string[];
  readonly context: TraceRecord["context"];
  /** The last record that changed its state or, without one, null. */
  readonly lastMove: LogEntry | null;
  /** Its last record of all but snapshots, or null. */
  readonly lastStep: LogEntry | null;
}

/** Everything that is known at one moment. */
export interface WorldData {
  readonly nodes: readonly NodeNow[];
  readonly actors: readonly ActorNow[];
  /** Absent until `quorate up` has reported a fault. */
  readonly faults?: Faults;
  /** The last reports of silent nodes on the cluster's members. Absent up to release 0.9.0. */
  readonly remembered?: readonly ActorNow[];
  /** Whether actors are missing, because there were too many. */
  readonly isCut?: boolean;
}

/** What is kept of the actors of applications that have gone. */
export interface DeparturesData {
  readonly actors: readonly ActorNow[];
  readonly failures: readonly LogEntry[];
  /** The last `NodeNow.run` of each application. */
  readonly runs: readonly (readonly [node: string, run: string])[];
}

/** A moment worth finding again on the timeline. */
export interface TimelineMark extends NoteDetails {
  readonly serial: number;
  readonly time: number;
  readonly kind: "leader" | "node" | "gap" | Exclude<NoteEntry["kind"], "lapse" | "unlisted">;
  readonly text: string;
  /** The ensemble it belongs to; empty for nobody's. */
  readonly group: string;
}

// ------------------------------------------------------------------------------------------------- from server to page

export interface HelloFrame {
  readonly type: "hello";
  readonly version: number;
  /** Empty when applications are shown. */
  readonly cluster: string;
  /** `recording`: nothing more will come than what the snapshot says. */
  readonly mode: "live" | "recording";
  /** Whether the server takes commands that change something; false means read-only. */
  readonly controls: boolean;
  /** Commands that it takes, see `CommandFrame`. */
  readonly commands: readonly string[];
  /** Whether values of keys are shown. */
  readonly values: boolean;
  /** The file of counts that it was given; empty for none. */
  readonly counts: string;
  /** Absent if the nodes do not talk over NATS. */
  readonly subjects?: SubjectPatterns;
}

/** The NATS subjects of a cluster. `<node>` stands for the receiver. */
export interface SubjectPatterns {
  readonly peer: string;
  readonly gossip: string;
  readonly client: string;
  /** A node's requests to the root ensemble. */
  readonly root: string;
  readonly reply: string;
}

export interface MachineChart {
  readonly name: string;
  readonly definition: ChartDefinition;
  /** What each state is for, by its path. The root has the empty path. Only the charts of a cluster have these. */
  readonly purposes?: Readonly<Record<string, string>>;
}

export interface Definitions {
  readonly type: "definitions";
  readonly machines: readonly MachineChart[];
  /** Instead of a cluster, the page then plays these tests of the one machine. */
  readonly tests?: PlannedTests;
  /** Present if the page simulates the one machine of a source file. */
  readonly workbench?: WorkbenchView;
}

/** What `quorate coverage --report recording` writes. */
export interface PlannedTests {
  readonly list: readonly PlannedTest[];
  /** How often they take each transition. */
  readonly counts: MachineCounts;
  /** What they do not cover, and why. */
  readonly missing: readonly { readonly id: string; readonly reason: string }[];
}

export interface PlannedTest {
  readonly title: string;
  /** The first is the start. */
  readonly steps: readonly PlannedStep[];
}

export interface PlannedStep {
  /** What the test does, in words: `push:strong`, `500 ms`. */
  readonly called: string;
  readonly event: string;
  /** The type of a sent event that guards have refused. Recordings up to 0.10.0 lack it. */
  readonly refused?: string;
  /** Innermost active states afterwards. */
  readonly states: readonly string[];
  /** Ids of transitions. */
  readonly taken: readonly string[];
  /** What the chart asked for, and what has changed in its context: as code. */
  readonly does: readonly string[];
  readonly now: Readonly<Record<string, string>>;
}

/** Everything up to `serial`. Replaces what the page knows. */
export interface SnapshotFrame {
  readonly type: "snapshot";
  readonly serial: number;
  /** The oldest entry that the server still has. */
  readonly first: number;
  readonly firstTime: number;
  readonly link: LinkState;
  /** The world before the first of `entries`. */
  readonly base: WorldData;
  /** The newest entries, without holes. */
  readonly entries: readonly StreamEntry[];
  /** The milestones before those, which the log shows until its search has ended. */
  readonly moves: readonly LogEntry[];
  readonly marks: readonly TimelineMark[];
  /** The actors of applications that have gone, as of `serial`. */
  readonly departures?: DeparturesData;
}

export interface Delta {
  readonly type: "delta";
  readonly serial: number;
  readonly first: number;
  /** The time of the entry `first`. Recordings do not have it. */
  readonly firstTime?: number;
  /** Rises when the chronicle has changed. Recordings do not have it. */
  readonly revision?: number;
  readonly link: LinkState;
  readonly entries: readonly StreamEntry[];
}

/** Sent each second when nothing else is, so that a page knows a dead connection from a quiet cluster. */
export interface Alive {
  readonly type: "alive";
}

/** A piece of the past. */
export interface Window {
  readonly type: "window";
  readonly id: number;
  /** The entry that was asked for; 0 when the server does not have it (any more). */
  readonly serial: number;
  readonly base: WorldData;
  readonly entries: readonly StreamEntry[];
}

/** The answer to `AskSearch`. */
export interface Found {
  readonly type: "search";
  readonly id: number;
  /** The last entry that was searched. */
  readonly serial: number;
  /** The newest matches, oldest first. */
  readonly entries: readonly StreamEntry[];
  /** The serial of the newest match that was left out, or 0. */
  readonly older: number;
  /** The number of messages since then that nodes have only counted. */
  readonly untold: number;
}

/** How often each thing of each machine was seen since the inspector began to watch. */
export interface CountsFrame {
  readonly type: "counts";
  readonly id: number;
  readonly machines: Readonly<Record<string, MachineCounts>>;
}

export interface MachineCounts {
  readonly states: Readonly<Record<string, number>>;
  readonly transitions: Readonly<Record<string, number>>;
  /** `state event` (top-level state) -> count. */
  readonly cells: Readonly<Record<string, number>>;
}

export interface DoneFrame {
  readonly type: "done";
  readonly id: number;
  readonly ok: boolean;
  readonly result: Json;
  readonly code: string;
  readonly message: string;
}

export interface Layout {
  readonly type: "layout";
  readonly id: number;
  /** Null when none was found in time. */
  readonly drawing: Drawing | null;
}

/** Comes within the page's HTML, so that the first chart waits for no connection. */
export interface Opening {
  readonly hello: HelloFrame;
  readonly definitions: Definitions;
  readonly world: WorldData;
  /** Of the chart that the first page shows; null if it has no layout yet. */
  readonly layout: { readonly machine: string; readonly view: ChartView; readonly drawing: Drawing } | null;
}

export type ServerFrame =
  HelloFrame | Definitions | SnapshotFrame | Delta | Alive | Window | Found | CountsFrame | DoneFrame | Layout;

// ------------------------------------------------------------------------------------------------- from page to server

/** The entries around one: by its serial, or by its record's name. */
export interface AskWindow {
  readonly type: "window";
  readonly id: number;
  readonly serial?: number;
  readonly at?: { readonly node: string; readonly boot: string; readonly n: number };
}

/** The entries after a serial that a pane lists, of all that the server holds. */
export interface AskSearch {
  readonly type: "search";
  readonly id: number;
  readonly query: LineQuery;
  readonly after: number;
}

export interface LineQuery {
  readonly filter: string;
  /** `moves` and `steps` are lines of the log, and the others the material of the sequence. */
  readonly lists: "moves" | "steps" | "messages" | "heartbeats";
  /** The log beside a cluster's chart has only the lines of that machine and of one owner. */
  readonly chart?: { readonly machine: string; readonly group: string };
  /** The sequence has only the messages of this ensemble, or of the shards of this keyspace. */
  readonly owner?: { readonly name: string; readonly isKeyspace: boolean };
  /** Whether the sequence also has the inner steps of machines that send no messages. */
  readonly hasAllMachines?: boolean;
  /** Leaves out the entries after this serial. */
  readonly upTo?: number | undefined;
}

/** The episodes and elections for a page that shows this ensemble. episodes/chronicle-view.ts has the answer. */
export interface AskChronicle {
  readonly type: "chronicle";
  readonly id: number;
  readonly ensemble: string;
  /** The serial of the shown moment, unless that is the present. */
  readonly upTo?: number | undefined;
  /** The `versionOf` each episode that the page has. */
  readonly have: readonly string[];
}

export interface AskCounts {
  readonly type: "counts";
  readonly id: number;
  /** What the inspector has seen, or the file of `HelloFrame.counts`. */
  readonly of: "here" | "file";
}

/** One of `HelloFrame.commands`, with its arguments. */
export interface CommandFrame {
  readonly type: "command";
  readonly id: number;
  readonly name: string;
  readonly args: Readonly<Record<string, Json>>;
}

export interface AskLayout {
  readonly type: "layout";
  readonly id: number;
  readonly machine: string;
  readonly view: ChartView;
}

/** A chart as Mermaid text, which is the result of a `DoneFrame`. */
export interface AskMermaid {
  readonly type: "mermaid";
  readonly id: number;
  readonly machine: string;
}

/** What a page may send at once: a put of a large value, as indented JSON. */
export const maxPageFrameBytes = 4 * 2 ** 20;

export type PageFrame = AskLayout | AskMermaid | AskWindow | AskSearch | AskChronicle | AskCounts | CommandFrame;
