/** Where credentials go, and what a connection takes from its peer (docs/operations/NATS.md, "Protections"). All secrets here are made up. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer as createTlsServer, TLSSocket } from "node:tls";
import { inspect } from "node:util";
import { afterEach, describe, expect, it, vi } from "vitest";
import { natsTarget } from "#api/wiring/nats-target";
import { systemClock as clock, systemRandom as random } from "#api/wiring/system-ports";
import { findNatsServer } from "#cli/up/nats-server";
import type { Bus, BusStatus } from "#protocol/ports";
import { eventually } from "#test/support/suites/bus";
import { listen, type Listener, relay } from "#test/support/gate";
import { freePort } from "#test/support/ports";
import { connectNatsBus } from "#transport/nats-bus";

const file = (name: string): string => join(import.meta.dirname, "../fixtures/tls", name);
const identity = { cert: readFileSync(file("server.pem")), key: readFileSync(file("server.key")) };
const tls = { caFile: file("ca.pem") };
const token = "Tr0ub4dor";
/** With this timeout, an attempt outlasts the test. */
const never = 3_000_000;
const open: { close(): unknown }[] = [];

afterEach(async () => {
  for (const one of open.splice(0).toReversed()) await one.close();
});

async function connectBus(servers: string, nats: object = { token }): Promise<Bus> {
  const target = natsTarget({ servers, nats: { timeout: never, reconnectTimeWait: 1, ...nats } }, {});
  const bus = await connectNatsBus({ ...target, cluster: "demo", name: "n1", boot: "b1", clock, random });
  open.push(bus);
  return bus;
}

const serverBin = async (): Promise<string> => (await findNatsServer({ progress: () => undefined })) ?? "nats-server";

/** Waits for the server's log, because one with `handshake_first` sends no greeting, and a probe would take a connection. */
async function realServer(config: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-protections-"));
  const address = `127.0.0.1:${await freePort()}`;
  writeFileSync(join(directory, "nats.conf"), `listen: "${address}"\n${config}`);
  const server = spawn(await serverBin(), ["-c", join(directory, "nats.conf")], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const ended = once(server, "close").then(() => rmSync(directory, { recursive: true }));
  open.push({ close: () => (server.kill("SIGKILL"), ended) });
  let log = "";
  server.stderr.on("data", (chunk: Buffer) => (log += String(chunk)));
  await eventually(() => expect(log.includes("Server is ready") || server.exitCode !== null).toBe(true));
  expect(log).toContain("Server is ready");
  return `nats://${address}`;
}

const info = (fields: object): string =>
  `INFO ${JSON.stringify({ proto: 1, version: "2.9.0", max_payload: 2 ** 20, ...fields })}\r\n`;

interface Script {
  /** Fields of the greeting. With `tls_required`, a handshake follows it. */
  readonly greeting?: Readonly<Record<string, unknown>>;
  /** Sent right behind the greeting, before any handshake. */
  readonly behindGreeting?: string;
  /** Sent with the answer to the login of the first connection. */
  readonly afterLogin?: string;
  readonly handshakeFirst?: boolean;
}

interface Peer extends Listener {
  readonly address: string;
  /** The bytes of the NATS protocol that it has received. */
  heard: string;
  attempts: number;
  /** While this is false, each connection is closed at once. */
  accepts: boolean;
  send(text: string): void;
}

/** Starts a peer that sends what a real server never does. It accepts each login, and answers pings. */
async function scripted({ greeting = {}, behindGreeting = "", afterLogin = "", handshakeFirst }: Script = {}) {
  const unsent = [afterLogin];
  let newest: Socket | undefined;
  const serve = (socket: Socket): void => {
    newest = socket.on("error", () => undefined);
    socket.on("data", (chunk: Buffer) => {
      peer.heard += String(chunk);
      for (const line of String(chunk).split("\r\n"))
        if (line === "PING") socket.write(`PONG\r\n${unsent.pop() ?? ""}`);
    });
  };
  const greet = (socket: Socket): void => {
    peer.attempts += 1;
    if (!peer.accepts) return void socket.destroy();
    socket.write(info(greeting) + behindGreeting);
    serve(greeting["tls_required"] ? new TLSSocket(socket, { isServer: true, ...identity }) : socket);
  };
  const listener = await listen(greet, handshakeFirst ? (accept) => createTlsServer(identity, accept) : undefined);
  const send = (text: string): void => void newest?.write(text);
  const peer: Peer = {
    ...listener,
    address: `127.0.0.1:${listener.port}`,
    heard: "",
    attempts: 0,
    accepts: true,
    send,
  };
  open.push(peer);
  return peer;
}

function drop(peer: Peer, accepts = false): void {
  peer.accepts = accepts;
  for (const socket of peer.sockets) socket.destroy();
}

/** A failed attempt starts the next server at once, so each known server has been tried by the fifth attempt. */
async function dropUntilAllAreTried(peer: Peer, other: Peer): Promise<void> {
  const before = peer.attempts;
  drop(peer);
  await eventually(() => expect(peer.attempts > before + 5 || other.attempts > 0).toBe(true));
}

function statusesOf(bus: Bus): BusStatus[] {
  const statuses: BusStatus[] = [];
  bus.listen({ status: (status) => statuses.push(status) });
  return statuses;
}

const secure = { tls_required: true };
const loggedIn = (peer: Peer) => eventually(() => expect(peer.heard).toContain(token));

describe("an advertised server", () => {
  it.each<[string, (urls: object) => Script]>([
    ["in the greeting", (urls) => ({ greeting: { ...secure, ...urls } })],
    ["behind the greeting", (urls) => ({ greeting: secure, behindGreeting: info(urls) })],
  ])("is never tried if it is named %s, before TLS", async (_, script) => {
    const other = await scripted({ greeting: secure });
    const named = await scripted(script({ connect_urls: [other.address] }));
    await connectBus(named.url, { token, tls });
    await dropUntilAllAreTried(named, other);
    expect(other.attempts).toBe(0);
  });

  it("is tried if it is named over TLS, and a later greeting does not remove it", async () => {
    const other = await scripted({ greeting: secure });
    other.accepts = false;
    const named = await scripted({ greeting: secure, afterLogin: info({ connect_urls: [other.address] }) });
    const bus = await connectBus(named.url, { token, tls });
    await bus.flush();
    const statuses = statusesOf(bus);
    drop(named, true);
    await eventually(() => expect(statuses).toEqual(["disconnected", "connected"]));
    other.accepts = true;
    drop(named);
    await loggedIn(other);
  });

  it("is tried if a greeting names it after the handshake", async () => {
    const other = await scripted({ handshakeFirst: true });
    const named = await scripted({ handshakeFirst: true, greeting: { connect_urls: [other.address] } });
    await connectBus(named.url, { token, tls: { ...tls, handshakeFirst: true } });
    drop(named);
    await loggedIn(other);
  });

  it("is forgotten when its source stops naming it", async () => {
    const other = await scripted();
    const named = await scripted({ greeting: { connect_urls: [other.address] }, afterLogin: info({}) });
    await (await connectBus(named.url)).flush();
    await dropUntilAllAreTried(named, other);
    expect(other.attempts).toBe(0);
  });

  it("is tried even if other entries of the list are malformed", async () => {
    const other = await scripted();
    const named = await scripted({ afterLogin: info({ connect_urls: [7, null, "[", other.address] }) });
    await (await connectBus(named.url)).flush();
    drop(named);
    await loggedIn(other);
  });

  it.each([
    ["inherits the name that TLS has verified", secure, "localhost"],
    ["inherits no name from a connection without TLS", {}, "127.0.0.1"],
  ])("%s", async (_, greeting, expected) => {
    const other = await scripted({ greeting: secure });
    const named = await scripted({ greeting, afterLogin: info({ connect_urls: [other.address] }) });
    const names: string[] = [];
    const checkServerIdentity = (name: string): undefined => void names.push(name);
    // The option `tls` would rule out the connection without TLS, so it is added afterwards.
    const credentials: { token: string; tls?: object } = { token, ...(greeting === secure && { tls }) };
    const servers = `localhost:${named.port}`;
    const bus = await connectNatsBus({ servers, credentials, cluster: "demo", name: "n", boot: "b", clock, random });
    open.push(bus);
    await bus.flush();
    credentials.tls = { ...tls, checkServerIdentity };
    drop(named);
    await loggedIn(other);
    expect(names).toEqual([expected]);
  });
});

describe("TLS", () => {
  const certificate = `tls { cert_file: "${file("server.pem")}", key_file: "${file("server.key")}", timeout: 600 }`;

  it("checks the host of the URL when servername is undefined", async () => {
    const names: string[] = [];
    const checkServerIdentity = (name: string): undefined => void names.push(name);
    const peer = await scripted({ greeting: secure });
    for (const host of ["127.0.0.1", "localhost."])
      await connectBus(`${host}:${peer.port}`, { tls: { ...tls, checkServerIdentity, servername: undefined } });
    expect(names).toEqual(["127.0.0.1", "localhost"]);
  });

  it("is begun if the greeting asks for it with any true value", async () => {
    const peer = await scripted({ greeting: { tls_required: 1 } });
    await expect(connectBus(peer.url)).rejects.toThrow("certificate");
    expect(peer.heard).toBe("");
  });

  it("is not used with tls: null, even if the server offers it", async () => {
    const url = await realServer(`${certificate}\nallow_non_tls: true`);
    await expect(connectBus(url, {})).rejects.toThrow("certificate");
    await connectBus(url, { tls: null });
  });

  it("that the server requires is refused with tls: null, before a byte is sent", async () => {
    let received = 0;
    const peer = await listen((socket) => socket.on("data", () => (received += 1)).write(info(secure)));
    open.push(peer);
    await expect(connectBus(peer.url, { token, tls: null, timeout: 20_000 })).rejects.toMatchObject({
      code: "CONFIG",
      message: expect.stringContaining("nats.tls is null"),
    });
    await eventually(() => expect(peer.sockets.size).toBe(0));
    expect(received).toBe(0);
  });

  it("is required by a tls:// URL even with tls: null", async () => {
    const peer = await scripted();
    await expect(connectBus(`tls://${peer.address}`, { token, tls: null })).rejects.toMatchObject({ code: "CONFIG" });
    expect(peer.heard).toBe("");
  });
});

describe("a failed handshake", () => {
  const serverTls = (more = ""): string =>
    `tls { cert_file: "${file("server.pem")}", key_file: "${file("server.key")}", timeout: 600, ${more} }`;
  const first = { ...tls, handshakeFirst: true };
  const failure = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });
  const fullLine = "-ERR 'maximum connections exceeded'\r\n";

  /** Version 2.9 has no `handshake_first`. In its place, a scripted peer answers as 2.15 does. */
  async function limitedServer(config: string, limit: number): Promise<string> {
    const isOld = execFileSync(await serverBin(), ["--version"], { encoding: "utf8" }).includes("v2.9.");
    if (!isOld || !config.includes("handshake_first")) return realServer(`max_connections: ${limit}\n${config}`);
    const peer = await scripted({ handshakeFirst: true });
    const front = await listen((socket) =>
      peer.sockets.size < limit ? relay(socket, peer.port) : socket.resume().end(fullLine),
    );
    open.push(front);
    return front.url;
  }

  it.each([
    ["after the greeting", serverTls(), tls],
    ["that is optional", `${serverTls()}\nallow_non_tls: true`, tls],
    ["before the greeting", serverTls("handshake_first: true"), first],
    ["before the greeting, with a fallback", serverTls('handshake_first: "10m"'), first],
  ])("of a full server with TLS %s is UNAVAILABLE, and names the limit", async (_, config, options) => {
    const url = await limitedServer(config, 1);
    await connectBus(url, { tls: options });
    for (let attempt = 0; attempt < 10; attempt += 1)
      await expect(connectBus(url, { tls: options })).rejects.toMatchObject(
        failure("UNAVAILABLE", "maximum connections exceeded"),
      );
  });

  it.each(["maximum connections exceeded", "no TLS certificate for ssl", "Authorization Violation"])(
    "is not classed by the unencrypted words %j that answer it",
    async (words) => {
      const refuse = (socket: Socket) => socket.once("data", () => socket.end(`-ERR '${words}'\r\n`));
      const peer = await listen((socket) => refuse(socket).write(info({ tls_required: true })));
      open.push(peer);
      await expect(connectBus(peer.url, { tls })).rejects.toMatchObject(failure("UNAVAILABLE", words));
    },
  );

  it("is UNAVAILABLE if the server has room again when it is asked for the reason", async () => {
    const { port } = new URL(await limitedServer(serverTls('handshake_first: "10m"'), 10));
    const refusals = [fullLine];
    const peer = await listen((socket) =>
      refusals.length > 0 ? socket.resume().end(refusals.pop() as string) : relay(socket, Number(port)),
    );
    open.push(peer);
    await expect(connectBus(peer.url, { tls: first })).rejects.toMatchObject({ code: "UNAVAILABLE" });
    await connectBus(peer.url, { tls: first });
  });

  it.each([
    ["the client", "600", { timeout: 300, tls }],
    ["a client without options of TLS", "600", { timeout: 300 }],
    ["the server", "0.1", { tls }],
  ])("that the server awaits names handshakeFirst when %s gives up", async (_, seconds, options) => {
    const isOld = execFileSync(await serverBin(), ["--version"], { encoding: "utf8" }).includes("v2.9.");
    // Version 2.9 has no `handshake_first`. A load balancer that terminates TLS is as silent.
    const balancer = await listen((socket) => socket.setTimeout(Number(seconds) * 1000, () => socket.destroy()));
    open.push(balancer);
    const config = serverTls("handshake_first: true").replace("timeout: 600", `timeout: ${seconds}`);
    const absent = `nats://127.0.0.1:${await freePort()}`;
    const url = isOld ? balancer.url : await realServer(config);
    await expect(connectBus(`${absent},${url}`, options)).rejects.toMatchObject(
      failure("UNAVAILABLE", "handshakeFirst"),
    );
    await expect(connectBus(absent, options)).rejects.not.toThrow("handshakeFirst");
  });

  it.each([
    ["handshakeFirst and a server without TLS", "", first, "handshakeFirst is set"],
    ["handshakeFirst and a server that greets first", serverTls(), first, "handshakeFirst is set"],
    ["no common version", serverTls(), { ...tls, minVersion: "TLSv1", maxVersion: "TLSv1.1" }, "protocol"],
    ["an own check of the name", serverTls(), { ...tls, checkServerIdentity: () => new Error("timeout") }, "timeout"],
  ])("with %s is CONFIG, and says so", async (_, config, options, text) => {
    await expect(connectBus(await realServer(config), { tls: options })).rejects.toMatchObject(failure("CONFIG", text));
  });
});

it.each([
  ["Authentication Timeout", "UNAVAILABLE"],
  ["maximum account active connections exceeded", "UNAVAILABLE"],
  ["the TLS proxy is busy", "UNAVAILABLE"],
  ["Authorization Violation", "CONFIG"],
])("a login that is answered with %j is %s", async (reason, code) => {
  const refuse = (socket: Socket) => socket.once("data", () => socket.end(`-ERR '${reason}'\r\n`));
  const peer = await listen((socket) => refuse(socket).write(info({})));
  open.push(peer);
  await expect(connectBus(peer.url)).rejects.toMatchObject({ code, message: expect.stringContaining(reason) });
});

describe("an authenticator", () => {
  it("may be async, beside others", async () => {
    const url = await realServer(`authorization { user: app, password: ${token}, timeout: 600 }`);
    await connectBus(url, { authenticator: [async () => ({ pass: token }), () => ({ user: "app" })] });
    await expect(connectBus(url, { authenticator: async () => ({ user: "app" }) })).rejects.toThrow("Authorization");
  });

  const fail = (): never => {
    throw new Error(`the vault refused ${token}`);
  };

  it.each<[string, unknown]>([
    ["throws", fail],
    ["rejects", async () => fail()],
    ["rejects with a string", () => Promise.reject(token as unknown as Error)],
    ["rejects beside one that throws", [async () => fail(), fail]],
    ["names its error after the secret", () => Promise.reject(Object.assign(new Error(), { name: token }))],
    ["returns a field that throws", () => Object.defineProperty({}, "pass", { get: fail, enumerable: true })],
  ])("that %s shows no secret, and logs in nowhere", async (_, authenticator) => {
    const peer = await scripted();
    const error: unknown = await connectBus(peer.url, { authenticator }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "CONFIG", message: expect.stringContaining("nats.authenticator threw") });
    expect(inspect(error, { depth: null, showHidden: true })).not.toContain(token);
    expect(peer.heard).toBe("");
  });

  it("gets the nonce, and a signal that aborts when the server does not wait for it", async () => {
    const peer = await scripted({ greeting: { nonce: "abc" } });
    const calls: [string, AbortSignal][] = [];
    const authenticator = (nonce: string, signal: AbortSignal) => {
      calls.push([nonce, signal]);
      drop(peer);
      return new Promise(() => undefined);
    };
    await expect(connectBus(peer.url, { authenticator })).rejects.toMatchObject({
      code: "UNAVAILABLE",
      message: expect.stringContaining("nats.authenticator"),
    });
    expect(calls).toMatchObject([["abc", { aborted: true }]]);
  });
});

describe("a peer that breaks the protocol", () => {
  it.each([
    ["an unknown operation", `WHAT ${token}\r\n`],
    ["an INFO that is no JSON", `INFO {${token}\r\n`],
    ["an INFO whose connect_urls is no list", info({ connect_urls: 7 })],
    ["a message above 64 MiB", `MSG a 1 ${65 * 2 ** 20}\r\n`],
  ])("with %s is left, and its bytes are not printed", async (_, text) => {
    const printed = vi.spyOn(console, "log");
    const peer = await scripted();
    const statuses = statusesOf(await connectBus(peer.url));
    peer.send(text);
    await eventually(() => expect(statuses).toEqual(["disconnected", "connected"]));
    expect(printed).not.toHaveBeenCalled();
  });
});

it("a server that closes the connection at the login is quoted with its reason", async () => {
  const refuse = (socket: Socket) => socket.once("data", () => socket.end("-ERR 'maximum connections exceeded'\r\n"));
  const peer = await listen((socket) => refuse(socket).write(info({})));
  open.push(peer);
  await expect(connectBus(peer.url)).rejects.toMatchObject({
    code: "UNAVAILABLE",
    message: expect.stringContaining("maximum connections exceeded"),
  });
});
