/** Keeps the subscriptions of a bus on each of its connections. A bus has two connections while it moves to another server. */
import type { Msg, NatsConnection, Subscription } from "@nats-io/transport-node";
import type { Clock, TimerHandle } from "#protocol/ports";

/** A refused subscription is tried again after this time, because the server's permissions may have changed. */
const resubscribeMs = 2000;

/** The server's error for a subscription beyond `max_subs`. It names none, and the connection stays open. */
const limitError = /maximum subscriptions exceeded/i;

export interface Denial {
  readonly subject: string;
  /** Whether the cause is the server's limit of subscriptions, and not a permission. */
  readonly isOverLimit: boolean;
}

export interface SubjectSubscription {
  close(): void;
  /** Resolves when the servers have confirmed the end of the subscription, which a hung server never does. */
  drain(): Promise<unknown>;
}

export interface SubscribeOptions {
  /** The queue group. The server gives each message to one of its members. */
  readonly queue?: string;
  /** Called when the permission for the subscription is missing. Returns whether to try again, which is the default. */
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
  readonly deniedOn: Map<NatsConnection, Denial>;
}

export class Subscriptions {
  /** Called when a subscription is no longer denied. */
  onPermitted = (): void => undefined;
  /** Called when the server's limit has cost a subscription, or may have. */
  onOverLimit = (_denial: Denial): void => undefined;
  readonly #clock: Clock;
  readonly #entries = new Set<Entry>();
  readonly #connections = new Set<NatsConnection>();
  /** The subscriptions whose denial may still arrive. */
  readonly #unconfirmed = new WeakSet<Subscription>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(subject: string, onMessage: OnMessage, options: SubscribeOptions = {}): SubjectSubscription {
    const entry: Entry = { ...options, subject, onMessage, active: new Map(), retries: new Set(), deniedOn: new Map() };
    this.#entries.add(entry);
    for (const connection of this.#connections) this.#subscribe(entry, connection);
    return { close: () => this.#close(entry), drain: () => this.#drain(entry) };
  }

  has(subject: string): boolean {
    return [...this.#entries].some((entry) => entry.subject === subject);
  }

  /** The subscriptions that a server denies. */
  get denied(): Denial[] {
    return [...this.#entries].flatMap(({ deniedOn }) => [...deniedOn.values()]);
  }

  /** Takes an error of a server. One about its limit counts against each subscription that it has not confirmed. */
  hear(error: Error, connection: NatsConnection): void {
    if (!limitError.test(error.message)) return;
    for (const entry of this.#entries) {
      const subscription = entry.active.get(connection);
      if (subscription === undefined || subscription.isClosed() || !this.#unconfirmed.delete(subscription)) continue;
      this.onOverLimit(this.#deny(entry, connection, true));
    }
  }

  /** Call this when the NATS client has reconnected, and has sent its subscriptions again by itself. */
  reconfirm(connection: NatsConnection): void {
    for (const entry of this.#entries) this.#confirm(entry, connection);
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
    for (const connection of entry.deniedOn.keys()) this.#permit(entry, connection);
  }

  #subscribe(entry: Entry, connection: NatsConnection): void {
    if (connection.isClosed() || connection.isDraining()) return;
    const callback = (error: Error | null, message: Msg): void => {
      if (error === null) this.#deliver(entry, message, connection);
      else if (this.#entries.has(entry) && entry.onRefusal?.() !== false) this.#deny(entry, connection, false);
    };
    const { subject, queue, active } = entry;
    // After an error about the limit, the server may hold the earlier subscription all the same.
    if (active.get(connection)?.isClosed() === false) active.get(connection)?.unsubscribe();
    active.set(connection, connection.subscribe(subject, { callback, ...(queue !== undefined && { queue }) }));
    this.#confirm(entry, connection);
  }

  /** A server confirms no subscription, but its denial arrives before the answer to a later ping. */
  #confirm(entry: Entry, connection: NatsConnection): void {
    const subscription = entry.active.get(connection);
    if (subscription === undefined) return;
    this.#unconfirmed.add(subscription);
    const settle = (): void => {
      if (this.#unconfirmed.delete(subscription) && !subscription.isClosed()) this.#permit(entry, connection);
    };
    void heardFrom(connection, this.#clock).then(settle, () => undefined);
  }

  #permit({ deniedOn }: Entry, connection: NatsConnection): void {
    if (deniedOn.delete(connection)) this.onPermitted();
  }

  #deny(entry: Entry, connection: NatsConnection, isOverLimit: boolean): Denial {
    const denial = { subject: entry.subject, isOverLimit };
    const subscription = entry.active.get(connection);
    entry.deniedOn.set(connection, denial);
    const timer = this.#clock.setTimer(() => {
      entry.retries.delete(timer);
      if (entry.deniedOn.has(connection) && entry.active.get(connection) === subscription)
        this.#subscribe(entry, connection);
    }, resubscribeMs);
    entry.retries.add(timer);
    return denial;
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

/**
 * Resolves when the server has answered a ping, and its earlier errors have reached the listeners. Those pass through
 * the NATS client's status iterator, which the answer can overtake within a turn.
 */
export async function heardFrom(connection: Pick<NatsConnection, "flush">, clock: Clock): Promise<void> {
  await connection.flush();
  await new Promise<void>((resolve) => clock.defer(resolve));
}
