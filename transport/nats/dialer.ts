/** Finds a NATS server that accepts the login, and classifies the failures. */
import type { Socket } from "node:net";
import { onAbort } from "#common/waits";
import { type Auth, type ConnectionOptions, errors } from "@nats-io/transport-node";
import { QuorateError } from "#common/errors";
import type { Clock, Random } from "#machines/protocol/ports";
import { isError, toError } from "#common/realms";
import { connectOver, type LoggedIn } from "./connection.ts";
import { authenticate, type Authenticator, authenticatorsOf, type NatsCredentials } from "./credentials.ts";
import { type Endpoint, formatEndpoint, ServerPool } from "./server-pool.ts";
import { type OpenSocket, openSocket } from "./socket.ts";
import { type Attempt, staggeredRace } from "./staggered-race.ts";

/** The options of the NATS client that an application can set. They have that client's meanings, and other defaults (docs/operations/NATS.md). */
export type NatsClientOptions = Pick<
  ConnectionOptions,
  | "name"
  | "inboxPrefix"
  | "ignoreClusterUpdates"
  | "noRandomize"
  | "verbose"
  | "pedantic"
  | "timeout"
  | "pingInterval"
  | "maxPingOut"
  | "reconnectTimeWait"
  | "reconnectJitter"
  | "reconnectDelayHandler"
>;

export interface DialerOptions {
  /** The URLs, without credentials, because errors and logs show them. */
  readonly servers: readonly string[];
  readonly credentials: NatsCredentials;
  readonly client: NatsClientOptions;
  readonly clock: Clock;
  readonly random: Random;
}

export interface Dialed extends LoggedIn {
  readonly socket: Socket;
  readonly endpoint: Endpoint;
}

export class Dialer {
  readonly #options: DialerOptions;
  readonly #pool: ServerPool;
  readonly #login: ConnectionOptions;
  readonly #authenticators: readonly Authenticator[];
  readonly #timeoutMs: number;

  /** @throws QuorateError CONFIG */
  constructor(options: DialerOptions) {
    const { servers, credentials, client, random } = options;
    const { user, pass, token } = credentials;
    this.#options = options;
    this.#pool = new ServerPool(servers, client.noRandomize === true ? undefined : random);
    this.#timeoutMs = client.timeout ?? 5000;
    this.#authenticators = authenticatorsOf(credentials);
    this.#login = {
      pingInterval: 700,
      ...client,
      ...(user !== undefined && { user }),
      ...(pass !== undefined && { pass }),
      ...(token !== undefined && { token }),
      noAsyncTraces: true,
      // The link decides when a server is silent and `#dial` has the timeout, so the client's own limits must not be reached.
      maxPingOut: Number.MAX_SAFE_INTEGER,
      timeout: 2 ** 31 - 1,
      reconnectDelayHandler: () => 0,
    };
  }

  /**
   * Tries each server once.
   * @throws QuorateError CONFIG if a server refuses the credentials or TLS fails, UNAVAILABLE if no server answers.
   */
  async connect(): Promise<Dialed> {
    try {
      return await this.#race(this.#attempts(undefined), new AbortController().signal);
    } catch (error) {
      throw connectError(causesOf(error), this.#options.servers);
    }
  }

  /** Tries all servers until one accepts, or `signal` aborts. `left` is tried after the others of its kind. */
  reconnect(left: Endpoint, signal: AbortSignal, onRefusal: (error: Error) => void): Promise<Dialed> {
    return this.#race(this.#attempts(left), signal, (error) => {
      for (const cause of causesOf(error).filter(isRefusal)) onRefusal(cause);
      return this.pauseMs();
    });
  }

  /** Returns the pause between two attempts to reach the same server. */
  pauseMs(): number {
    const { reconnectDelayHandler, reconnectTimeWait = 100, reconnectJitter = 50 } = this.#options.client;
    try {
      const pauseMs = reconnectDelayHandler?.();
      if (Number.isFinite(pauseMs)) return pauseMs as number;
    } catch {
      // A failing handler of the application must not end the reconnects.
    }
    return reconnectTimeWait + this.#options.random.below(Math.floor(reconnectJitter) + 1);
  }

  /** Takes over the servers that a connection's server advertises. */
  learn({ advertised, socket, endpoint }: Dialed): void {
    const urls = advertised();
    if (this.#options.client.ignoreClusterUpdates !== true && urls !== undefined)
      this.#pool.advertise(urls, "encrypted" in socket ? endpoint.tlsName : undefined);
  }

  #attempts(left: Endpoint | undefined): Attempt<Dialed>[] {
    return this.#pool.servers(left).map((server) => async (signal) => {
      const addresses = await this.#inTime(signal, () => this.#pool.addressesOf(server, left));
      const dials = addresses.map((address) => (inner: AbortSignal) => this.#dial(address, inner));
      return this.#race(dials, signal);
    });
  }

  #race(attempts: Attempt<Dialed>[], signal: AbortSignal, retryMs?: (error: unknown) => number): Promise<Dialed> {
    const discard = ({ socket }: Dialed): void => void socket.destroy();
    return staggeredRace(attempts, { clock: this.#options.clock, signal, discard, retryMs });
  }

  #dial(endpoint: Endpoint, outer: AbortSignal): Promise<Dialed> {
    return this.#inTime(outer, async (signal) => {
      const open = await openSocket(endpoint, this.#options.credentials.tls, signal);
      const fields = await this.#authenticate(open, signal);
      const login = { ...this.#login, authenticator: () => fields, servers: formatEndpoint(endpoint) };
      return { ...(await connectOver(open, login)), socket: open.socket, endpoint };
    });
  }

  /** Rejects if the socket closes first, as it does when the server's time for a login has passed. */
  #authenticate({ socket, greeting }: OpenSocket, signal: AbortSignal): Promise<Auth> {
    return new Promise((resolve, reject) => {
      const onClose = (): void => reject(new Error("the connection was closed before nats.authenticator answered"));
      socket.once("close", onClose);
      void authenticate(this.#authenticators, greeting.nonce, signal)
        .then(resolve, reject)
        .finally(() => socket.off("close", onClose));
    });
  }

  /** Runs `work` with a signal that aborts unless it succeeds in time. The signal of work that has succeeded never aborts. */
  async #inTime<T>(outer: AbortSignal, work: Attempt<T>): Promise<T> {
    const { clock } = this.#options;
    const controller = new AbortController();
    const aborted = new Promise<never>((_, reject) =>
      onAbort(controller.signal, () => reject(new Error(`timeout after ${this.#timeoutMs} ms`))),
    );
    const abort = (): void => controller.abort();
    const timer = clock.setTimer(abort, this.#timeoutMs);
    const forgetSignal = onAbort(outer, abort);
    try {
      return await Promise.race([aborted, work(controller.signal)]);
    } catch (error) {
      abort();
      throw error;
    } finally {
      clock.clearTimer(timer);
      forgetSignal();
    }
  }
}

function causesOf(error: unknown): Error[] {
  if (isError(error) && error.name === "AggregateError") return (error as AggregateError).errors.flatMap(causesOf);
  return [toError(error)];
}

const refusals = [
  QuorateError,
  errors.AuthorizationError,
  errors.UserAuthenticationExpiredError,
  errors.InvalidArgumentError,
  errors.ProtocolError,
];

/** Whether a change of the configuration would fix the error, and waiting would not. */
function isRefusal(error: NodeJS.ErrnoException): boolean {
  // An error of a system call may quote a host name with any word in it. A reset during the handshake mentions TLS.
  if (error.syscall !== undefined || error.code === "ECONNRESET" || /timeout/i.test(error.message)) return false;
  return refusals.some((kind) => error instanceof kind) || /certificate|tls|ssl/i.test(error.message);
}

function connectError(causes: readonly Error[], servers: readonly string[]): QuorateError {
  const shown = servers.join(", ");
  const refusal = causes.find(isRefusal);
  const cause = refusal ?? causes[0];
  const text = cause?.message.trim();
  return refusal === undefined
    ? new QuorateError("UNAVAILABLE", `no NATS server answers at ${shown}: ${text}. Is nats-server running there?`, {
        cause,
      })
    : new QuorateError("CONFIG", `NATS at ${shown} refused the connection: ${text}. Check URL and credentials.`, {
        cause,
      });
}
