/**
 * Runs the NATS client's protocol over a socket that is already open. The result is an ordinary `NatsConnection` that never reconnects.
 *
 * The client's own `connect` is not used. It hides its socket, leaks it if the peer stays silent, mishandles TLS in the versions for Node.js 20,
 * and replaces a transport factory that the application's connections share. See docs/decisions/0030-nats-connections.md.
 */
import { Buffer } from "node:buffer";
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
import type { Inbound } from "./inbound.ts";
import type { OpenSocket } from "./socket.ts";

/** Logs in. Rejects if the server refuses the login, or the socket closes first. The socket is destroyed when the connection ends. */
export async function connectOver(open: OpenSocket, options: ConnectionOptions): Promise<NatsConnection> {
  const Connection = NatsConnectionImpl as unknown as new (options: ConnectionOptions) => NatsConnectionImpl;
  const connection = new Connection({ ...options, reconnect: false, resolve: false });
  const transport = new SocketTransport(open);
  const protocol = new ProtocolHandler(connection.options, connection);
  // The handler's own `prepare` would ask the global factory for a transport.
  Object.assign(protocol, { transport, prepare: () => expectLogin(protocol) });
  Object.assign(protocol, { flushPending: () => flush(protocol, transport) });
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

/** Below this size, one copy is cheaper than a write of several buffers. */
const minUncopiedBytes = 16 * 1024;

/** Replaces the handler's `flushPending`, which copies all queued frames into one new buffer, however large they are. */
function flush({ infoReceived, connected, outbound }: ProtocolHandler, transport: SocketTransport): void {
  if (!infoReceived || !connected || outbound.size() === 0) return;
  if (outbound.size() < minUncopiedBytes) transport.send(Buffer.concat(outbound.buffers));
  else transport.sendAll(outbound.buffers);
  outbound.reset();
}

class SocketTransport implements Transport {
  /** The server's monitoring shows these two fields for each connection. */
  readonly lang = "nats.js";
  readonly version = "quorate";
  readonly #socket: Socket;
  readonly #closed = deferred<void>();
  readonly #inbound: Inbound;
  readonly #first: Uint8Array[];
  #wake = (): void => undefined;

  constructor({ socket, inbound, received }: OpenSocket) {
    this.#socket = socket;
    this.#inbound = inbound;
    this.#first = [received];
    inbound.onChunk = () => this.#wake();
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
    let chunks = this.#first;
    while (chunks.length > 0 || !this.isClosed) {
      if (chunks.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
      for (const chunk of chunks) yield chunk;
      chunks = this.#inbound.take();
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

  /** Writes the parts with one system call. They must not change afterwards. */
  sendAll(parts: readonly Uint8Array[]): void {
    this.#socket.cork();
    for (const part of parts) this.send(part);
    this.#socket.uncork();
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
