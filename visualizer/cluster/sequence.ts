/**
 * Entries as rows of a sequence diagram: a lane for each node and each client, an arrow for each message from the lane that
 * sent it to the lane that it reached. Rows are ordered by cause: what was sent stands above what was received, whatever
 * reached the inspector first; no clock is asked.
 */
import { parseShard } from "#protocol/cluster/keyspace";
import {
  Causes,
  isMessageRecord,
  isReceipt,
  receivedKind,
  receivedName,
  sentBy,
  type SentMessage,
  sentName,
} from "./causes.ts";
import { groupOfRecord, isMove, messageMachine, placeOf } from "../history/active-state.ts";
import type { Fate, LineQuery, StreamEntry, LogEntry } from "../history/stream.ts";

export interface SequenceRow {
  readonly entry: StreamEntry;
  /** Lanes; equal when the row stays on one. */
  readonly from: string;
  readonly to: string;
  readonly kind: "message" | "move" | "other";
  readonly label: string;
  /** What of it repeats all the time while nothing happens. */
  readonly isHeartbeat: boolean;
  /** Sent, but no step at the receiver is known. */
  readonly isUnseen: boolean;
}

export interface Sequence {
  readonly lanes: readonly string[];
  readonly rows: readonly SequenceRow[];
}

const heartbeats: ReadonlySet<string> = new Set(["commit", "granted"]);

/** Begins the name of the client with which an inspector keeps its pages up to date. */
export const pollerPrefix = "inspector-";

/** Whether the entry is a request of that client, or the response to one. */
export function isPolling(entry: StreamEntry): boolean {
  if (!isMessageRecord(entry)) return false;
  const { event, data } = entry.record;
  const client = event === "request" ? data["from"] : event === "response" ? data["to"] : null;
  return typeof client === "string" && client.startsWith(pollerPrefix);
}

/** A step that gives no row but heartbeats: most of what a quiet cluster tells. */
export function isRoutine(entry: StreamEntry): boolean {
  if (entry.what !== "record" || entry.record.machine === messageMachine || isMove(entry.record)) return false;
  const isSilent = typeof entry.record.data["from"] !== "string" || heartbeats.has(receivedKind(entry.record));
  return isSilent && sentBy(entry).every((sent) => heartbeats.has(sent.kind));
}

/** Tells what has become of the message with this index among those that a step has sent. */
export type Fates = (entry: LogEntry, sent: SentMessage, index: number) => Fate;

export function sequenceOf(entries: readonly StreamEntry[], fates: Fates = new Receipts(entries).fateOf): Sequence {
  const rows = causalOrder(entries).flatMap((entry) => rowsOf(entry, fates));
  const lanes = new Set(rows.flatMap(({ from, to }) => [from, to]).filter(Boolean));
  const clients = clientsOf(entries);
  const sorted = [...lanes].sort();
  const isClient = (lane: string): boolean => clients.has(lane);
  // Nodes first: each command of a shell is a client of its own, and many would push the nodes out of sight.
  return { lanes: [...sorted.filter((lane) => !isClient(lane)), ...sorted.filter(isClient)], rows };
}

/** Counts the K/V messages that nodes did not trace, because there were too many. */
export function countSkipped(entries: readonly StreamEntry[]): number {
  return entries.reduce((sum, entry) => {
    const missed = entry.what === "record" ? entry.record.data["untold"] : 0;
    return typeof missed === "number" ? sum + missed : sum;
  }, 0);
}

/** Whoever asks and is no node: a node's manager asks the root ensemble as a client does. */
function clientsOf(entries: readonly StreamEntry[]): ReadonlySet<string> {
  const asking = new Set<string>();
  const nodes = new Set<string>();
  for (const entry of entries) {
    if (entry.what === "node") nodes.add(entry.node.node);
    if (entry.what !== "record") continue;
    nodes.add(entry.record.node);
    if (!isMessageRecord(entry)) continue;
    const { event, data } = entry.record;
    const asker = event === "request" ? data["from"] : event === "response" ? data["to"] : null;
    if (typeof asker === "string") asking.add(asker);
  }
  return new Set([...asking].filter((name) => !nodes.has(name)));
}

// --------------------------------------------------------------------------------------------------------------- order

/** Within a node by its numbers; a receiver's step after the step that sent. As they came, where neither decides. */
export function causalOrder(entries: readonly StreamEntry[]): StreamEntry[] {
  const causes = new Causes(entries);
  const queues = new Map<string, LogEntry[]>();
  for (const entry of entries) {
    if (entry.what !== "record") continue;
    const key = `${entry.record.node} ${entry.record.boot}`;
    const queue = queues.get(key);
    if (queue === undefined) queues.set(key, [entry]);
    else queue.push(entry);
  }
  for (const queue of queues.values()) queue.sort((a, b) => a.record.n - b.record.n);
  const next = new Map([...queues.keys()].map((key) => [key, 0]));
  const done = new Set<StreamEntry>();
  const ordered: StreamEntry[] = [];
  /** The queues whose head waits for its cause. */
  const waiting = new Set<string>();
  /** Puts out a node's records up to this one, each after its cause. */
  const emit = (entry: LogEntry): void => {
    const key = `${entry.record.node} ${entry.record.boot}`;
    // The causes form a cycle if a repeated message was taken for the one that arrived. The node's own order then wins.
    if (waiting.has(key)) return;
    waiting.add(key);
    while (!done.has(entry)) {
      const head = queues.get(key)![next.get(key)!]!;
      const cause = isReceipt(head) ? causes.causeOf(head) : null;
      if (cause?.how === "message") emit(cause.entry);
      next.set(key, next.get(key)! + 1);
      done.add(head);
      ordered.push(head);
    }
    waiting.delete(key);
  };
  for (const entry of entries) {
    if (entry.what !== "record") ordered.push(entry);
    else emit(entry);
  }
  return ordered;
}

/** The messages that steps have received or seen answered. */
export class Receipts {
  /** A message that some step names as its cause is drawn there. */
  readonly #taken = new Set<string>();
  readonly #answered = new Set<string>();

  constructor(entries: readonly StreamEntry[] = []) {
    for (const entry of entries) this.add(entry);
  }

  add(entry: StreamEntry): void {
    if (entry.what !== "record") return;
    const { machine, event, cause, data } = entry.record;
    // Of the messages that no chart takes, charts send only fetches.
    if (machine === messageMachine && event !== "fetch" && data["body"] !== "objects") return;
    if (cause !== "") this.#taken.add(receivedName(entry));
    const { from, req } = data;
    if (event === "reply" && typeof from === "string" && typeof req === "number")
      this.#answered.add(messageName(entry, req, from));
  }

  readonly fateOf: Fates = (entry, sent, index) => {
    const told = entry.fates?.[index] ?? "unseen";
    if (told === "taken" || this.#taken.has(sentName(entry, sent))) return "taken";
    return this.#answered.has(messageName(entry, sent.req, sent.to)) ? "answered" : told;
  };
}

// ---------------------------------------------------------------------------------------------------------------- rows

/** Returns the rows of one entry. Only the arrows of the messages that it has sent depend on other entries. */
export function rowsOf(entry: StreamEntry, fates: Fates = () => "unseen"): SequenceRow[] {
  const plain = { entry, isHeartbeat: false, isUnseen: false };
  if (entry.what === "node") {
    const { node, state } = entry.node;
    return [{ ...plain, from: node, to: node, kind: "other", label: state === "live" ? "is here" : "is gone" }];
  }
  if (entry.what === "gap") {
    const label = `${entry.gap.missed} records missing`;
    return [{ ...plain, from: entry.gap.node, to: entry.gap.node, kind: "other", label }];
  }
  if (entry.what === "note") return [{ ...plain, from: "", to: "", kind: "other", label: entry.text }];
  const { record } = entry;
  if (record.machine === messageMachine) return [messageRow(entry)];
  const moved = isMove(record);
  const rows: SequenceRow[] = [];
  const sender = record.cause === "" ? "" : record.cause.slice(0, record.cause.lastIndexOf(":"));
  if (record.kind === "step" && sender !== "" && record.data["from"] === sender) {
    const kind = receivedKind(record);
    const lane = laneOf(sender);
    // A heartbeat that changes nothing; one that moves its receiver is news.
    rows.push({
      ...plain,
      from: lane,
      to: record.node,
      kind: "message",
      label: messageLabel(kind, record),
      isHeartbeat: heartbeats.has(kind) && !moved,
    });
  }
  if (moved) {
    const to = record.kind === "stopped" ? "stopped" : placeOf(record.after);
    const label = `${record.machine === "peer" ? "" : `${record.machine}: `}${placeOf(record.before)} → ${to}`;
    rows.push({ ...plain, from: record.node, to: record.node, kind: "move", label });
  }
  for (const [index, sent] of sentBy(entry).entries()) {
    const { to, kind } = sent;
    const lane = laneOf(to);
    const fate = fates(entry, sent, index);
    if (lane === record.node || fate === "taken") continue;
    // The first question of an exchange is listed with the step of its reply.
    rows.splice(kind === "exchange" ? 0 : rows.length, 0, {
      ...plain,
      from: record.node,
      to: lane,
      kind: "message",
      label: kind,
      isHeartbeat: heartbeats.has(kind),
      isUnseen: fate === "unseen",
    });
  }
  return rows;
}

function messageName({ record }: LogEntry, req: number, receiver: string): string {
  return `${groupOfRecord(record)} ${record.node}:${req}>${laneOf(receiver)}`;
}

/** A K/V message. The nodes' managers read the root ensemble all the time, and clients renew sessions and watches as often. */
function messageRow(entry: LogEntry): SequenceRow {
  const { event, data } = entry.record;
  const text = (name: string): string => (typeof data[name] === "string" ? data[name] : "");
  const op = text("op");
  return {
    entry,
    from: laneOf(text("from")),
    to: laneOf(text("to")),
    kind: "message",
    // The keys of locks begin with a character that no font has.
    label: kvLabel(event, op, text).replace("\0", "").trim(),
    isHeartbeat: op === "renew" || op === "watch" || (op === "get" && text("ensemble") === "root"),
    isUnseen: false,
  };
}

function kvLabel(event: string, op: string, text: (name: string) => string): string {
  switch (event) {
    case "request":
      return `${op} ${text("key")}`;
    case "response":
      return `${text("code")}${op === "" ? "" : ` (${op})`}`;
    case "reply":
      return text("body");
    default:
      return `${event} ${text("key")}`;
  }
}

/** The node of a peer's name: `n1#2` is a peer of n1. */
function laneOf(peer: string): string {
  const at = peer.indexOf("#");
  return at === -1 ? peer : peer.slice(0, at);
}

function messageLabel(kind: string, { data }: LogEntry["record"]): string {
  const { epoch, fact } = data;
  if (typeof fact === "object" && fact !== null && "epoch" in fact && "seq" in fact)
    return `${kind} ${JSON.stringify(fact.epoch)}.${JSON.stringify(fact.seq)}`;
  return typeof epoch === "number" && epoch > 0 ? `${kind} (epoch ${epoch})` : kind;
}

/** Whether an entry belongs to an ensemble or a keyspace. The ring's messages, and what is no record, belong to all. */
export function isOfOwner(entry: StreamEntry, { name, isKeyspace }: NonNullable<LineQuery["owner"]>): boolean {
  if (entry.what !== "record" || name === "") return true;
  const { machine, event, data } = entry.record;
  const own = groupOfRecord(entry.record);
  // A response without an operation is that of an older node to a request that it has not traced.
  if (own === "") return machine === messageMachine && (event !== "response" || "op" in data);
  return own === name || (isKeyspace && parseShard(own)?.keyspace === name);
}
