/** The public types of the connection to NATS, which nodes and clients share. */

/**
 * Credentials, TLS and other options of the NATS client. Log in with a user and a password, a token, `creds`, `nkey` or
 * `authenticator`. See docs/operations/NATS.md.
 */
export interface NatsOptions {
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  readonly token?: string | undefined;
  /** The contents of a `.creds` file, or its path. A file is read again at each connection. */
  readonly creds?: string | undefined;
  /** The seed of an nkey, or the path of a file with it. A file is read again at each connection. */
  readonly nkey?: string | undefined;
  /**
   * `{ caFile, certFile, keyFile }`, each a path or PEM text, and other TLS options. If this is set, even to `{}`, a
   * server without TLS is refused. `null` turns TLS off.
   */
  readonly tls?: object | null | undefined;
  /**
   * One or more authenticators of the NATS client, such as `jwtAuthenticator(...)`. They are called at each connection,
   * and may be async. `signal` aborts when the attempt is given up.
   */
  readonly authenticator?:
    | ((nonce?: string, signal?: AbortSignal) => unknown)
    | readonly ((nonce?: string, signal?: AbortSignal) => unknown)[]
    | undefined;
  /**
   * The connection's name in the server's monitoring. Default: `quorate`, the cluster, and the node's name or the
   * client's id.
   */
  readonly name?: string | undefined;
  /** The prefix of the NATS client's inboxes. Quorate's replies do not use inboxes. */
  readonly inboxPrefix?: string | undefined;
  /** Connects only to the configured servers, and never to those that they advertise. Default: false. */
  readonly ignoreClusterUpdates?: boolean | undefined;
  /** Tries the servers in the given order. Default: false. */
  readonly noRandomize?: boolean | undefined;
  /** Milliseconds for one attempt to connect. Default: 5,000. */
  readonly timeout?: number | undefined;
  /** Milliseconds between pings. Default: 700. */
  readonly pingInterval?: number | undefined;
  /** The number of unanswered pings after which another server is tried. Default: 2. */
  readonly maxPingOut?: number | undefined;
  /** Milliseconds between two attempts to reach the same server. Default: 100. */
  readonly reconnectTimeWait?: number | undefined;
  /** The most milliseconds that are randomly added to `reconnectTimeWait`. Default: 50. */
  readonly reconnectJitter?: number | undefined;
  /** Returns the milliseconds before the next attempt, in place of `reconnectTimeWait` and `reconnectJitter`. */
  readonly reconnectDelayHandler?: (() => number) | undefined;
  /** Makes the server acknowledge each protocol message. Default: false. */
  readonly verbose?: boolean | undefined;
  /** Makes the server check subjects strictly. Default: false. */
  readonly pedantic?: boolean | undefined;
}

/** The part of `NatsConnection` that Quorate uses. A connection of any version of the NATS client fits. */
export interface SharedConnection {
  publish(subject: string, payload: Uint8Array): void;
  subscribe(subject: string): unknown;
  flush(): Promise<void>;
  rtt(): Promise<number>;
  status(): AsyncIterable<unknown>;
  isClosed(): boolean;
  isDraining(): boolean;
  getServer(): string;
}

/** Your application's logger, for example `(level, message, fields) => pino[level](fields, message)`. */
export type Logger = (
  level: "debug" | "info" | "warn" | "error",
  message: string,
  fields: Readonly<Record<string, unknown>>,
) => void;

/**
 * How to connect to NATS. An option that is omitted comes from the environment, or else from the configuration file.
 * See docs/operations/ACCESS.md.
 */
export interface ConnectionOptions {
  /** One or more NATS URLs, which may contain credentials. Default: NATS_URL, or `nats://127.0.0.1:4222`. */
  readonly servers?: string | readonly string[] | undefined;
  /** The user name that access rules and NATS permissions refer to. Default: QUORATE_USER, the NATS user, or `any`. */
  readonly user?: string | undefined;
  readonly nats?: NatsOptions | undefined;
  /**
   * An open `NatsConnection` of your application, which is used in place of `servers` and `nats`. Quorate never closes
   * it. docs/operations/NATS.md lists what it must provide.
   */
  readonly connection?: SharedConnection | undefined;
  /** The path of a JSON file with `servers`, `user` and `nats`. Default: QUORATE_CONFIG. */
  readonly config?: string | undefined;
  /** Receives the log entries. Without it, a node logs to stderr. Exceptions from the logger are ignored. */
  readonly log?: Logger | undefined;
}
