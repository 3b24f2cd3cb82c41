/** How a bus finds, keeps and leaves NATS servers (docs/operations/NATS.md). On real nats-servers. */
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { createServer as createTlsServer } from "node:tls";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { systemClock as clock, systemRandom as random } from "#api/wiring/system-ports";
import type { Batch, Bus, BusStatus } from "#protocol/ports";
import { eventually, peerOf, probe, put, requests } from "#test/support/suites/bus";
import { gateTo, listen, relay } from "#test/support/gate";
import { startNatsCluster } from "#test/support/nats-cluster";
import { startTestNats, type TestNats, type TestNatsOptions } from "#test/support/nats-server";
import { freePort } from "#test/support/ports";
import { Dialer } from "#transport/nats/dialer";
import { connectNatsBus, type NatsBusOptions } from "#transport/nats-bus";

/** With this timeout, an attempt at a silent address outlasts the test. */
const never = 3_000_000;
const open: { close(): Promise<unknown> }[] = [];
let shared: TestNats;

beforeAll(async () => {
  shared = await startTestNats();
});
afterEach(async () => {
  for (const one of open.splice(0).toReversed()) await one.close();
});
afterAll(() => shared.stop());

async function kept<T extends { close(): Promise<unknown> }>(opening: Promise<T>): Promise<T> {
  const one = await opening;
  open.push(one);
  return one;
}

async function started(options: TestNatsOptions): Promise<TestNats> {
  const server = await startTestNats(options);
  open.push({ close: () => server.stop() });
  return server;
}

function connectBus(servers: string | string[], options: Partial<NatsBusOptions> = {}): Promise<Bus> {
  return kept(connectNatsBus({ servers, cluster: "demo", name: "n1", boot: "b1", clock, random, ...options }));
}

function statusesOf(bus: Bus): BusStatus[] {
  const statuses: BusStatus[] = [];
  bus.listen({ status: (status) => statuses.push(status) });
  return statuses;
}

function inboxOf(bus: Bus, node: string): Batch[] {
  const batches: Batch[] = [];
  bus.subscribe(peerOf(node), (batch) => batches.push(batch));
  return batches;
}

const silentPeer = () => kept(listen((socket) => socket.resume()));
const reconnected = (statuses: BusStatus[]) =>
  eventually(() => expect(statuses.slice(0, 2)).toEqual(["disconnected", "connected"]));

describe("TLS", () => {
  const file = (name: string): string => join(import.meta.dirname, "../../fixtures/tls", name);
  const args = ["--tls", "--tlscert", file("server.pem"), "--tlskey", file("server.key")];
  const tls = { caFile: file("ca.pem") };

  it("checks the certificate against the IP address of the URL, and not against localhost", async () => {
    const names: string[] = [];
    const checkServerIdentity = (name: string): undefined => void names.push(name);
    const { port } = await started({ args });
    for (const host of ["127.0.0.1", "localhost"])
      await connectBus(`tls://${host}:${port}`, { credentials: { tls: { ...tls, checkServerIdentity } } });
    expect(names).toEqual(["127.0.0.1", "localhost"]);
    const other = await started({ args, host: "::1" });
    await expect(connectBus(`tls://[::1]:${other.port}`, { credentials: { tls } })).rejects.toMatchObject({
      code: "CONFIG",
      message: expect.stringContaining("does not match"),
    });
  });

  it("survives a reset between INFO and the handshake, and calls it UNAVAILABLE", async () => {
    let connections = 0;
    const reset = async (socket: Socket): Promise<void> => {
      socket.write('INFO {"proto":1,"tls_required":true}\r\n');
      // Each connection is reset in another turn of the event loop, to hit each step of the client.
      for (let turn = (connections += 1) % 5; turn > 0; turn -= 1) await setImmediate();
      socket.resetAndDestroy();
    };
    const resetting = await kept(listen((socket) => void reset(socket)));
    for (let attempt = 0; attempt < 20; attempt += 1)
      await expect(connectBus(resetting.url, { credentials: { tls } })).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });

  const client = { certFile: file("client.pem"), keyFile: file("client.key") };
  it.each([
    ["TLSv1.3", "no certificate", {}],
    ["TLSv1.3", "an untrusted one", client],
    ["TLSv1.2", "no certificate", {}],
    ["TLSv1.2", "an untrusted one", client],
  ])("names the refusal in %s of a client with %s, as UNAVAILABLE so that a node waits", async (maxVersion, _, own) => {
    const { url } = await started({ args: [...args, "--tlsverify", "--tlscacert", file("server.pem")] });
    // The alert races with the client's first write.
    for (let attempt = 0; attempt < 20; attempt += 1)
      await expect(connectBus(url, { credentials: { tls: { ...tls, ...own, maxVersion } } })).rejects.toMatchObject({
        code: "UNAVAILABLE",
        message: expect.stringContaining("refused this client's certificate"),
      });
  });

  it("does the handshake first if asked to, as a balancer that ends TLS needs it", async () => {
    const identity = { cert: readFileSync(file("server.pem")), key: readFileSync(file("server.key")) };
    const create = (accept: (socket: Socket) => void) => createTlsServer(identity, accept);
    const balancer = await kept(listen((socket) => relay(socket, shared.port), create));
    const bus = await connectBus(balancer.url, { credentials: { tls: { ...tls, handshakeFirst: true } } });
    const batches = inboxOf(bus, "n1");
    bus.publish(peerOf("n1"), [probe(1)]);
    await eventually(() => expect(requests(batches)).toEqual([1]));
  });
});

it.each([
  ["nothing", "", true],
  ["another protocol", "SSH-2.0-OpenSSH\r\n", false],
  ["half a line", "INFO {", false],
  ["only a greeting", 'INFO {"proto":1}\r\n', false],
])("asks whether nats-server runs only if nothing has answered: %s", async (_, answer, isAsked) => {
  const peer = await kept(listen((socket) => socket.resume().end(answer)));
  const { code, message } = await connectBus([`nats://127.0.0.1:${await freePort()}`, peer.url]).catch(
    (error) => error,
  );
  expect({ code, isAsked: message.includes("Is nats-server running") }).toEqual({ code: "UNAVAILABLE", isAsked });
});

it("repeats a refused login ever more slowly, but soon enough for a lock to outlast a few seconds", async () => {
  const { url, port } = await started({ args: ["--user", "app", "--pass", "new"] });
  let nowMs = 0;
  const refusedAtMs: number[] = [];
  // The pauses pass at once, and the timeout of an attempt never does.
  const setTimer = (callback: () => void, ms: number) =>
    clock.setTimer(() => void ((nowMs += ms), callback()), ms === never || ms === 250 ? never : 0);
  const hurried = { ...clock, now: () => nowMs, setTimer };
  const credentials = { user: "app", pass: "old" };
  const dialer = new Dialer({
    servers: [url],
    credentials,
    client: { timeout: never },
    clock: hurried,
    random: { below: () => 0 },
  });
  const enough = new AbortController();
  const onRefusal = (): void => void (refusedAtMs.push(nowMs) === 50 && enough.abort());
  await dialer.reconnect({ host: "127.0.0.1", port, tlsName: "" }, enough.signal, onRefusal).catch(() => undefined);
  const pauseAfter = (ms: number): number => {
    const index = refusedAtMs.findIndex((atMs) => atMs >= ms);
    return Math.round((refusedAtMs[index + 1] ?? NaN) - (refusedAtMs[index] ?? NaN));
  };
  expect(pauseAfter(0)).toBe(100);
  expect(pauseAfter(5000)).toBeLessThan(1000);
  expect(pauseAfter(20_000)).toBe(2000);
});

describe("a peer that accepts and stays silent", () => {
  it.each([
    ["before INFO", ""],
    ["in the TLS handshake", 'INFO {"proto":1,"tls_required":true}\r\n'],
    ["after the login", 'INFO {"proto":1,"version":"2.10.0"}\r\n'],
  ])("%s has its socket closed when connecting fails", async (_, greeting) => {
    const peer = await kept(listen((socket) => socket.resume().write(greeting)));
    await expect(connectBus(peer.url, { client: { timeout: 100 } })).rejects.toMatchObject({ code: "UNAVAILABLE" });
    await eventually(() => expect(peer.sockets.size).toBe(0));
  });

  it("has its socket closed when the bus closes during a reconnect", async () => {
    const gate = await kept(gateTo(shared.port));
    const bus = await connectBus(gate.url, { client: { timeout: never } });
    gate.cut();
    await eventually(() => expect(gate.waiting()).toBe(1));
    await bus.close();
    await eventually(() => expect(gate.sockets.size).toBe(0));
  });

  it("does not keep the bus from the next server", async () => {
    const peer = await silentPeer();
    await connectBus([peer.url, shared.url], { client: { timeout: never, noRandomize: true } });
    await eventually(() => expect(peer.sockets.size).toBe(0));
  });
});

describe("a hung server", () => {
  const client = { pingInterval: 50, timeout: never };

  it("is left while many bytes are queued for it, and a waiting flush ends", async () => {
    const gate = await kept(gateTo(shared.port));
    const bus = await connectBus(gate.url, { client });
    const statuses = statusesOf(bus);
    gate.stall();
    for (let req = 0; req < 40; req += 1) bus.publish(peerOf("n2"), [put(req, 500_000)]);
    await bus.flush();
    await reconnected(statuses);
  });

  it("is left for a server that it has advertised", async () => {
    const { servers } = await kept(startNatsCluster(["", ""]));
    const [hung, other] = servers as [TestNats, TestNats];
    const [bus, sender] = [await connectBus(hung.url, { client }), await connectBus(other.url)];
    const batches = inboxOf(bus, "n1");
    process.kill(hung.pid, "SIGSTOP");
    open.push({ close: () => hung.kill() });
    await eventually(() => {
      sender.publish(peerOf("n1"), [probe(1)]);
      expect(requests(batches)).toContain(1);
    });
  });

  it("is reported as lost even if no other server answers", async () => {
    const server = await started({});
    const statuses = statusesOf(await connectBus(server.url, { client }));
    process.kill(server.pid, "SIGSTOP");
    try {
      await eventually(() => expect(statuses.at(-1)).toBe("disconnected"));
    } finally {
      process.kill(server.pid, "SIGCONT");
    }
    await eventually(() => expect(statuses.at(-1)).toBe("connected"));
  });
});

describe("behind a balancer", () => {
  async function balanced(ignoreClusterUpdates: boolean) {
    const inner = await silentPeer();
    const { servers } = await kept(startNatsCluster(Array(2).fill(`client_advertise: "127.0.0.1:${inner.port}"`)));
    const balancer = await kept(gateTo((servers[0] as TestNats).port));
    const client = { timeout: never, ignoreClusterUpdates };
    return { inner, balancer, statuses: statusesOf(await connectBus(balancer.url, { client })) };
  }

  it("an advertised address that stays silent does not delay the reconnect", async () => {
    const { inner, balancer, statuses } = await balanced(false);
    balancer.cut();
    await eventually(() => expect([balancer.waiting(), inner.sockets.size]).toEqual([1, 1]));
    balancer.letThrough();
    await reconnected(statuses);
  });

  it("no advertised address is tried with ignoreClusterUpdates", async () => {
    const { inner, balancer, statuses } = await balanced(true);
    balancer.cut();
    // A failed attempt starts the next address at once, so that would be open by the third attempt.
    for (let attempt = 0; attempt < 3; attempt += 1) {
      await eventually(() => expect(balancer.waiting()).toBe(1));
      for (const socket of balancer.sockets) socket.destroy();
      await eventually(() => expect(balancer.waiting()).toBe(0));
    }
    expect(inner.sockets.size).toBe(0);
    balancer.letThrough();
    await reconnected(statuses);
  });
});

it("stays with the only server during its lame duck mode", async () => {
  const lines: string[] = [];
  const server = await started({ log: (line) => lines.push(line) });
  const bus = await connectBus(server.url);
  const [statuses, batches] = [statusesOf(bus), inboxOf(bus, "n1")];
  process.kill(server.pid, "SIGUSR2");
  await eventually(() => expect(lines.join()).toContain("lame duck"));
  for (let req = 1; req <= 20; req += 1) {
    bus.publish(peerOf("n1"), [probe(req)]);
    await eventually(() => expect(batches).toHaveLength(req));
  }
  expect(statuses).toEqual([]);
  await server.kill();
  await server.restart({});
  await reconnected(statuses);
});

it("reconnects after the wall clock was set back", async () => {
  const gate = await kept(gateTo(shared.port));
  const statuses = statusesOf(await connectBus(gate.url));
  const now = Date.now;
  vi.spyOn(Date, "now").mockImplementation(() => now() - 3_600_000);
  gate.cut();
  gate.letThrough();
  await reconnected(statuses);
});

it("finds localhost on ::1", async () => {
  // The port is also reserved on 127.0.0.1, so that no other server can answer there.
  const reserved = await kept(listen((socket) => socket.destroy()));
  await started({ host: "::1", port: reserved.port });
  const bus = await connectBus(`nats://localhost:${reserved.port}`);
  const batches = inboxOf(bus, "n1");
  bus.publish(peerOf("n1"), [probe(1)]);
  await eventually(() => expect(requests(batches)).toEqual([1]));
});

it("receives frames above the max_payload of its own server", async () => {
  const { servers } = await kept(startNatsCluster(["max_payload: 1MB", "max_payload: 64KB"]));
  const [sender, receiver] = (await Promise.all(servers.map(({ url }) => connectBus(url)))) as [Bus, Bus];
  const batches = inboxOf(receiver, "n2");
  await eventually(() => {
    sender.publish(peerOf("n2"), [put(1, 100_000)]);
    expect(requests(batches)).toContain(1);
  });
});

it("sends no frame that would cut the link of a leaf server with the default max_payload", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorate-leaf-"));
  open.push({ close: () => rm(directory, { recursive: true }) });
  const busWith = async (name: string, config: string): Promise<Bus> => {
    await writeFile(join(directory, name), config);
    return connectBus((await started({ args: ["-c", join(directory, name)] })).url);
  };
  const address = `127.0.0.1:${await freePort()}`;
  const sender = await busWith("hub", `max_payload: 8MB\nleafnodes { listen: "${address}" }`);
  const batches = inboxOf(await busWith("leaf", `leafnodes { remotes: [{ url: "nats://${address}" }] }`), "n2");
  await eventually(() => {
    sender.publish(peerOf("n2"), [put(1, 2_000_000)]);
    expect(requests(batches)).toContain(1);
  });
});
