/** Asks the nodes through one connection. The replies have an address of their own, so they have come that way too. */
import type { NatsConnection, Subscription } from "@nats-io/transport-node";
import { pause } from "#common/waits";
import { locate, type Message } from "#protocol/messages";
import { localBytes } from "#protocol/msgpack";
import { type Clock, maxSentFrameBytes, type Random } from "#protocol/ports";
import { decodeFrame, encodeFrame, splitMessages } from "../codec.ts";
import { addressOf, drawConnection, type Subjects } from "../subjects.ts";
import { Reach } from "./reach.ts";

/** How long the nodes have to answer. */
const answerMs = 500;
/** The NATS client never ends a flush whose connection closes. */
const roundTripMs = 5000;
/** Every release answers this, and briefly, because it names no ensemble that exists. */
const request: Message = locate(0, "quorate-census");

export interface Caller {
  readonly subjects: Subjects;
  /** The sender's name and boot id in frames. */
  readonly name: string;
  readonly boot: string;
  readonly clock: Clock;
  readonly random: Random;
}

export class RollCall {
  readonly reach = new Reach();
  readonly #connection: NatsConnection;
  readonly #caller: Caller;
  readonly #id: string;
  readonly #isOwn: (cluster: string) => boolean;
  #replies: Subscription | undefined;
  readonly #onReply = new Set<() => void>();

  /** @param isOwn whether the nodes with this cluster id count. */
  constructor(connection: NatsConnection, caller: Caller, isOwn: (cluster: string) => boolean) {
    this.#connection = connection;
    this.#caller = caller;
    this.#id = drawConnection(caller.random);
    this.#isOwn = isOwn;
  }

  /** Asks once, and resolves when the nodes have had their time, or `isEnough`. Later replies count until `close`. */
  async ask(signal: AbortSignal, isEnough: () => boolean): Promise<void> {
    const connection = this.#connection;
    if (signal.aborted || connection.isClosed() || connection.isDraining()) return;
    const { subjects, name, boot, clock } = this.#caller;
    this.#replies ??= connection.subscribe(subjects.of({ kind: "reply", id: addressOf(subjects.user, this.#id) }), {
      callback: (error, message) => (error === null ? this.#hear(message.data) : undefined),
    });
    const enough = new Promise<void>((resolve) => this.#onReply.add(() => void (isEnough() && resolve())));
    const [content = []] = splitMessages([request], maxSentFrameBytes);
    const frame = encodeFrame({ cluster: "", sender: name, boot, frame: 1, connection: this.#id }, content);
    connection.publish(subjects.of({ kind: "discover" }), localBytes(frame));
    // The round trips keep a full socket, or a pause of this process, from passing for silent nodes.
    const roundTrip = (): Promise<void> => pause(clock, roundTripMs, signal, connection.flush().catch(noop));
    await roundTrip();
    if (!isEnough()) await pause(clock, answerMs, signal, enough);
    if (!isEnough()) await roundTrip();
  }

  close(): void {
    if (this.#replies?.isClosed() === false) this.#replies.unsubscribe();
  }

  #hear(bytes: Uint8Array): void {
    const decoded = decodeFrame(bytes, maxSentFrameBytes);
    if (!decoded.ok || !this.#isOwn(decoded.batch.cluster)) return;
    for (const message of decoded.batch.messages) if (message.type === "located") this.reach.add(message);
    for (const check of this.#onReply) check();
  }
}

const noop = (): void => undefined;
