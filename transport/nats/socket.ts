/** Opens the TCP connection to a NATS server, reads the server's INFO line, and does the TLS handshake before or after that line. */
import { Buffer } from "node:buffer";
import { readFile } from "node:fs/promises";
import { connect, isIP, type OnReadOpts, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import type { ServerInfo } from "@nats-io/transport-node";
import { tlsFiles } from "#machines/protocol/tls-files";
import { Inbound, maxLineBytes } from "./inbound.ts";
import type { Endpoint } from "./server-pool.ts";

const chunkEvent = "quorate:chunk";

type TlsOptions = ConnectionOptions & { readonly handshakeFirst?: boolean };

interface Reading {
  /** An error of it is never unhandled. Its bytes go to `inbound`. */
  readonly socket: Socket;
  readonly inbound: Inbound;
}

export interface OpenSocket extends Reading {
  /** The bytes that were taken from `inbound`, beginning with the INFO line. */
  readonly received: Uint8Array;
}

/**
 * @param tls if it is given, a server without TLS is refused. Otherwise TLS is used if the server offers it.
 * @param signal destroys the socket, also after this call has resolved.
 */
export async function openSocket(
  endpoint: Endpoint,
  tls: object | undefined,
  signal: AbortSignal,
): Promise<OpenSocket> {
  const options = await withFileContents(tls ?? {});
  signal.throwIfAborted();
  const plain = guard((onread) => connect({ host: endpoint.host, port: endpoint.port, noDelay: true, onread }), signal);
  try {
    await nextEvent(plain.socket, "connect");
    const first = options.handshakeFirst === true ? await secure(plain, endpoint, options, signal) : plain;
    const received = await readLine(first);
    if (first !== plain) return { ...first, received };
    const line = received.subarray(0, received.indexOf("\r\n") + 2);
    const info = parseInfo(line);
    // Bytes that follow the INFO line before the handshake are dropped, because they would pass for encrypted ones.
    if (info.tls_required === true || info.tls_available === true)
      return { ...(await secure(plain, endpoint, options, signal)), received: line };
    if (tls !== undefined) throw new Error("the server does not support 'tls'");
    return { ...plain, received };
  } catch (error) {
    plain.socket.destroy();
    throw error;
  }
}

/** Reads the files at each connection, because certificates are renewed. */
async function withFileContents(tls: object): Promise<TlsOptions> {
  const options: Record<string, unknown> = { ...tls };
  for (const [file, contents] of tlsFiles) {
    const path = options[file];
    if (typeof path !== "string") continue;
    options[contents] = await readFile(path).catch(({ code }: NodeJS.ErrnoException) => {
      throw new Error(`the file of tls.${file} cannot be read (${code})`);
    });
  }
  return options;
}

/** Keeps an error listener on the socket for its whole life. Without one, a reset would end the process. */
function guard(open: (onread: OnReadOpts) => Socket, signal: AbortSignal): Reading {
  const inbound = new Inbound(() => socket.destroy(notNats()));
  const socket: Socket = open(inbound.onread);
  // A TLS socket that wraps another one ignores `onread`.
  socket.on("data", (chunk: Buffer) => inbound.push(chunk));
  signal.addEventListener("abort", () => socket.destroy());
  return { socket: socket.on("error", () => undefined), inbound };
}

async function secure(
  { socket }: Reading,
  { tlsName }: Endpoint,
  options: TlsOptions,
  signal: AbortSignal,
): Promise<Reading> {
  // The certificate is checked against `servername`, or else `host`. RFC 6066 forbids an IP address as the server name.
  const identity = isIP(tlsName) === 0 ? { servername: tlsName.replace(/\.$/, "") } : { host: tlsName };
  const secured = guard(() => connectTls({ rejectUnauthorized: true, ...identity, ...options, socket }), signal);
  await nextEvent(secured.socket, "secureConnect");
  return secured;
}

/** Resolves with all bytes that have arrived, once they include a whole line. */
async function readLine({ socket, inbound }: Reading): Promise<Buffer> {
  let received = Buffer.concat(inbound.take());
  inbound.onChunk = () => void socket.emit(chunkEvent);
  while (!received.includes("\r\n")) {
    if (received.length > maxLineBytes) throw notNats();
    await nextEvent(socket, chunkEvent);
    received = Buffer.concat([received, ...inbound.take()]);
  }
  return received;
}

function parseInfo(line: Buffer): Partial<ServerInfo> {
  const [, json] = /^INFO\s+(\{.*\})\s*$/is.exec(line.toString()) ?? [];
  try {
    return JSON.parse(json ?? "") as Partial<ServerInfo>;
  } catch {
    throw notNats();
  }
}

function notNats(): Error {
  return new Error("the program that listens there does not speak the NATS protocol");
}

/** Resolves at the next `event`, and rejects if the socket closes first. */
function nextEvent(socket: Socket, event: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(socket.errored ?? new Error("the connection was closed"));
    if (socket.destroyed) return onClose();
    socket.once("close", onClose);
    socket.once(event, () => {
      socket.off("close", onClose);
      resolve();
    });
  });
}
