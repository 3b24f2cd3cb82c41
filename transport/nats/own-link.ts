/**
 * A link over connections that Quorate opens. Each connection is used for one server only, and the link replaces it in three cases:
 *
 * - It has closed. Frames are dropped until another one is open.
 * - Its server is in lame duck mode. The link opens the next connection first and keeps both for a moment, so no frame is lost.
 * - Its server is silent. The link stays while it looks for another, because a slow server may still answer the requests in flight.
 */
import type { NatsConnection } from "@nats-io/transport-node";
import { pause } from "#common/waits";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { type Dialed, Dialer, type DialerOptions } from "./dialer.ts";
import { drainMs, type Link, type LinkListener, succeedsWithin } from "./link.ts";
import { formatEndpoint } from "./server-pool.ts";
import { Subscriptions } from "./subscriptions.ts";

/** How long a replaced connection stays subscribed. The new subscriptions have to cross the routes between the servers in this time. */
const overlapMs = 500;
/** How long a replaced connection may take to send its queued frames, as on a slow network. */
const retireMs = 30_000;
/** A silent connection is closed after this many times `maxPingOut` pings, even if no other server answers. */
const giveUpFactor = 4;

/** @throws QuorateError CONFIG if the URL or the credentials are refused, UNAVAILABLE if no server answers. */
export async function openLink(options: DialerOptions): Promise<Link> {
  const dialer = new Dialer(options);
  return new OwnLink(dialer, await dialer.connect(), options);
}

interface WatchedConnection extends Dialed {
  isLameDuck: boolean;
  /** The number of ping intervals in a row in which no byte has arrived. Pings are counted, not time, because this process may have been paused. */
  silentPings: number;
  bytesRead: number;
}

class OwnLink implements Link {
  readonly subscriptions: Subscriptions;
  readonly isShared = false;
  readonly #dialer: Dialer;
  readonly #clock: Clock;
  readonly #maxPingOut: number;
  /** The open connections: the current one, and the replaced ones with the timer that ends their overlap. */
  readonly #open = new Map<WatchedConnection, TimerHandle | undefined>();
  #current: WatchedConnection;
  #listener: LinkListener | undefined;
  #search: AbortController | undefined;
  #adoptedAtMs = 0;

  constructor(dialer: Dialer, first: Dialed, { clock, client }: DialerOptions) {
    this.subscriptions = new Subscriptions(clock);
    this.#dialer = dialer;
    this.#clock = clock;
    this.#maxPingOut = client.maxPingOut ?? 2;
    this.#current = this.#adopt(first);
  }

  get connection(): NatsConnection {
    return this.#current.connection;
  }

  start(listener: LinkListener): void {
    this.#listener = listener;
    this.#reconsider();
  }

  async close(): Promise<void> {
    this.#listener = undefined;
    this.#reconsider();
    await Promise.all([...this.#open.keys()].map((one) => this.#retire(one, this.#isSilent(one) ? 0 : drainMs)));
    await this.subscriptions.closeAll(() => Promise.resolve());
  }

  #adopt(dialed: Dialed): WatchedConnection {
    const watched = { ...dialed, isLameDuck: dialed.connection.info?.ldm === true, silentPings: 0, bytesRead: 0 };
    this.#adoptedAtMs = this.#clock.now();
    this.#open.set(watched, undefined);
    this.#dialer.learn(dialed);
    this.subscriptions.attach(dialed.connection);
    void this.#follow(watched);
    void dialed.connection.closed().then(() => this.#onClosed(watched));
    return watched;
  }

  async #follow(watched: WatchedConnection): Promise<void> {
    if (watched.connection.isClosed()) return;
    for await (const status of watched.connection.status()) {
      if (watched !== this.#current) continue;
      if (status.type === "ldm") watched.isLameDuck = true;
      else if (status.type === "ping") this.#onPing(watched);
      else if (status.type === "update") this.#dialer.learn(watched);
      else if (status.type === "error") this.#listener?.error(status.error);
      this.#reconsider();
    }
  }

  /** Any byte counts as an answer, because a PONG may be queued behind large frames. */
  #onPing(watched: WatchedConnection): void {
    const { bytesRead } = watched.socket;
    watched.silentPings = bytesRead === watched.bytesRead ? watched.silentPings + 1 : 0;
    watched.bytesRead = bytesRead;
    if (watched.silentPings >= giveUpFactor * this.#maxPingOut) watched.socket.destroy();
  }

  #isSilent({ silentPings }: WatchedConnection): boolean {
    return silentPings >= this.#maxPingOut;
  }

  #onClosed(watched: WatchedConnection): void {
    const timer = this.#open.get(watched);
    if (timer !== undefined) this.#clock.clearTimer(timer);
    this.#open.delete(watched);
    this.subscriptions.detach(watched.connection);
    if (watched !== this.#current) return;
    this.#listener?.status("disconnected", formatEndpoint(watched.endpoint));
    this.#reconsider();
  }

  /** Runs a search for as long as the link needs another connection. */
  #reconsider(): void {
    const current = this.#current;
    const isUsable = this.#open.has(current) && !current.isLameDuck && !this.#isSilent(current);
    if (isUsable || this.#listener === undefined) {
      this.#search?.abort();
      this.#search = undefined;
    } else if (this.#search === undefined) {
      this.#search = new AbortController();
      void this.#replace(this.#search.signal);
    }
  }

  async #replace(signal: AbortSignal): Promise<void> {
    // The pause prevents a busy loop with a server that closes each connection right after the login.
    const pauseMs = this.#adoptedAtMs + this.#dialer.pauseMs() - this.#clock.now();
    if (pauseMs > 0) await pause(this.#clock, pauseMs, signal);
    const old = this.#current;
    const onRefusal = (error: Error): void => this.#listener?.error(error);
    const next = await this.#dialer.reconnect(old.endpoint, signal, onRefusal).catch(() => undefined);
    if (next === undefined || signal.aborted) return void next?.socket.destroy();
    const from = formatEndpoint(old.endpoint);
    const to = formatEndpoint(next.endpoint);
    const isLossless = this.#open.has(old) && !this.#isSilent(old);
    if (!isLossless) this.#listener?.status("disconnected", from);
    if (signal.aborted) return void next.socket.destroy();
    if (this.#open.has(old))
      this.#open.set(
        old,
        this.#clock.setTimer(() => void this.#retire(old, retireMs), overlapMs),
      );
    this.#search = undefined;
    this.#current = this.#adopt(next);
    if (isLossless) this.#listener?.moved(from, to);
    else this.#listener?.status("connected", to);
    return this.#reconsider();
  }

  /** Closes a connection after its server has confirmed all frames, or after `timeoutMs`. */
  async #retire({ connection }: WatchedConnection, timeoutMs: number): Promise<void> {
    const closed = connection.closed();
    // The drain fails if one is already running, and never ends if the socket closes meanwhile.
    connection.drain().catch(() => undefined);
    await succeedsWithin(this.#clock, timeoutMs, closed);
    await connection.close();
  }
}
