/** Keeps the subscriptions of a bus on each of its connections. A bus has two connections while it moves to another server. */
import type { Msg, NatsConnection, Subscription } from "@nats-io/transport-node";
import type { Clock, TimerHandle } from "#protocol/ports";

/** A refused subscription is tried again after this time, because the server's permissions may have changed. */
const resubscribeMs = 2000;

export interface SubjectSubscription {
  close(): void;
  /** Resolves when the servers have confirmed the end of the subscription, which a hung server never does. */
  drain(): Promise<unknown>;
}

export interface SubscribeOptions {
  /** The queue group. The server gives each message to one of its members. */
  readonly queue?: string;
  /** Called when a server refuses the subscription. Returns whether to try again, which is the default. */
  readonly onRefusal?: () => boolean;
}

/** `arrival` is the connection that has delivered the message. */
type OnMessage = (message: Msg, arrival: NatsConnection) => void;

interface Entry extends SubscribeOptions {
  readonly subject: string;
  readonly onMessage: OnMessage;
  readonly active: Map<NatsConnection, Subscription>;
  readonly retries: Set<TimerHandle>;
  /** The connections whose server has denied the subscription, and has not accepted it since. */
  readonly deniedOn: Set<NatsConnection>;
}

export class Subscriptions {
  /** Called when a subscription is no longer denied. */
  onPermitted = (): void => undefined;
  readonly #clock: Clock;
  readonly #entries = new Set<Entry>();
  readonly #connections = new Set<NatsConnection>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(subject: string, onMessage: OnMessage, options: SubscribeOptions = {}): SubjectSubscription {
    const entry: Entry = { ...options, subject, onMessage, active: new Map(), retries: new Set(), deniedOn: new Set() };
    this.#entries.add(entry);
    for (const connection of this.#connections) this.#subscribe(entry, connection);
    return { close: () => this.#close(entry), drain: () => this.#drain(entry) };
  }

  has(subject: string): boolean {
    return [...this.#entries].some((entry) => entry.subject === subject);
  }

  /** The subjects of the subscriptions that a server denies. */
  get denied(): string[] {
    return [...this.#entries].flatMap(({ subject, deniedOn }) => (deniedOn.size > 0 ? subject : []));
  }

  attach(connection: NatsConnection): void {
    this.#connections.add(connection);
    for (const entry of this.#entries) this.#subscribe(entry, connection);
  }

  /** Forgets a connection that has closed. */
  detach(connection: NatsConnection): void {
    this.#connections.delete(connection);
    for (const entry of this.#entries) {
      entry.active.delete(connection);
      this.#permit(entry, connection);
    }
  }

  /** Ends all subscriptions. No message is delivered once `wait` has resolved, even if it has not waited for the drain. */
  async closeAll(wait: (drained: Promise<unknown>) => Promise<unknown>): Promise<void> {
    const entries = [...this.#entries];
    await wait(Promise.all(entries.map((entry) => this.#drain(entry))));
    for (const entry of entries) this.#close(entry);
  }

  #close(entry: Entry): void {
    this.#remove(entry);
    for (const subscription of entry.active.values()) if (!subscription.isClosed()) subscription.unsubscribe();
  }

  #drain(entry: Entry): Promise<unknown> {
    this.#remove(entry);
    return Promise.allSettled([...entry.active.values()].map((subscription) => subscription.drain()));
  }

  #remove(entry: Entry): void {
    this.#entries.delete(entry);
    for (const timer of entry.retries) this.#clock.clearTimer(timer);
  }

  #subscribe(entry: Entry, connection: NatsConnection): void {
    if (connection.isClosed() || connection.isDraining()) return;
    const callback = (error: Error | null, message: Msg): void =>
      error === null ? this.#deliver(entry, message, connection) : this.#retry(entry, connection);
    const { subject, queue } = entry;
    const subscription = connection.subscribe(subject, { callback, ...(queue !== undefined && { queue }) });
    entry.active.set(connection, subscription);
    // A server confirms no subscription, but its denial arrives before the answer to a later ping.
    if (entry.deniedOn.has(connection))
      connection.flush().then(
        () => subscription.isClosed() || this.#permit(entry, connection),
        () => undefined,
      );
  }

  #permit({ deniedOn }: Entry, connection: NatsConnection): void {
    if (deniedOn.delete(connection)) this.onPermitted();
  }

  #retry(entry: Entry, connection: NatsConnection): void {
    if (!this.#entries.has(entry) || entry.onRefusal?.() === false) return;
    entry.deniedOn.add(connection);
    const timer = this.#clock.setTimer(() => {
      entry.retries.delete(timer);
      this.#subscribe(entry, connection);
    }, resubscribeMs);
    entry.retries.add(timer);
  }

  /** An error thrown into the NATS client would silently end its reading, so it is rethrown in a later turn. */
  #deliver({ onMessage }: Entry, message: Msg, arrival: NatsConnection): void {
    try {
      onMessage(message, arrival);
    } catch (thrown) {
      this.#clock.defer(() => {
        throw thrown;
      });
    }
  }
}
