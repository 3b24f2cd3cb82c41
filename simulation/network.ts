/**
 * The simulated network: a bus for each process, over virtual time. It loses, repeats, delays and reorders frames, cuts
 * directed links, and tells a sender that nobody subscribes: because the receiver is gone, or wrongly although it lives
 * (the frame is then really not delivered, as when a server has just dropped a slow subscriber).
 */
import { anyUser, type NodeName } from "#protocol/identifiers";
import type { Batch, Channel, Subscription } from "#protocol/ports";
import { SimulatedBus, type Subscriber } from "./bus.ts";
import type { ProcessClock, VirtualTime } from "./clock.ts";
import { bytesOf, type ConnectionLimits, type Overrun } from "./connection.ts";
import { type FlowFrames, flowFrames } from "./flow-frames.ts";
import { FrameRules } from "./frame-rules.ts";
import type { SeededRandom } from "./random.ts";

export interface LinkConditions {
  /** The share of frames that are lost. Like all shares here, it is between 0 and 1. */
  readonly loss: number;
  readonly duplicates: number;
  /** The minimum delay of a frame, and the mean of the random delay that is added to it. */
  readonly minDelayUs: number;
  readonly meanDelayUs: number;
  /** The share of frames that are late by up to `lateUs`, so that they may arrive in a later epoch. */
  readonly late: number;
  readonly lateUs: number;
  /** Whether the frames of a link arrive in order, as over one NATS connection. Late and repeated frames never do. */
  readonly ordered: boolean;
  /** Share of frames that are reported undelivered though the receiver lives. */
  readonly falseOffline: number;
}

export const calmNetwork: LinkConditions = {
  loss: 0,
  duplicates: 0,
  minDelayUs: 80,
  meanDelayUs: 120,
  late: 0,
  lateUs: 0,
  ordered: true,
  falseOffline: 0,
};

export interface NetworkCounts {
  published: number;
  delivered: number;
  lost: number;
  cut: number;
  repeated: number;
  late: number;
  undelivered: number;
  falseOffline: number;
}

/** An observer sees every frame in transit. The checkers and the trace hash use it. */
export interface NetworkObserver {
  published(sender: string, channel: Channel, batch: Batch): void;
  delivered(sender: string, receiver: string, batch: Batch): void;
}

export interface NetworkOptions {
  readonly time: VirtualTime;
  /** Returns the random stream of a link, or that of a sender's frames without a receiver. */
  random(link: string): SeededRandom;
  readonly observer: NetworkObserver;
  /** Whether messages are frozen. That is slow, but finds code that modifies a received message. */
  readonly freeze: boolean;
  /** Encodes and decodes a frame as a real bus does, and returns the messages that arrive. */
  readonly recode?: ((batch: Batch) => Batch) | undefined;
}

/** The state of one direction between two processes, which outlasts their restarts. */
interface NetworkLink {
  readonly random: SeededRandom;
  /** The arrival time of the link's last ordered frame. */
  lastArrivalUs: number;
  /** Whether the link drops all frames. */
  isCut: boolean;
}

export class Network {
  readonly options: NetworkOptions;
  readonly counts: NetworkCounts = {
    published: 0,
    delivered: 0,
    lost: 0,
    cut: 0,
    repeated: 0,
    late: 0,
    undelivered: 0,
    falseOffline: 0,
  };
  conditions: LinkConditions = calmNetwork;
  /** The limits of each node's connection, and under `clients` those of every other one. By default there are none. */
  limits: Readonly<Record<string, ConnectionLimits>> | undefined;
  /** Whether any connection has had a limit. From then on, all buses use the flow control. */
  hasQueues = false;
  /** The connections that the server has closed, because they were too far behind. */
  readonly overruns: { readonly name: string; readonly why: Overrun }[] = [];
  /** The number of tickets of the flow control so far. */
  tickets = 0;
  /** The rules for selected kinds of frames, which apply in addition to the conditions. */
  readonly rules = new FrameRules();
  /** The subscribers, by kind of channel and then by its node or client. */
  readonly #subscribers = new Map<Channel["kind"], Map<string, Set<Subscriber>>>();
  /** The links, by sender and then by receiver. */
  readonly #links = new Map<string, Map<string, NetworkLink>>();
  /** The frames that were reported as undelivered. They must not arrive later. */
  readonly #refused = new WeakSet<Batch>();
  /** The arrival time of the last held frame, by receiver. */
  readonly #lastLateUs = new Map<string, number>();

  constructor(options: NetworkOptions) {
    this.options = options;
  }

  bus(sender: string, boot: string, clock: ProcessClock, user = anyUser): SimulatedBus {
    return new SimulatedBus(this, sender, boot, clock, user);
  }

  /** Drops all further frames from `from` to `to`. Frames in transit still arrive. */
  cut(from: NodeName, to: NodeName): void {
    this.#link(from, to).isCut = true;
  }

  heal(): void {
    for (const links of this.#links.values()) for (const link of links.values()) link.isCut = false;
    this.rules.clear();
    this.conditions = calmNetwork;
    this.limits = undefined;
  }

  healLink(from: NodeName, to: NodeName): void {
    this.#link(from, to).isCut = false;
  }

  subscribe(channel: Channel, subscriber: Subscriber): Subscription {
    const named = this.#subscribers.get(channel.kind) ?? new Map<string, Set<Subscriber>>();
    this.#subscribers.set(channel.kind, named);
    const all = named.get(nameOf(channel)) ?? new Set<Subscriber>();
    named.set(nameOf(channel), all.add(subscriber));
    return { close: () => void all.delete(subscriber) };
  }

  send(from: SimulatedBus, channel: Channel, batch: Batch): void {
    const { observer, freeze } = this.options;
    if (freeze) deepFreeze(batch);
    this.counts.published += 1;
    observer.published(from.sender, channel, batch);
    const { connection } = from;
    if (connection === undefined) this.#forward(from, channel, batch);
    else connection.send(this.#bytesOf(batch), () => from.isSending && this.#forward(from, channel, batch));
  }

  #bytesOf(batch: Batch): number {
    return flowFrames.get(batch)?.bytes ?? bytesOf(batch);
  }

  /** Passes on a frame that has reached the server. */
  #forward(from: SimulatedBus, channel: Channel, batch: Batch): void {
    const { rules } = this;
    if (!rules.isEmpty && rules.take(from.sender, channel, batch, () => this.#arriveLate(from, channel, batch))) return;
    const { random } = this.#link(from.sender, noReceiver);
    // The decision applies to all subscribers, because a dead process and its successor may both be subscribed.
    if (isReported(channel) && random.chance(this.conditions.falseOffline)) {
      this.counts.falseOffline += 1;
      this.#undelivered(from, channel, batch);
      return;
    }
    let receivers = 0;
    for (const subscriber of this.#subscribers.get(channel.kind)?.get(nameOf(channel)) ?? []) {
      if (!subscriber.bus.isConnected) continue;
      receivers += 1;
      this.#route(from, subscriber, batch);
    }
    if (receivers === 0 && !random.chance(this.conditions.loss)) this.#undelivered(from, channel, batch);
  }

  /**
   * Delivers a held frame to the current subscribers. It ignores cuts, because the frame was in transit before them.
   */
  #arriveLate(from: SimulatedBus, channel: Channel, batch: Batch): void {
    if (this.#refused.has(batch)) return;
    const { time } = this.options;
    for (const subscriber of this.#subscribers.get(channel.kind)?.get(nameOf(channel)) ?? []) {
      const { sender } = subscriber.bus;
      const delayUs = this.#delayUs(this.#link(from.sender, sender).random);
      // Held frames arrive in the order in which they were sent.
      const arrivalUs = Math.max(time.nowUs + delayUs, (this.#lastLateUs.get(sender) ?? 0) + 1);
      this.#lastLateUs.set(sender, arrivalUs);
      this.#deliver(from, subscriber, batch, arrivalUs);
    }
  }

  #route(from: SimulatedBus, to: Subscriber, batch: Batch): void {
    const { loss, duplicates } = this.conditions;
    const link = this.#link(from.sender, to.bus.sender);
    const { random } = link;
    if (link.isCut) {
      this.counts.cut += 1;
      return;
    }
    if (random.chance(loss)) {
      this.counts.lost += 1;
      return;
    }
    this.#deliver(from, to, batch, this.#arrivalUs(link));
    if (random.chance(duplicates)) {
      this.counts.repeated += 1;
      this.#deliver(from, to, batch, this.options.time.nowUs + this.#delayUs(random) + random.below(5000));
    }
  }

  #arrivalUs(link: NetworkLink): number {
    const { random } = link;
    const { time } = this.options;
    const { late, lateUs, ordered } = this.conditions;
    if (random.chance(late)) {
      this.counts.late += 1;
      return time.nowUs + this.#delayUs(random) + random.below(lateUs);
    }
    const arrivalUs = time.nowUs + this.#delayUs(random);
    if (!ordered) return arrivalUs;
    link.lastArrivalUs = Math.max(arrivalUs, link.lastArrivalUs);
    return link.lastArrivalUs;
  }

  #link(from: string, to: string): NetworkLink {
    let links = this.#links.get(from);
    if (links === undefined) this.#links.set(from, (links = new Map()));
    let link = links.get(to);
    if (link === undefined) {
      link = { random: this.options.random(`${from}>${to}`), lastArrivalUs: 0, isCut: false };
      links.set(to, link);
    }
    return link;
  }

  #delayUs(random: SeededRandom): number {
    const { minDelayUs, meanDelayUs } = this.conditions;
    return Math.ceil(minDelayUs + random.exponential(meanDelayUs));
  }

  #deliver(from: SimulatedBus, to: Subscriber, batch: Batch, atUs: number): void {
    const { time, observer, recode } = this.options;
    const { connection, flow } = to.bus;
    const bytes = flow === undefined ? 0 : this.#bytesOf(batch);
    const arrive = (read?: () => void): void => {
      if (!to.bus.isConnected || !to.bus.clock.isAlive) return read?.();
      return to.bus.clock.enter(() => {
        read?.();
        if (!to.bus.isConnected) return;
        this.counts.delivered += 1;
        observer.delivered(from.sender, to.bus.sender, batch);
        flow?.windows.room.window.passed(bytes);
        const receive = flow && flowFrames.get(batch)?.receive;
        if (receive === undefined) to.onBatch(recode === undefined ? batch : recode(batch));
        else receive(flow as FlowFrames, batch);
      });
    };
    time.at(atUs, connection === undefined ? () => arrive() : () => connection.receive(bytes, arrive));
  }

  #undelivered(from: SimulatedBus, channel: Channel, batch: Batch): void {
    const report = flowFrames.get(batch)?.undelivered;
    if (report === undefined && !isReported(channel)) return;
    this.#refused.add(batch);
    this.counts.undelivered += 1;
    this.options.time.after(this.#delayUs(this.#link(from.sender, noReceiver).random), () =>
      from.clock.enter(report ?? (() => from.notifyUndelivered(channel, batch.frame))),
    );
  }
}

/**
 * Whether an undelivered frame is reported. That holds only for frames to one process, as nobody waits for the others.
 */
function isReported(channel: Channel): boolean {
  return channel.kind === "peer" || channel.kind === "client" || channel.kind === "admin";
}

/** Stands for the receiver of a broadcast, or of a frame that reaches no process. */
const noReceiver = "";

function nameOf(channel: Channel): string {
  switch (channel.kind) {
    case "reply":
      return channel.id;
    case "peer":
    case "client":
    case "admin":
    case "trace":
      return channel.node;
    case "discover":
    case "gossip":
    case "watch":
      return "";
  }
}

/** Freezes a message. Its values are skipped, because byte arrays cannot be frozen. */
function deepFreeze(value: unknown): void {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || Object.isFrozen(value)) return;
  Object.freeze(value);
  for (const inner of Object.values(value)) deepFreeze(inner);
}
