/**
 * Tells a TLS handshake that the configuration dooms from one that a later attempt can pass.
 *
 * A full nats-server sends its `-ERR` line unencrypted, before any handshake (server.go, `createClientEx`). OpenSSL
 * reports that like the greeting of a server without `handshake_first`, and Node.js hides the bytes that OpenSSL has read.
 * So a second connection reads them.
 */
import { connect } from "node:net";
import type { TLSSocket } from "node:tls";
import { QuorateError } from "#common/errors";
import { onAbort } from "#common/waits";
import { alertIn } from "./certificate-refusal.ts";
import { maxLineBytes } from "./inbound.ts";
import type { Endpoint } from "./server-pool.ts";

/** These alerts and codes say that the two sides have no parameters in common (RFC 8446, section 6.2). */
const mismatchAlerts = new Set([
  "handshake failure",
  "illegal parameter",
  "insufficient security",
  "no application protocol",
  "protocol version",
  "unrecognized name",
]);
const mismatchCodes = new Set([
  "ERR_SSL_NO_CIPHERS_AVAILABLE",
  "ERR_SSL_NO_PROTOCOLS_AVAILABLE",
  "ERR_SSL_UNSUPPORTED_PROTOCOL",
]);

/** A handshake record that no server accepts. A server that expects TLS closes at once, and does not fall back to a greeting. */
const badHello = Uint8Array.of(0x16, 3, 1, 0, 4, 0, 0, 0, 0);

/** Whether the server's certificate was refused, or the two sides cannot agree. */
export function isMismatch(error: NodeJS.ErrnoException, { authorizationError }: TLSSocket): boolean {
  return Boolean(authorizationError) || mismatchAlerts.has(alertIn(error) ?? "") || mismatchCodes.has(error.code ?? "");
}

/** Returns the error for the first `-ERR` line in unencrypted text. Anybody could have written it, so it is only quoted. */
export function serverErrorIn(text: string): Error | undefined {
  const [, reason] = /^-ERR '([ -~]{1,200})'\r\n/m.exec(text) ?? [];
  return reason === undefined
    ? undefined
    : new Error(`the server closed the connection with ${JSON.stringify(reason)}`);
}

/** Returns what the server says in place of a handshake, or undefined if it says nothing. No secret is sent. */
export function askWhyNoHandshake(
  { host, port }: Endpoint,
  isHandshakeFirst: boolean,
  signal: AbortSignal,
): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port }).setEncoding("latin1");
    const forgetSignal = onAbort(signal, () => socket.destroy());
    let text = "";
    let reason: Error | undefined;
    socket.on("data", (chunk: string) => {
      text += chunk;
      reason = isHandshakeFirst && /^INFO[ \t]/i.test(text) ? greetsFirst() : serverErrorIn(text);
      if (reason !== undefined || text.length > maxLineBytes) socket.destroy();
    });
    socket.on("error", () => undefined);
    socket.on("close", () => {
      forgetSignal();
      resolve(reason);
    });
    socket.write(badHello);
  });
}

function greetsFirst(): Error {
  return new QuorateError(
    "CONFIG",
    "nats.tls.handshakeFirst is set, but the server greets before the TLS handshake: remove that option, or give the server handshake_first",
  );
}
