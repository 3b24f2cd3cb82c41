/** Carries the flow control's requests and answers over NATS, on a subject of their own for each process. */
import { Buffer } from "node:buffer";
import type { Msg } from "@nats-io/transport-node";
import { nodesUser } from "#protocol/identifiers";
import { localBytes } from "#protocol/msgpack";
import type { Batch, Channel } from "#protocol/ports";
import type { Link } from "../nats/link.ts";
import { addressOf, type Subjects } from "../subjects.ts";
import type { DirectChannel, FlowControl } from "./flow-control.ts";
import type { Room } from "./room.ts";
import { type Ask, decodeSignal, encodeAnswer, encodeAsk, type Origin } from "./signals.ts";

export interface NatsSignalsOptions {
  readonly name: string;
  readonly boot: string;
  readonly connection: string;
  readonly link: Link;
  readonly subjects: Subjects;
  readonly flow: FlowControl;
  readonly room: Room;
}

export class NatsSignals {
  readonly #options: NatsSignalsOptions;
  /** The subjects at which the server reports that a request or an answer has met no subscriber, without the ticket. */
  readonly #absent: string;
  readonly #gone: string;
  readonly #subscribed = new Set<string>();
  #origin: Origin | undefined;

  constructor(options: NatsSignalsOptions) {
    this.#options = options;
    this.#absent = `${options.subjects.lost(options.connection)}.room.`;
    this.#gone = `${options.subjects.lost(options.connection)}.gone.`;
  }

  /** Whether this process has an inbox, without which it could get no answer. */
  get isOpen(): boolean {
    return this.#origin !== undefined;
  }

  /** Begins to take requests and answers, if the channel is the inbox of a node or of a client. */
  open(inbox: Channel): void {
    if (inbox.kind !== "client" && inbox.kind !== "reply") return;
    const { link, subjects, name, boot, connection } = this.#options;
    const subject = subjects.roomInbox(inbox);
    if (this.#subscribed.has(subject)) return;
    this.#subscribed.add(subject);
    if (inbox.kind === "client") this.#origin = [name, boot, "node", inbox.node];
    else if (inbox.id === addressOf(subjects.user, connection)) this.#origin ??= [name, boot, "connection", connection];
    link.subscriptions.add(subject, (message) => this.#receive(inbox, message));
  }

  ask(channel: DirectChannel, ask: Ask): void {
    this.#publish(
      this.#options.subjects.room(channel),
      encodeAsk(ask, this.#origin as Origin),
      this.#absent + ask.ticket,
    );
  }

  /** A sender has a place for each bus in the room of a shared connection. */
  idOf({ user, sender, boot }: Pick<Batch, "user" | "sender" | "boot">): string {
    return `${user} ${sender} ${boot} ${this.#options.connection}`;
  }

  /** Takes the server's report that a message with this reply subject has met no subscriber. */
  undelivered(subject: string): void {
    const { flow, room } = this.#options;
    if (subject.startsWith(this.#absent)) flow.absent(Number(subject.slice(this.#absent.length)));
    else if (subject.startsWith(this.#gone)) room.gone(Number(subject.slice(this.#gone.length)));
  }

  close(): void {
    this.#origin = undefined;
  }

  #receive(inbox: Channel, { subject, data }: Msg): void {
    const { subjects, flow, room } = this.#options;
    const signal = decodeSignal(data);
    const user = subjects.userIn(inbox, subject);
    if (signal === undefined || user === null) return undefined;
    if (signal.kind !== "ask") return flow.answered(signal);
    const [sender, boot, kind, name] = signal.origin;
    // Only nodes can publish to a client, and only they may have an answer sent to a node.
    if (kind === "node" ? user !== nodesUser && inbox.kind !== "reply" : inbox.kind === "reply") return undefined;
    const home = subjects.room(
      kind === "node" ? { kind: "client", node: name } : { kind: "reply", id: addressOf(user, name) },
    );
    return room.request({ user, id: this.idOf({ user, sender, boot }) }, signal.ask, (answer, isProbe) =>
      this.#publish(home, encodeAnswer(answer), isProbe ? this.#gone + answer.ticket : undefined),
    );
  }

  #publish(subject: string, signal: string, reply: string | undefined): void {
    const bytes = localBytes(Buffer.from(signal));
    try {
      this.#options.link.connection.publish(subject, bytes, reply === undefined ? undefined : { reply });
    } catch {
      // The connection is closed or draining. The sender asks again.
    }
  }
}
