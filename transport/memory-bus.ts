/**
 * The bus inside one process: the same contract, without a server. `quorate up --embedded`, `quorate/testing` and quick tests use it.
 *
 * Delivery is asynchronous and in order, through `defer`. Every frame is encoded and decoded as on NATS, so that nodes share
 * no memory; `codec: false` hands the messages over as they are. `intercept` decides what becomes of each frame.
 */
import { InvariantError } from "#common/errors";
import { anyUser } from "#protocol/identifiers";
import type { Message } from "#protocol/messages";
import {
  type Batch,
  type Bus,
  type BusEvents,
  type Channel,
  type Inbox,
  maxSentFrameBytes,
  type Subscription,
} from "#protocol/ports";
import { encodeFrame, FrameReader, splitMessages } from "./codec.ts";
import { maxMessageBytes } from "./parts.ts";
import { addressOf, checkName, isAnswerable, isReported, Subjects } from "./subjects.ts";

type OnBatch = (batch: Batch) => void;

export interface MemoryNetworkOptions {
  readonly cluster: string;
  /** Runs a delivery later; calls must run in order. */
  readonly defer: (deliver: () => void) => void;
  /** Default: what a NATS server with its usual max_payload allows. */
  readonly maxFrameBytes?: number;
  /** False: messages are handed over by reference, one frame a publish whatever its size. */
  readonly codec?: boolean;
  /**
   * Sees every frame before it travels and gives the delay in milliseconds of each copy: `[0]` delivers, `[]` loses it,
   * `[0, 0]` repeats it, `[50]` delays it. Delays above 0 need `later`.
   */
  readonly intercept?: (from: string, channel: Channel, batch: Batch) => readonly number[];
  readonly later?: (deliver: () => void, delayMs: number) => void;
  /**
   * Partitions the network by the names of the buses. It is evaluated when a frame arrives. A frame that reaches no
   * subscriber is reported as undelivered. By default every bus reaches every other.
   */
  readonly canReach?: (sender: string, receiver: string) => boolean;
}

/** A frame on its way: one batch for each listener, and what to do when there is none. */
interface Frame {
  readonly sender: string;
  /** @param reader knows the parts that came before. @returns null for a part of a message that is not whole yet. */
  open(reader?: FrameReader): Batch | null;
  lost(): void;
}

interface Subscriber {
  /** The sender name of the subscribing bus. */
  readonly name: string;
  receive(frame: Frame): void;
}

const usualMaxFrameBytes = 1024 * 1024 - 512;
const delivered: readonly number[] = [0];

/** All buses made by one network hear each other. */
export class MemoryNetwork {
  readonly subjects: Subjects;
  readonly options: MemoryNetworkOptions;
  /** It may change, as when a server comes back with another max_payload. */
  maxFrameBytes: number;
  readonly #subscribers = new Map<string, Set<Subscriber>>();
  readonly #traces = new Set<Subscriber>();
  #buses = 0;

  constructor(options: MemoryNetworkOptions) {
    this.options = options;
    this.maxFrameBytes = options.maxFrameBytes ?? usualMaxFrameBytes;
    this.subjects = new Subjects(options.cluster);
  }

  /** @param user nodes are `nodes`. @throws QuorateError INVALID_ARGUMENT */
  bus(sender: string, boot: string, user = anyUser): Bus {
    this.#buses += 1;
    const names = [checkName("sender", sender), checkName("boot", boot), checkName("user", user)] as const;
    return new MemoryBus(this, ...names, `r${this.#buses}`);
  }

  subscribe(subject: string, subscriber: Subscriber): Subscription {
    const all = this.#subscribers.get(subject) ?? new Set();
    this.#subscribers.set(subject, all.add(subscriber));
    return {
      close: () => {
        all.delete(subscriber);
        if (all.size === 0 && this.#subscribers.get(subject) === all) this.#subscribers.delete(subject);
      },
    };
  }

  subscribeTraces(subscriber: Subscriber): Subscription {
    this.#traces.add(subscriber);
    return { close: () => void this.#traces.delete(subscriber) };
  }

  send(channel: Channel, frame: Frame, delaysMs: readonly number[] = delivered): void {
    const { defer, later } = this.options;
    for (const delayMs of delaysMs) {
      if (delayMs > 0 && later !== undefined) later(() => this.#arrive(channel, frame), delayMs);
      else defer(() => this.#arrive(channel, frame));
    }
  }

  #arrive(channel: Channel, frame: Frame): void {
    const direct = this.#subscribers.get(this.subjects.inbox(channel)) ?? [];
    const { canReach } = this.options;
    const all = channel.kind === "trace" ? [...direct, ...this.#traces] : [...direct];
    const listeners = canReach === undefined ? all : all.filter(({ name }) => canReach(frame.sender, name));
    if (listeners.length === 0) this.options.defer(() => frame.lost());
    for (const listener of listeners) listener.receive(frame);
  }
}

/** Without a clock: nothing is lost for long here, and the size of what waits is limited. */
function newReader(): FrameReader {
  return new FrameReader({ now: () => 0 });
}

class MemoryBus implements Bus {
  readonly maxMessageBytes = maxMessageBytes;
  readonly address: string;
  readonly #network: MemoryNetwork;
  readonly #sender: string;
  readonly #boot: string;
  readonly #user: string;
  readonly #connection: string;
  readonly #listeners = new Set<Partial<BusEvents>>();
  readonly #subscriptions = new Set<Subscription>();
  #cluster = "";
  #frame = 0;
  #isClosed = false;

  constructor(network: MemoryNetwork, sender: string, boot: string, user: string, connection: string) {
    this.#network = network;
    this.#sender = sender;
    this.#boot = boot;
    this.#user = user;
    this.#connection = connection;
    this.address = addressOf(user, connection);
  }

  get maxFrameBytes(): number {
    return this.#network.maxFrameBytes;
  }

  subscribe(channel: Channel, onBatch: OnBatch): Inbox {
    const subscription = this.#own(
      this.#network.subscribe(this.#network.subjects.inbox(channel), this.#whileOpen(onBatch)),
    );
    // What is under way finds nobody subscribed when it arrives.
    return { ...subscription, drain: async () => subscription.close() };
  }

  subscribeTraces(onBatch: OnBatch): Subscription {
    return this.#own(this.#network.subscribeTraces(this.#whileOpen(onBatch)));
  }

  publish(channel: Channel, messages: readonly Message[]): { readonly frame: number; readonly frames: number } {
    // A bad name is the caller's fault, told as on NATS.
    this.#network.subjects.of(channel);
    const { codec, intercept } = this.#network.options;
    const first = this.#frame + 1;
    const openers =
      codec === false ? this.#byReference(first, channel, messages) : this.#byCodec(first, channel, messages);
    this.#frame += openers.length;
    if (this.#isClosed) return { frame: first, frames: openers.length };
    for (const [index, open] of openers.entries()) {
      const frame = { sender: this.#sender, open, lost: () => this.#reportLost(channel, first + index) };
      const delaysMs = intercept?.(this.#sender, channel, open() ?? this.#partOf(channel, first + index));
      this.#network.send(channel, frame, delaysMs);
    }
    return { frame: first, frames: openers.length };
  }

  listen(events: Partial<BusEvents>): Subscription {
    this.#listeners.add(events);
    return { close: () => void this.#listeners.delete(events) };
  }

  identify(cluster: string): void {
    this.#cluster = cluster;
  }

  async flush(): Promise<void> {
    // What was published has left already: deliveries are on their way.
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const subscription of this.#subscriptions) subscription.close();
    for (const listener of this.#listeners) listener.status?.("closed");
    this.#listeners.clear();
  }

  /** One function a frame; each call of it makes messages of its own. */
  #byCodec(first: number, channel: Channel, messages: readonly Message[]): Frame["open"][] {
    const user = this.#userOn(channel);
    const connection = isAnswerable(channel) ? { connection: this.#connection } : undefined;
    return splitMessages(messages, Math.min(maxSentFrameBytes, this.maxFrameBytes)).map((tuples, index) => {
      const names = { cluster: this.#cluster, sender: this.#sender, boot: this.#boot };
      const header = { ...names, frame: first + index, ...connection };
      const bytes = encodeFrame(header, tuples);
      return (reader = newReader()) => {
        // The network's limit may have changed since.
        const decoded = reader.read(bytes, bytes.length, user);
        // A message of ours that does not pass our own check is a fault of Quorate: on NATS its receiver would drop it.
        if (!decoded.ok) throw new InvariantError(`a frame of ${this.#sender} is malformed: ${decoded.reason}`);
        return decoded.part === undefined ? decoded.batch : null;
      };
    });
  }

  #byReference(frame: number, channel: Channel, messages: readonly Message[]): Frame["open"][] {
    if (messages.length === 0) return [];
    const batch = { ...this.#partOf(channel, frame), messages };
    return [() => batch];
  }

  /** A batch without its messages. */
  #partOf(channel: Channel, frame: number): Batch {
    const names = { cluster: this.#cluster, sender: this.#sender, boot: this.#boot, user: this.#userOn(channel) };
    return { ...names, replyTo: isAnswerable(channel) ? this.address : "", frame, messages: [] };
  }

  /** As the receiver knows it. */
  #userOn(channel: Channel): string {
    return isAnswerable(channel) ? this.#user : "";
  }

  #reportLost(channel: Channel, frame: number): void {
    if (this.#isClosed || !isReported(channel)) return;
    for (const listener of this.#listeners) listener.undelivered?.(channel, frame);
  }

  #whileOpen(onBatch: OnBatch): Subscriber {
    const reader = newReader();
    const receive = (frame: Frame): void => {
      const batch = this.#isClosed ? null : frame.open(reader);
      if (batch !== null) onBatch(batch);
    };
    return { name: this.#sender, receive };
  }

  #own(subscription: Subscription): Subscription {
    // A subscription of a closed bus would hide from senders that their frames reach nobody.
    if (this.#isClosed) subscription.close();
    else this.#subscriptions.add(subscription);
    return {
      close: () => {
        this.#subscriptions.delete(subscription);
        subscription.close();
      },
    };
  }
}
