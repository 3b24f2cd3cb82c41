/** A TCP relay in front of a server, which a test can cut, stall and mend. It stands for a balancer or a bad network. */
import { type AddressInfo, createConnection, createServer, type Server, type Socket } from "node:net";

export interface Listener {
  readonly port: number;
  readonly url: string;
  /** The accepted connections that are still open. */
  readonly sockets: ReadonlySet<Socket>;
  close(): Promise<void>;
}

/** Listens on a free port of loopback. */
export async function listen(
  onSocket: (socket: Socket) => void,
  create: (accept: (socket: Socket) => void) => Server = createServer,
): Promise<Listener> {
  const sockets = new Set<Socket>();
  const server = create((socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined).on("close", () => sockets.delete(socket));
    onSocket(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const close = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  };
  return { port, url: `nats://127.0.0.1:${port}`, sockets, close };
}

/** Relays between an accepted socket and a port. Returns the socket to that port. */
export function relay(client: Socket, port: number): Socket {
  const server = createConnection(port, "127.0.0.1");
  for (const [one, other] of [
    [client, server],
    [server, client],
  ] as const) {
    one.on("error", () => other.destroy()).on("close", () => other.destroy());
    one.pipe(other);
  }
  return server;
}

export interface Gate extends Listener {
  /** Closes the relayed connections, and holds new ones back before they receive a byte. */
  cut(): void;
  /** Stops all bytes of the relayed connections without closing them. New connections pass. */
  stall(): void;
  letThrough(): void;
  /** The number of connections that are held back. */
  waiting(): number;
}

export async function gateTo(port: number): Promise<Gate> {
  const through = new Map<Socket, Socket>();
  const held = new Set<Socket>();
  let isOpen = true;
  const join = (client: Socket): void => void through.set(client, relay(client, port));
  const listener = await listen((client) => {
    if (isOpen) return join(client);
    held.add(client);
    client.on("close", () => held.delete(client));
  });
  return {
    ...listener,
    cut: () => {
      isOpen = false;
      for (const client of through.keys()) client.destroy();
    },
    stall: () => {
      for (const socket of [...through].flat()) socket.unpipe().pause();
    },
    letThrough: () => {
      isOpen = true;
      for (const client of held) join(client);
      held.clear();
    },
    waiting: () => held.size,
  };
}
