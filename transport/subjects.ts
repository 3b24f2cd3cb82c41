/**
 * Subject names: no other file knows them, and api-subjects.ts has those of the gateway. The user is part of the subject, so that the permissions of the NATS server decide who may
 * speak as whom (docs/operations/ACCESS.md).
 *
 *   quorate.<cluster>.peer.<node>                  from nodes to one node
 *   quorate.<cluster>.gossip                       from nodes to all nodes
 *   quorate.<cluster>.client.<node>.<user>         from clients to one node
 *   quorate.<cluster>.admin.<node>.<user>          from operators and nodes to one node
 *   quorate.<cluster>.discover.<user>              from everybody to all nodes
 *   quorate.<cluster>.watch.<user>                 from inspectors to all nodes
 *   quorate.<cluster>.trace.<node>                 from a node to inspectors
 *   quorate.<cluster>.reply.<user>.<connection>    answers to one process
 *   quorate.<cluster>.lost.<user>.<connection>.>   where the server says that a frame met no subscriber
 *
 * The subjects `client` and `reply` also exist with `~room` behind the node or the connection, for flow control (room/).
 *
 * Who needs which permission for them: permissions.ts. `<connection>` is a random number. A process tells it only to those that it asks, so nobody else can answer.
 */
import { QuorateError } from "#common/errors";
import { anyUser, isName, nodesUser } from "#protocol/identifiers";
import type { Channel, Random } from "#protocol/ports";

/** @throws QuorateError INVALID_ARGUMENT when `value` cannot be part of a subject. */
export function checkName(what: string, value: unknown): string {
  if (isName(value)) return value;
  const shown = typeof value === "string" ? JSON.stringify(value.slice(0, 80)) : typeof value;
  const rule = "letters, digits, - and _, at most 64, beginning with a letter or digit";
  throw new QuorateError("INVALID_ARGUMENT", `${what} ${shown} is not a name: ${rule}`);
}

/** Whether a sender wants to know that nobody listens there: one inbox of one node, as opposed to whoever is interested. */
export function isReported(channel: Channel): channel is Extract<Channel, { kind: "peer" | "client" | "admin" }> {
  return channel.kind === "peer" || channel.kind === "client" || channel.kind === "admin";
}

/** Whether who receives this may answer: then the frame says where. Answers and traces go to clients, who must not learn it. */
export function isAnswerable(channel: Channel): boolean {
  return channel.kind !== "reply" && channel.kind !== "trace";
}

/** Where a process gets its answers: the `id` of its reply channel. */
export function addressOf(user: string, connection: string): string {
  return `${user}.${connection}`;
}

/** Returns a `<connection>`, which holds 96 random bits. */
export function drawConnection(random: Random): string {
  const half = (): string =>
    random
      .below(2 ** 48)
      .toString(36)
      .padStart(10, "0");
  return `r${half()}${half()}`;
}

const channelKinds: readonly Channel["kind"][] = [
  ...(["peer", "gossip", "client", "admin"] as const),
  ...(["reply", "discover", "watch", "trace"] as const),
];

type InboxKind = "peer" | "client" | "admin" | "trace" | "reply";

/** No name has this character, and the wildcards of the permissions cover it. */
const roomSuffix = "~room";

export class Subjects {
  readonly user: string;
  readonly #prefix: string;
  readonly #known: Readonly<Record<InboxKind, Map<string, string>>> = {
    peer: new Map(),
    client: new Map(),
    admin: new Map(),
    trace: new Map(),
    reply: new Map(),
  };

  constructor(cluster: string, user = anyUser) {
    this.#prefix = `quorate.${checkName("cluster", cluster)}`;
    this.user = checkName("user", user);
  }

  /** Where this user publishes. */
  of(channel: Channel): string {
    switch (channel.kind) {
      case "peer":
      case "client":
      case "admin":
      case "trace":
        return this.#inbox(channel.kind, channel.node);
      case "reply":
        return this.#inbox("reply", channel.id);
      case "gossip":
        return `${this.#prefix}.gossip`;
      case "discover":
      case "watch":
        return `${this.#prefix}.${channel.kind}.${this.user}`;
    }
  }

  /** What a receiver subscribes to: the frames of all users. */
  inbox(channel: Channel): string {
    switch (channel.kind) {
      case "client":
      case "admin":
        return `${this.#prefix}.${channel.kind}.${checkName("node", channel.node)}.*`;
      case "discover":
      case "watch":
        return `${this.#prefix}.${channel.kind}.*`;
      case "peer":
      case "gossip":
      case "trace":
      case "reply":
        return this.of(channel);
    }
  }

  /** Where this user asks the receiver of a channel for room, and answers its requests. */
  room(channel: Extract<Channel, { kind: "peer" | "client" | "admin" | "reply" }>): string {
    if (channel.kind === "reply") return this.of(channel) + roomSuffix;
    return `${this.#prefix}.client.${checkName("node", channel.node)}${roomSuffix}.${this.user}`;
  }

  /** What the owner of an inbox subscribes to for flow control. */
  roomInbox(inbox: Extract<Channel, { kind: "client" | "reply" }>): string {
    const subject = this.room(inbox);
    return inbox.kind === "reply" ? subject : `${subject.slice(0, subject.lastIndexOf("."))}.*`;
  }

  /** Whose frame it is that came on `subject` of that channel. Null: nobody whom anyone could answer. */
  userIn(channel: Channel, subject: string): string | null {
    switch (channel.kind) {
      case "peer":
      case "gossip":
        return nodesUser;
      case "trace":
      case "reply":
        return "";
      case "client":
      case "admin":
      case "discover":
      case "watch": {
        // A publisher may write `*` there, which a subscriber would take for a wildcard.
        const user = subject.slice(subject.lastIndexOf(".") + 1);
        return isName(user) ? user : null;
      }
    }
  }

  /** Of what kind the channel of that subject is. */
  kindOf(subject: string): Channel["kind"] | null {
    if (!subject.startsWith(`${this.#prefix}.`)) return null;
    const kind = subject.slice(this.#prefix.length + 1).split(".")[0] as Channel["kind"];
    return channelKinds.includes(kind) ? kind : null;
  }

  /** Whether this user's role publishes on `subject`, as opposed to another user or the application on the same connection. */
  isPublished(subject: string): boolean {
    const kind = this.kindOf(subject);
    if (kind === "client" || kind === "admin" || kind === "discover" || kind === "watch")
      return subject.endsWith(`.${this.user}`);
    return kind !== null && this.user === nodesUser;
  }

  /** Every node's trace. */
  allTraces(): string {
    return `${this.#prefix}.trace.*`;
  }

  /** Where reports of undelivered frames of one connection arrive. */
  lost(connection: string): string {
    return `${this.#prefix}.lost.${this.user}.${checkName("connection", connection)}`;
  }

  /** Reply subject of a frame: the server's report has no body, so the subject says which frame it was. */
  lostFrame(lost: string, channel: { readonly kind: string; readonly node: string }, frame: number): string {
    return `${lost}.${channel.kind}.${channel.node}.${frame}`;
  }

  parseLostFrame(lost: string, subject: string): { readonly channel: Channel; readonly frame: number } | null {
    if (!subject.startsWith(`${lost}.`)) return null;
    const [kind, node, count, ...rest] = subject.slice(lost.length + 1).split(".");
    const frame = Number(count);
    if (rest.length > 0 || !Number.isSafeInteger(frame) || frame < 1 || !isName(node) || kind === undefined)
      return null;
    return kind === "peer" || kind === "client" || kind === "admin" ? { channel: { kind, node }, frame } : null;
  }

  #inbox(kind: InboxKind, name: string): string {
    const known = this.#known[kind];
    let subject = known.get(name);
    if (subject === undefined) {
      subject = `${this.#prefix}.${kind}.${this.#tokens(kind, name)}`;
      // Names come from requests of strangers too: the memory of them is bounded.
      if (known.size > 10_000) known.clear();
      known.set(name, subject);
    }
    return subject;
  }

  #tokens(kind: InboxKind, name: string): string {
    if (kind !== "reply") {
      const node = checkName("node", name);
      return kind === "client" || kind === "admin" ? `${node}.${this.user}` : node;
    }
    const [user, connection, ...rest] = typeof name === "string" ? name.split(".") : [];
    return addressOf(checkName("user", user), checkName("connection", rest.length === 0 ? connection : name));
  }
}
