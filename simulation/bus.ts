/** The bus of one process on the simulated network. */
import { nodesUser } from "#protocol/identifiers";
import type { Message } from "#protocol/messages";
import type { Batch, Bus, BusEvents, BusStatus, Channel, FlowState, Inbox, Subscription } from "#protocol/ports";
import { isDirect } from "#transport/room/flow-control";
import type { ProcessClock, VirtualTime } from "./clock.ts";
import { Connection, type ConnectionLimits, type Overrun, unlimited } from "./connection.ts";
import { type FlowFrame, type FlowFramePorts, FlowFrames, flowFrames } from "./flow-frames.ts";

/** The time in which a process notices that the server has closed its connection, and connects again. */
const reconnectMs = 250;

export interface Subscriber {
  readonly bus: SimulatedBus;
  readonly onBatch: (batch: Batch) => void;
}

/** What a bus needs of network.ts, which describes these members. */
interface BusNetwork {
  readonly options: { readonly time: VirtualTime };
  readonly limits: Readonly<Record<string, ConnectionLimits>> | undefined;
  readonly overruns: { readonly name: string; readonly why: Overrun }[];
  hasQueues: boolean;
  tickets: number;
  subscribe(channel: Channel, subscriber: Subscriber): Subscription;
  send(from: SimulatedBus, channel: Channel, batch: Batch): void;
}

export class SimulatedBus implements Bus {
  readonly maxFrameBytes = 1_048_064;
  readonly maxMessageBytes = 8_388_608;
  readonly sender: string;
  readonly address: string;
  readonly clock: ProcessClock;
  readonly #user: string;
  readonly #network: BusNetwork;
  readonly #boot: string;
  readonly #listeners = new Set<Partial<BusEvents>>();
  #subscriptions: Subscription[] = [];
  #cluster = "";
  #frame = 0;
  readonly #statuses: BusStatus[] = [];
  #connected = true;
  #closed = false;
  #connection: Connection | undefined;
  #flow: FlowFrames | undefined;
  #hasInbox = false;
  /** The bus whose connection this one shares. Set it before the first frame. */
  host: SimulatedBus | undefined;

  constructor(network: BusNetwork, sender: string, boot: string, clock: ProcessClock, user: string) {
    this.#network = network;
    this.sender = sender;
    this.address = `${user}.${sender}-${boot}`;
    this.#user = user;
    this.#boot = boot;
    this.clock = clock;
  }

  get isConnected(): boolean {
    return this.#connected && !this.#closed;
  }

  /** Whether queued frames still reach the server. Those of a process that has closed its connection do. */
  get isSending(): boolean {
    return this.#connected && (this.#closed || this.clock.isAlive);
  }

  /** The queues of the connection. A process that has never had a limit has none. */
  get connection(): Connection | undefined {
    if (this.host !== undefined) return this.host.connection;
    const all = this.#network.limits;
    const limits = all?.[this.sender] ?? all?.["clients"];
    if (this.#connection !== undefined) this.#connection.limits = limits ?? unlimited;
    else if (limits !== undefined) this.#connection = this.#connect(limits);
    return this.#connection;
  }

  #connect(limits: ConnectionLimits): Connection {
    const { options, overruns } = this.#network;
    this.#network.hasQueues = true;
    return new Connection(options.time, limits, (why) => {
      if (!this.isConnected || !this.clock.isAlive) return;
      overruns.push({ name: this.sender, why });
      this.setConnected(false);
      options.time.after(reconnectMs * 1000, () => this.setConnected(true));
    });
  }

  /** The flow control, which only a network with queues needs. */
  get flow(): FlowFrames | undefined {
    if (this.#flow !== undefined || !this.#network.hasQueues) return this.#flow;
    const listeners = this.#listeners;
    const ports: FlowFramePorts = {
      nowMs: () => this.#network.options.time.nowUs / 1000,
      drawTicket: () => ++this.#network.tickets,
      takeFrames: (count) => (this.#frame += count) + 1 - count,
      send: (channel, frame, messages, extra) => this.#send(channel, frame, messages, extra),
      undelivered: (channel, frame) => this.notifyUndelivered(channel, frame),
      sendingHeld: (bytes) => listeners.forEach((listener) => listener.sendingHeld?.(bytes)),
      withheld: (channel, message, why) => listeners.forEach((listener) => listener.withheld?.(channel, message, why)),
    };
    return (this.#flow = new FlowFrames(this, ports, this.host?.flow?.windows));
  }

  setBandwidth(mbit: number, forMs: number): void {
    this.#connection ??= this.#connect(unlimited);
    this.#connection.setBandwidth(mbit, forMs);
  }

  subscribe(channel: Channel, onBatch: (batch: Batch) => void): Inbox {
    const subscription = this.#network.subscribe(channel, { bus: this, onBatch });
    this.#subscriptions.push(subscription);
    this.#hasInbox ||= channel.kind === (this.#user === nodesUser ? "client" : "reply");
    // After a drain, frames in transit still arrive while the process lives.
    return { ...subscription, drain: async () => subscription.close() };
  }

  /** This subscription receives nothing, because the simulator takes traces from the nodes' sinks. */
  subscribeTraces(_onBatch: (batch: Batch) => void): Subscription {
    return { close: () => {} };
  }

  publish(channel: Channel, messages: readonly Message[]): { readonly frame: number; readonly frames: number } {
    const frame = this.#frame + 1;
    const control = this.#hasInbox && this.isConnected ? this.flow?.control : undefined;
    if (control !== undefined && isDirect(channel)) control.publish(channel, messages);
    else this.#send(channel, ++this.#frame, messages);
    return { frame, frames: this.#frame + 1 - frame };
  }

  #send(channel: Channel, frame: number, messages: readonly Message[], extra?: FlowFrame): void {
    if (!this.isConnected || !this.clock.isAlive) return;
    const { sender, address: replyTo } = this;
    const batch = { cluster: this.#cluster, sender, boot: this.#boot, user: this.#user, replyTo, frame, messages };
    if (extra !== undefined) flowFrames.set(batch, extra);
    this.#network.send(this, channel, batch);
  }

  flowTo(channel: Channel): FlowState | undefined {
    return this.#flow?.control.to(channel);
  }

  listen(events: Partial<BusEvents>): Subscription {
    this.#listeners.add(events);
    return { close: () => void this.#listeners.delete(events) };
  }

  identify(cluster: string): void {
    this.#cluster = cluster;
  }

  flush(): Promise<void> {
    const { connection, clock } = this;
    if (connection === undefined) return Promise.resolve();
    const { time } = this.#network.options;
    return new Promise((resolve) => connection.flush(() => clock.enter(() => resolve(time.settled()))));
  }

  close(): Promise<void> {
    if (!this.#closed) {
      this.#flow?.control.close();
      this.#closed = true;
      this.dropSubscriptions();
      this.#notifyStatus("closed");
    }
    return Promise.resolve();
  }

  /** Removes the process's subscriptions, as the server does when it notices that the process is gone. */
  dropSubscriptions(): void {
    for (const subscription of this.#subscriptions) subscription.close();
    this.#subscriptions = [];
  }

  /** Breaks or restores the connection to the server. */
  setConnected(connected: boolean): void {
    if (this.#connected === connected || this.#closed) return;
    this.#connected = connected;
    // The queue keeps the order, because a change at the very end of a pause overtakes the backlog of the process.
    this.#statuses.push(connected ? "connected" : "disconnected");
    this.clock.enter(() => this.#notifyStatus(this.#statuses.shift() as BusStatus));
  }

  notifyUndelivered(channel: Channel, frame: number): void {
    for (const listener of this.#listeners) listener.undelivered?.(channel, frame);
  }

  #notifyStatus(status: BusStatus): void {
    if (status === "connected") this.#flow?.control.reconnected();
    for (const listener of this.#listeners) listener.status?.(status);
  }
}
