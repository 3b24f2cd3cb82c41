/**
 * What caused what: from message ids and from the order within one actor, never from clocks. The record that sent a
 * message lists it in `data.sent` (services/runtime/tracer), and the record that it caused names its sender and request
 * id in `cause`.
 */
import { groupOf, groupOfRecord, messageMachine, nameOf, ownerOf } from "../history/active-state.ts";
import type { StreamEntry, LogEntry } from "../history/stream.ts";

export interface SentMessage {
  readonly to: string;
  readonly req: number;
  readonly kind: string;
}

/** Messages that a step handed over. */
export function sentBy(entry: LogEntry): SentMessage[] {
  const { sent } = entry.record.data;
  if (!Array.isArray(sent)) return [];
  return (sent as unknown[]).flatMap((one) => {
    const [to, req, kind] = Array.isArray(one) ? (one as unknown[]) : [];
    return typeof to === "string" && typeof req === "number" ? [{ to, req, kind: String(kind) }] : [];
  });
}

export interface Cause {
  readonly entry: LogEntry;
  /** `message`: it sent what caused this; `step`: the same actor's step before, in which this began. */
  readonly how: "message" | "step";
}

/** These replies can complete a quorum. Of older history, only the resulting move is kept, and not the reply's own step. */
const votes: ReadonlySet<string> = new Set(["probed", "promise", "ok"]);

/** Looks things up in a stretch of entries. Made once a stretch: it reads all of it. */
export class Causes {
  readonly #senders = new Map<string, LogEntry[]>();
  readonly #byActor = new Map<string, LogEntry[]>();
  readonly #caused = new Map<string, LogEntry[]>();
  readonly #handovers = new Map<string, LogEntry[]>();
  readonly #messages = new Messages();

  constructor(entries: readonly StreamEntry[]) {
    for (const entry of entries) {
      if (entry.what !== "record") continue;
      const { record } = entry;
      if (record.machine === messageMachine) {
        this.#messages.add(entry);
        continue;
      }
      push(this.#byActor, `${record.actor} ${record.boot}`, entry);
      for (const sent of sentBy(entry)) {
        // An exchange sends its first question as it starts, but the trace lists that with its first step: the reply.
        const sender = record.machine === "exchange" && sent.kind === "exchange" ? this.#starterOf(entry) : entry;
        if (sender !== undefined) push(this.#senders, sentName(entry, sent), sender);
        if (votes.has(sent.kind)) push(this.#senders, sentName(entry, { ...sent, kind: "quorumMet" }), entry);
      }
      if (record.effects.includes("handOver")) push(this.#handovers, record.actor, entry);
      if (record.cause !== "") push(this.#caused, receivedName(entry), entry);
    }
  }

  /** The actor's record before this one. */
  before(entry: LogEntry): LogEntry | null {
    const own = this.#byActor.get(`${entry.record.actor} ${entry.record.boot}`) ?? [];
    return own.findLast(({ serial, record }) => serial < entry.serial && record.n < entry.record.n) ?? null;
  }

  causeOf(entry: LogEntry): Cause | null {
    const { record } = entry;
    if (record.machine === messageMachine) {
      const cause = record.event === "fetch" ? (this.#senderOf(entry) ?? null) : this.#messages.causeOf(entry);
      return cause === null ? null : { entry: cause, how: "message" };
    }
    const previous = this.before(entry);
    // Steps that the machine takes by itself within one turn carry the turn's cause too: theirs is the step before.
    const isFirstOfTurn =
      previous === null ||
      (record.event === "quorumMet"
        ? previous.record.cause !== record.cause
        : receivedName(previous) !== receivedName(entry));
    if (isReceipt(entry) && isFirstOfTurn) {
      const sender = record.event === "handover" ? this.#handoverOf(entry) : this.#senderOf(entry);
      if (sender !== undefined) return { entry: sender, how: "message" };
    }
    return previous === null ? null : { entry: previous, how: "step" };
  }

  /** Steps elsewhere that this one's messages caused. */
  effectsOf(entry: LogEntry): LogEntry[] {
    return sentBy(entry)
      .flatMap((sent) => this.#caused.get(sentName(entry, sent)) ?? [])
      .filter((one) => this.#senderOf(one) === entry);
  }

  #starterOf({ record }: LogEntry): LogEntry | undefined {
    return this.#byActor
      .get(`peer:${nameOf(record.actor)} ${record.boot}`)
      ?.findLast((one) => one.record.effects.includes("startExchange"));
  }

  #handoverOf(entry: LogEntry): LogEntry | undefined {
    const all = this.#handovers.get(`peer:${groupOf(entry.record.actor)}/${fieldsOf(entry).from}`) ?? [];
    return nearest(
      all.filter((one) => mayHaveCaused(one, entry)),
      entry,
    );
  }

  /** A message without an answer is sent again with the same id. The repetitions after its receipt did not cause it. */
  #senderOf(entry: LogEntry): LogEntry | undefined {
    const named = (this.#senders.get(receivedName(entry)) ?? []).filter(
      (one) => one.record.node !== entry.record.node && mayHaveCaused(one, entry),
    );
    const boot = nearest(named, entry)?.record.boot;
    const repeated = named.filter(({ record }) => record.boot === boot);
    return repeated.findLast(({ serial }) => serial < entry.serial) ?? repeated[0];
  }
}

/**
 * Names a message alike for its sender and its receiver. The id alone is not enough, because ensembles choose their
 * ids independently, and a reply carries the id of its request.
 */
export function sentName({ record: { actor } }: LogEntry, { to, req, kind }: SentMessage): string {
  return `${groupOf(actor)} ${ownerOf(actor)}:${req}>${to} ${kind}`;
}

/** Returns the `sentName` of the message that a step has received. */
export function receivedName({ record }: LogEntry): string {
  const { to } = record.data;
  const receiver = record.machine === messageMachine && typeof to === "string" ? to : ownerOf(record.actor);
  return `${groupOfRecord(record)} ${record.cause}>${receiver} ${receivedKind(record)}`;
}

/** Whether a message has caused the step. A handover has no id, and so no `cause`. */
export function isReceipt({ record }: LogEntry): boolean {
  return record.cause !== "" || record.event === "handover";
}

export function receivedKind({ event, data }: LogEntry["record"]): string {
  return event === "reply" && typeof data["body"] === "string" ? data["body"] : event;
}

/**
 * K/V messages have no chart whose steps send them. A reply answers the message of its id; a put belongs to the request that
 * the leader was carrying out on that key, as a key's requests are carried out one after the other in the order of arrival.
 */
class Messages {
  /** By `ensemble receiver sender:req`. */
  readonly #received = new Map<string, LogEntry[]>();
  /** By `node ensemble key`, in the order of arrival at that node. */
  readonly #requests = new Map<string, LogEntry[]>();
  /** The requests of transactions, which also write keys that they do not name, by `node ensemble`. */
  readonly #commits = new Map<string, LogEntry[]>();
  /** All requests by `node boot client:req`. */
  readonly #asked = new Map<string, LogEntry[]>();
  /** Record number of a request's response, by `node client:req`. */
  readonly #responses = new Map<string, LogEntry[]>();
  /** Replies to a round, by `ensemble node req`. */
  readonly #replies = new Map<string, LogEntry[]>();

  add(entry: LogEntry): void {
    const { event, node, boot, data } = entry.record;
    const { from, to, req, key, ensemble } = fieldsOf(entry);
    if (event === "request") push(this.#asked, `${node} ${boot} ${from}:${req}`, entry);
    if (event === "request" && data["op"] === "commit") push(this.#commits, `${node} ${ensemble}`, entry);
    if (event === "request") push(this.#requests, `${node} ${ensemble} ${key}`, entry);
    else if (event === "response") push(this.#responses, `${node} ${to}:${req}`, entry);
    else if (event === "reply") push(this.#replies, `${ensemble} ${to} ${req}`, entry);
    else push(this.#received, `${ensemble} ${to} ${from}:${req}`, entry);
  }

  causeOf(entry: LogEntry): LogEntry | null {
    const { event, node, boot } = entry.record;
    const { from, to, req, key, ensemble } = fieldsOf(entry);
    if (event === "reply") {
      const answered = this.#received.get(`${ensemble} ${from} ${to}:${req}`) ?? [];
      return (
        nearest(
          answered.filter((one) => mayHaveCaused(one, entry)),
          entry,
        ) ?? null
      );
    }
    if (event === "response") return this.#asked.get(`${node} ${boot} ${to}:${req}`)?.[0] ?? null;
    if (event !== "put") return null;
    const requests = this.#requests.get(`${from} ${ensemble} ${key}`) ?? [];
    const near = nearest(this.#replies.get(`${ensemble} ${from} ${req}`) ?? [], entry);
    const answered = this.#firstOfRound(near);
    if (answered === undefined) return requests.findLast(({ serial }) => serial < entry.serial) ?? null;
    const commits = this.#commits.get(`${from} ${ensemble}`) ?? [];
    const isOpen = (request: LogEntry): boolean =>
      this.#isOpenAt(request, answered.record) && mayHaveCaused(request, entry);
    return requests.find(isOpen) ?? commits.find(isOpen) ?? null;
  }

  /** Of the replies to the same round within one start of their receiver, the one that arrived first. */
  #firstOfRound(near: LogEntry | undefined): LogEntry | undefined {
    if (near === undefined) return undefined;
    const { to, req, ensemble } = fieldsOf(near);
    return (this.#replies.get(`${ensemble} ${to} ${req}`) ?? [])
      .filter(({ record }) => record.boot === near.record.boot)
      .reduce((first, one) => (one.record.n < first.record.n ? one : first), near);
  }

  #isOpenAt(request: LogEntry, { boot, n }: LogEntry["record"]): boolean {
    const { node, data } = request.record;
    if (request.record.boot !== boot || request.record.n > n || data["op"] === "get") return false;
    const { from, req } = fieldsOf(request);
    const response = nearest(this.#responses.get(`${node} ${from}:${req}`) ?? [], request);
    return response === undefined || response.record.n > n;
  }
}

/** Nodes publish their records many times a second. */
const maxLagMs = 3000;

/**
 * Ids recur. If the true cause is missing, a namesake that reached the inspector long after the effect must not replace
 * it, because the sequence would then put all that lies between them above the effect.
 */
function mayHaveCaused(cause: LogEntry, effect: LogEntry): boolean {
  return cause.time <= effect.time + maxLagMs;
}

/** A node that starts anew numbers its messages anew: of those with one name, the one that was told of nearest to `entry`. */
function nearest(named: readonly LogEntry[], entry: LogEntry): LogEntry | undefined {
  const distance = ({ serial }: LogEntry): number => Math.abs(serial - entry.serial);
  return named.reduce<LogEntry | undefined>(
    (best, one) => (best === undefined || distance(one) < distance(best) ? one : best),
    undefined,
  );
}

interface TracedMessageFields {
  readonly from: string;
  readonly to: string;
  readonly req: string;
  readonly key: string;
  readonly ensemble: string;
}

function fieldsOf({ record }: LogEntry): TracedMessageFields {
  const text = (name: string): string => {
    const value = record.data[name];
    return typeof value === "string" ? value : "";
  };
  const req = typeof record.data["req"] === "number" ? String(record.data["req"]) : "0";
  return { from: text("from"), to: text("to"), req, key: text("key"), ensemble: text("ensemble") };
}

function push<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

export function isMessageRecord(entry: StreamEntry): entry is LogEntry {
  return entry.what === "record" && entry.record.machine === messageMachine;
}
