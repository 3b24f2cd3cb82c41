/** Finds out whether `quorate up` can take a port of the loopback interface without taking another server's clients. */
import { connect, createServer } from "node:net";

/** Windows takes two seconds to refuse a connection, whereas a listener on this machine accepts one at once. */
const connectTimeoutMs = 500;

/**
 * Binding alone does not tell. On macOS and Windows, 127.0.0.1 can be bound beside a listener on all addresses, and
 * then gets its connections. And a server on ::1 would share the name `localhost` with ours.
 */
export async function isPortFree(port: number): Promise<boolean> {
  const answers = await Promise.all(["127.0.0.1", "::1"].map((host) => accepts(host, port)));
  return !answers.includes(true) && canBind(port);
}

function accepts(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port, timeout: connectTimeoutMs });
  return new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.on("error", () => resolve(false));
    // After a stall of this process, timers run before the connection is noticed.
    socket.once("timeout", () => setImmediate(resolve, false));
  }).finally(() => socket.destroy());
}

function canBind(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
