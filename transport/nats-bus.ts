/**
 * The bus over core NATS: lossy, duplicating, and fast. Nothing is stored; JetStream is no part of it (docs/decisions).
 *
 * A frame to a node carries a reply subject that names it. When nobody subscribes, the server answers there with an empty
 * message of status 503, which becomes `undelivered`.
 */
import { channel as diagnostics } from "node:diagnostics_channel";
import {
  type Authenticator,
  credsAuthenticator,
  errors,
  type Msg,
  type NatsConnection,
  nkeyAuthenticator,
  type PermissionViolationError,
  type Subscription as NatsSubscription,
} from "@nats-io/nats-core";
import { connect, type NodeConnectionOptions } from "@nats-io/transport-node";
import { QuorateError } from "#machines/protocol/errors";
import type { Message } from "#machines/protocol/messages";
import type {
  Batch,
  Bus,
  BusEvents,
  BusStatus,
  Channel,
  Clock,
  Inbox,
  Random,
  Subscription,
} from "#machines/protocol/ports";
import { encodeFrame, FrameReader, splitMessages } from "./codec.ts";
import { maxMessageBytes } from "./parts.ts";
import { addressOf, checkName, isAnswerable, isReported, Subjects } from "./subjects.ts";

export interface NatsCredentials {
  readonly user?: string;
  readonly pass?: string;
  readonly token?: string;
  /** Reads a `.creds` file. Called at each connection. */
  readonly creds?: () => Uint8Array;
  /** Reads a file with the seed of an nkey. Called at each connection. */
  readonly nkeySeed?: () => Uint8Array;
  /** With it, even if it is empty, a server without TLS is refused. */
  readonly tls?: object;
}

export interface NatsBusOptions {
  /** Without credentials: errors and logs show them. */
  readonly servers: string | readonly string[];
  readonly cluster: string;
  /** The sender's name in every frame: a node's name or a client's id. */
  readonly name: string;
  /** Changes with every start. */
  readonly boot: string;
  /** Who speaks here, as the permissions of the server know it; default `any`. */
  readonly user?: string;
  readonly clock: Clock;
  /** Strangers must not be able to guess what it gives. */
  readonly random: Random;
  readonly credentials?: NatsCredentials;
  /** Each loss and return of the connection, and each permission that is missing. */
  readonly onWarning?: (message: string, fields: Readonly<Record<string, unknown>>) => void;
  /** Milliseconds for the first connection; default 5,000. */
  readonly connectTimeoutMs?: number;
  /** At most once a minute for each sender subject, with how many came since. */
  readonly onMalformed?: (subject: string, reason: string, count: number) => void;
  /** As `onMalformed`, of frames with messages or fields of a newer version, which were skipped. */
  readonly onNewer?: (subject: string, count: number) => void;
}

/** Gets the length of each frame that this process sends. */
export const sentFrameBytes = diagnostics("quorate:sent-frame-bytes");

/** Largest frame we send, whatever more the server allows. */
const largestFrame = 4 * 1024 * 1024;
/** Room for subject, reply subject and protocol line in the server's count. */
const slackBytes = 512;
const reportEveryMs = 60_000;
/** Subjects whose frames are counted apart: with a wildcard, strangers choose them. */
const maxCountedSubjects = 1000;
/** A drain waits for an answer; a server that hangs must not hold a stopping node. */
const drainMs = 2000;
/** A refused subscription is tried again after this time: the server's permissions may have been changed. */
const resubscribeMs = 2000;

/**
 * Connects once; afterwards the client reconnects by itself, for ever.
 * @throws QuorateError CONFIG when the URL or the credentials are refused, UNAVAILABLE when no server answers.
 */
export async function connectNatsBus(options: NatsBusOptions): Promise<Bus> {
  const subjects = new Subjects(options.cluster, options.user);
  checkName("sender", options.name);
  checkName("boot", options.boot);
  const servers = typeof options.servers === "string" ? [options.servers] : [...options.servers];
  if (servers.length === 0) throw new QuorateError("CONFIG", "no NATS server is named: give at least one URL");
  return new NatsBus(options, subjects, await open(options, servers));
}

async function open(options: NatsBusOptions, servers: readonly string[]): Promise<NatsConnection> {
  const { user, pass, token, tls } = options.credentials ?? {};
  const settings: NodeConnectionOptions = {
    name: `quorate ${options.cluster} ${options.name}`,
    noAsyncTraces: true,
    maxReconnectAttempts: -1,
    // Else two refusals in a row close the connection for ever, as when an authentication service is slow for a while.
    ignoreAuthErrorAbort: true,
    reconnectTimeWait: 100,
    reconnectJitter: 50,
    timeout: options.connectTimeoutMs ?? (servers.length === 1 ? 5000 : 2000),
    maxPingOut: 2,
    ...(servers.length === 1 ? { servers: [...servers], pingInterval: 10_000 } : several(servers, options.random)),
    ...(user !== undefined && { user }),
    ...(pass !== undefined && { pass }),
    ...(token !== undefined && { token }),
    ...(tls !== undefined && { tls }),
    authenticator: authenticatorsOf(options.credentials ?? {}),
  };
  try {
    // When all that fails is a server that accepts and says nothing, the client (3.3.1) leaves that socket open, out of our
    // reach: it keeps the process alive until the server closes it. Commands therefore end by themselves.
    return await connect(settings);
  } catch (error) {
    throw connectError(error, servers);
  }
}

/**
 * Another server is tried soon after one hangs: it has left two pings without an answer when a third is due. Each is named twice, since the NATS
 * client forgets those that are down when it first connects.
 */
function several(servers: readonly string[], random: Random): Partial<NodeConnectionOptions> {
  const order = servers.map((server) => ({ server, at: random.below(2 ** 32) })).sort((a, b) => a.at - b.at);
  const names = order.map(({ server }) => server);
  return { servers: [...names, ...names], noRandomize: true, pingInterval: 700 };
}

/** @throws QuorateError CONFIG when a file holds no credentials. */
function authenticatorsOf({ creds, nkeySeed }: NatsCredentials): Authenticator[] {
  return [
    ...(creds === undefined ? [] : [renewed("creds", creds, credsAuthenticator)]),
    ...(nkeySeed === undefined ? [] : [renewed("nkey", nkeySeed, (seed) => nkeyAuthenticator(withoutSpace(seed)))]),
  ];
}

/** Reads the file for each connection. While it cannot be used, what it held before counts: an error here would end the connection for ever. */
function renewed(option: string, read: () => Uint8Array, make: (bytes: Uint8Array) => Authenticator): Authenticator {
  let good: Authenticator;
  const renew = (): Authenticator => {
    const next = make(read());
    next("test");
    return next;
  };
  try {
    good = renew();
  } catch {
    throw new QuorateError("CONFIG", `the file of nats.${option} holds no credentials that can be used`);
  }
  return (nonce) => {
    try {
      good = renew();
    } catch {
      // Half written, or gone.
    }
    return good(nonce);
  };
}

function withoutSpace(seed: Uint8Array): Uint8Array {
  return seed.filter((byte) => byte > 32);
}

/** What a change of configuration would mend, and waiting would not. */
const configProblems = [
  errors.AuthorizationError,
  errors.UserAuthenticationExpiredError,
  errors.InvalidArgumentError,
  errors.ProtocolError,
];

function connectError(error: unknown, servers: readonly string[]): QuorateError {
  const text = error instanceof Error ? error.message : String(error);
  const shown = servers.join(", ");
  const isConfig =
    !/timeout/i.test(text) &&
    (configProblems.some((kind) => error instanceof kind) || /certificate|tls|url/i.test(text));
  if (isConfig) {
    return new QuorateError("CONFIG", `NATS at ${shown} refused the connection: ${text}. Check URL and credentials.`, {
      cause: error,
    });
  }
  return new QuorateError("UNAVAILABLE", `no NATS server answers at ${shown}: ${text}. Is nats-server running there?`, {
    cause: error,
  });
}

const anyTrace: Channel = { kind: "trace", node: "" };

/** Counts frames by subject, and reports each subject at most once a minute. */
class FrameCounter {
  readonly #clock: Clock;
  readonly #subjects = new Map<string, { count: number; toldAt: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(subject: string, report: (count: number) => void): void {
    const now = this.#clock.now();
    if (this.#subjects.size >= maxCountedSubjects && !this.#subjects.has(subject)) this.#subjects.clear();
    const known = this.#subjects.get(subject) ?? { count: 0, toldAt: -Infinity };
    known.count += 1;
    if (now - known.toldAt >= reportEveryMs) {
      report(known.count);
      known.count = 0;
      known.toldAt = now;
    }
    this.#subjects.set(subject, known);
  }
}

/** A name that holds 96 random bits. */
function drawConnection(random: Random): string {
  const half = (): string =>
    random
      .below(2 ** 48)
      .toString(36)
      .padStart(10, "0");
  return `r${half()}${half()}`;
}

class NatsBus implements Bus {
  readonly address: string;
  readonly #options: NatsBusOptions;
  readonly #subjects: Subjects;
  readonly #connection: NatsConnection;
  readonly #lost: string;
  readonly #reports: Pick<NatsSubscription, "unsubscribe">;
  readonly #id: string;
  readonly #listeners = new Set<Partial<BusEvents>>();
  readonly #malformed: FrameCounter;
  readonly #newer: FrameCounter;
  readonly #refusals: FrameCounter;
  #maxPayload: number;
  #cluster = "";
  #frame = 0;
  #status: BusStatus = "connected";
  /** The last error that the server or the connection told of, for the log. */
  #lastError = "";
  #closing: Promise<void> | null = null;

  constructor(options: NatsBusOptions, subjects: Subjects, connection: NatsConnection) {
    this.#options = options;
    this.#subjects = subjects;
    this.#connection = connection;
    this.#malformed = new FrameCounter(options.clock);
    this.#newer = new FrameCounter(options.clock);
    this.#refusals = new FrameCounter(options.clock);
    this.#id = drawConnection(options.random);
    this.address = addressOf(subjects.user, this.#id);
    this.#lost = subjects.lost(this.#id);
    this.#maxPayload = connection.info?.max_payload ?? 1024 * 1024;
    this.#reports = this.#listenTo(`${this.#lost}.>`, (message) => this.#report(message));
    void this.#follow();
  }

  readonly maxMessageBytes = maxMessageBytes;

  get maxFrameBytes(): number {
    return Math.min(largestFrame, this.#maxPayload - slackBytes);
  }

  subscribe(channel: Channel, onBatch: (batch: Batch) => void): Inbox {
    return this.#subscribe(this.#subjects.inbox(channel), channel, onBatch);
  }

  subscribeTraces(onBatch: (batch: Batch) => void): Subscription {
    return this.#subscribe(this.#subjects.allTraces(), anyTrace, onBatch);
  }

  publish(channel: Channel, messages: readonly Message[]): { readonly frame: number; readonly frames: number } {
    const subject = this.#subjects.of(channel);
    const split = splitMessages(messages, this.maxFrameBytes);
    const frame = this.#frame + 1;
    this.#frame += split.length;
    // While disconnected the client would queue: a lossy network drops instead, and the protocol asks again.
    if (this.#status !== "connected") return { frame, frames: split.length };
    const { name, boot } = this.#options;
    const connection = isAnswerable(channel) ? this.#id : undefined;
    for (let index = 0; index < split.length; index += 1) {
      const header = { cluster: this.#cluster, sender: name, boot, frame: frame + index, connection };
      const bytes = encodeFrame(header, split[index] as unknown[]);
      sentFrameBytes.publish(bytes.length);
      const reply = isReported(channel)
        ? { reply: this.#subjects.lostFrame(this.#lost, channel, frame + index) }
        : undefined;
      try {
        this.#connection.publish(subject, bytes, reply);
      } catch {
        // Closed or draining since: lost, like anything else on this network.
        this.#setStatus(this.#connection.isClosed() ? "closed" : this.#status);
      }
    }
    return { frame, frames: split.length };
  }

  listen(events: Partial<BusEvents>): Subscription {
    this.#listeners.add(events);
    return { close: () => void this.#listeners.delete(events) };
  }

  identify(cluster: string): void {
    this.#cluster = cluster;
  }

  traffic(): { readonly sent: number; readonly received: number } {
    const { outBytes: sent, inBytes: received } = this.#connection.stats();
    return { sent, received };
  }

  async flush(): Promise<void> {
    if (this.#status !== "connected") return;
    await this.#connection.flush().catch(() => undefined);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    // Without a server there is nothing to drain.
    if (this.#status === "connected") await this.#inTime(this.#connection.drain());
    this.#reports.unsubscribe();
    await this.#connection.close().catch(() => undefined);
    this.#setStatus("closed");
  }

  #subscribe(pattern: string, channel: Channel, onBatch: (batch: Batch) => void): Inbox {
    const reader = new FrameReader(this.#options.clock);
    const subscription = this.#listenTo(pattern, (message) => {
      const { subject, data } = message;
      const user = this.#subjects.userIn(channel, subject);
      if (user === null) return undefined;
      const decoded = reader.read(data, this.maxFrameBytes + slackBytes, user);
      // A malformed frame names nobody that can be believed: the subject has to do.
      if (!decoded.ok)
        return this.#malformed.add(subject, (count) => this.#options.onMalformed?.(subject, decoded.reason, count));
      if (decoded.part !== undefined) return undefined;
      if (decoded.skipped > 0) this.#newer.add(subject, (count) => this.#options.onNewer?.(subject, count));
      return onBatch(decoded.batch);
    });
    return {
      close: () => subscription.unsubscribe(),
      drain: () => (this.#status === "connected" ? this.#inTime(subscription.drain()) : Promise.resolve()),
    };
  }

  /** Waits for an answer of the server, but not for ever. */
  async #inTime(answer: Promise<void>): Promise<void> {
    const { clock } = this.#options;
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(resolve, drainMs);
      const end = (): void => {
        clock.clearTimer(timer);
        resolve();
      };
      answer.then(end, end);
    });
  }

  #listenTo(subject: string, onMessage: (message: Msg) => void): Pick<NatsSubscription, "unsubscribe" | "drain"> {
    const { clock } = this.#options;
    let isClosed = false;
    let timer: unknown;
    const open = (): NatsSubscription =>
      this.#connection.subscribe(subject, {
        callback: (error, message) => {
          if (error === null) this.#handle(onMessage, message);
          else if (!isClosed) timer = clock.setTimer(again, resubscribeMs);
        },
      });
    const again = (): void => {
      timer = undefined;
      if (!this.#connection.isClosed() && !this.#connection.isDraining()) subscription = open();
    };
    let subscription = open();
    const end = (): void => {
      isClosed = true;
      if (timer !== undefined) clock.clearTimer(timer);
    };
    return {
      unsubscribe: () => {
        end();
        subscription.unsubscribe();
      },
      drain: () => {
        end();
        return subscription.drain();
      },
    };
  }

  /** An error thrown into the NATS client would end its reading for ever, in silence: it is thrown outside instead. */
  #handle(onMessage: (message: Msg) => void, message: Msg): void {
    try {
      onMessage(message);
    } catch (thrown) {
      this.#options.clock.defer(() => {
        throw thrown;
      });
    }
  }

  #report(message: Msg): void {
    // Only the server's own report counts: empty, with status 503.
    if (message.data.length > 0 || message.headers?.code !== 503) return;
    const lost = this.#subjects.parseLostFrame(this.#lost, message.subject);
    if (lost === null) return;
    for (const listener of this.#listeners) listener.undelivered?.(lost.channel, lost.frame);
  }

  async #follow(): Promise<void> {
    const server = (): string => this.#connection.getServer();
    for await (const status of this.#connection.status()) {
      if (status.type === "disconnect" || status.type === "staleConnection") {
        if (this.#status === "connected") this.#warn("the connection to NATS is lost", { server: server() });
        this.#setStatus("disconnected");
      } else if (status.type === "reconnect") {
        // It may be another server, with another limit.
        this.#maxPayload = this.#connection.info?.max_payload ?? this.#maxPayload;
        if (this.#status !== "connected") this.#warn("connected to NATS again", { server: server() });
        this.#lastError = "";
        this.#setStatus("connected");
      } else if (status.type === "close") this.#setStatus("closed");
      else if (status.type === "error") this.#hearError(status.error);
    }
  }

  /** The same error comes with each attempt to connect: it is told once. */
  #hearError(error: Error): void {
    if (error instanceof errors.PermissionViolationError) return this.#refused(error);
    if (error.message === this.#lastError) return;
    this.#lastError = error.message;
    this.#warn("the NATS server reports an error", { error: error.message });
  }

  #refused({ operation, subject }: PermissionViolationError): void {
    const kind = this.#subjects.kindOf(subject);
    const refusal = { operation: operation === "publish" ? "publish" : "subscribe", subject, kind } as const;
    this.#refusals.add(`${operation} ${subject}`, (count) =>
      this.#warn("a permission is missing on the NATS server", { operation: refusal.operation, subject, count }),
    );
    for (const listener of this.#listeners) listener.refused?.(refusal);
  }

  #warn(message: string, fields: Readonly<Record<string, unknown>>): void {
    this.#options.onWarning?.(message, fields);
  }

  #setStatus(status: BusStatus): void {
    if (this.#status === status || this.#status === "closed") return;
    this.#status = status;
    for (const listener of this.#listeners) listener.status?.(status);
  }
}
