/**
 * Runs the NATS client's protocol over a socket that is already open. The result is an ordinary `NatsConnection` that never reconnects.
 *
 * The client's own `connect` is not used. It hides its socket, leaks it if the peer stays silent, mishandles TLS in the versions for Node.js 20,
 * and replaces a transport factory that the application's connections share. See docs/decisions/0030-nats-connections.md.
 */
import type { Socket } from "node:net";
import {
  type ConnectionOptions,
  type Deferred,
  deferred,
  type NatsConnection,
  NatsConnectionImpl,
  ProtocolHandler,
  type Transport,
} from "@nats-io/transport-node";
import type { OpenSocket } from "./socket.ts";

/** Logs in. Rejects if the server refuses the login, or the socket closes first. The socket is destroyed when the connection ends. */
export async function connectOver(open: OpenSocket, options: ConnectionOptions): Promise<NatsConnection> {
  const Connection = NatsConnectionImpl as unknown as new (options: ConnectionOptions) => NatsConnectionImpl;
  const connection = new Connection({ ...options, reconnect: false, resolve: false });
  const transport = new SocketTransport(open);
  const protocol = new ProtocolHandler(connection.options, connection);
  // The handler's own `prepare` would ask the global factory for a transport.
  Object.assign(protocol, { transport, prepare: () => expectLogin(protocol) });
  void transport.closed().then(() => protocol.close(open.socket.errored ?? new Error("the connection was closed")));
  await protocol.dialLoop();
  connection.protocol = protocol;
  return connection as NatsConnection;
}

/** Returns the promise of the login, which the first PONG confirms. */
function expectLogin(protocol: ProtocolHandler): Deferred<void> {
  const login = deferred<void>();
  login.catch(() => undefined);
  protocol.pongs = [login];
  protocol.connectError = login.reject;
  return login;
}

class SocketTransport implements Transport {
  /** The server's monitoring shows these two fields for each connection. */
  readonly lang = "nats.js";
  readonly version = "quorate";
  readonly #socket: Socket;
  readonly #closed = deferred<void>();
  #chunks: Uint8Array[];
  #wake = (): void => undefined;

  constructor({ socket, received }: OpenSocket) {
    this.#socket = socket;
    this.#chunks = [received];
    socket.on("data", (chunk: Uint8Array) => {
      this.#chunks.push(chunk);
      this.#wake();
    });
    // Without this, a socket whose peer has closed would stay open until its queued bytes are written.
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      this.#wake();
      this.#closed.resolve();
    });
    if (socket.closed) this.#closed.resolve();
    socket.resume();
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  async *[Symbol.asyncIterator](): AsyncIterableIterator<Uint8Array> {
    while (this.#chunks.length > 0 || !this.isClosed) {
      if (this.#chunks.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
      const chunks = this.#chunks;
      this.#chunks = [];
      for (const chunk of chunks) yield chunk;
    }
  }

  isEncrypted(): boolean {
    return "encrypted" in this.#socket;
  }

  connect(): Promise<void> {
    return Promise.resolve();
  }

  send(frame: Uint8Array): void {
    if (!this.isClosed) this.#socket.write(frame);
  }

  /** Does not wait for queued bytes, because a hung server never takes them. A drain has confirmed all bytes before it closes. */
  close(): Promise<void> {
    this.#socket.destroy();
    return Promise.resolve();
  }

  disconnect(): void {
    this.#socket.destroy();
  }

  discard(): void {
    this.#socket.destroy();
  }

  closed(): Promise<void> {
    return this.#closed;
  }
}
