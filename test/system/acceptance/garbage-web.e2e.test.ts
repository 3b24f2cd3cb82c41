// @module-tag repeats
/** Anything at all on the inspector's port, as HTTP and on open pages, while clients work on the cluster that it shows. */
import { connect as connectSocket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { WebSocket } from "ws";
import { findNatsServer, isFull, ProcessCluster } from "#test/support/cluster";
import { History } from "#test/support/histories";
import { expectLinearizable } from "#test/support/judge";
import { Load } from "#test/support/load";
import { startInspect } from "../../visualizer/inspect-process.ts";

const durationMs = Number(process.env["QUORATE_GARBAGE_MS"] ?? (isFull ? 60_000 : 1000));
/** Of each kind at a time. */
const attackers = 8;

let cluster: ProcessCluster | undefined;
let inspect: ReturnType<typeof startInspect> | undefined;
afterEach(async () => {
  inspect?.child.kill("SIGTERM");
  await cluster?.stop();
});

const any = (bound: number): number => Math.floor(Math.random() * bound);
const oneOf = <T>(items: readonly T[]): T => items[any(items.length)] as T;
const noise = (length: number): string => String.fromCharCode(...Array.from({ length }, () => any(256)));

function httpGarbage(host: string, cookie: string): string {
  const method = oneOf(["GET", "POST", "HEAD", "OPTIONS", "CONNECT", "PUT", noise(5), ""]);
  const paths = [
    "/",
    "//",
    "/%",
    "//[",
    "/?token=x",
    "/stream",
    "/stately?token=%ff",
    "*",
    "http://a:b",
    `/${noise(20)}`,
  ];
  const headers = [
    ...[`Host: ${oneOf([host, "", "[", noise(8)])}`, `Cookie: ${oneOf([cookie, noise(30)])}`],
    ...["Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: x"],
    ...[`Origin: ${oneOf([`http://${host}`, "null", noise(9)])}`, "Content-Length: -1", "Transfer-Encoding: chunked"],
  ].filter(() => any(3) > 0);
  return any(5) === 0
    ? noise(any(3000))
    : `${method} ${oneOf(paths)} HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n${noise(any(9))}`;
}

function frameGarbage(): string | Buffer {
  const value = (): unknown => oneOf<unknown>([null, -1, 1e300, "", noise(9), [], {}, { type: null }, [[]], true]);
  const type = oneOf(["window", "counts", "command", "hello", noise(4)]);
  const fields = { serial: value(), at: value(), id: value(), of: value(), name: value(), args: value() };
  return oneOf<string | Buffer>([
    ...[JSON.stringify({ type, ...fields }), JSON.stringify({ type, id: 1, serial: any(99) })],
    ...[noise(any(200)), Buffer.from(noise(20), "latin1"), "x".repeat(9000)],
  ]);
}

async function attackHttp(url: URL, cookie: string, isOver: () => boolean): Promise<number> {
  let sent = 0;
  for (; !isOver(); sent += 1) {
    const socket = connectSocket(Number(url.port), url.hostname);
    socket.on("error", () => undefined);
    socket.end(httpGarbage(url.host, cookie), "latin1");
    await Promise.race([new Promise((resolve) => socket.once("close", resolve)), delay(20)]);
    socket.destroy();
  }
  return sent;
}

async function attackPages(url: URL, cookie: string, isOver: () => boolean): Promise<number> {
  let sent = 0;
  while (!isOver()) {
    const socket = new WebSocket(`ws://${url.host}/stream`, { headers: { cookie, origin: `http://${url.host}` } });
    socket.on("error", () => undefined);
    const closed = new Promise((resolve) => socket.once("close", resolve));
    await Promise.race([new Promise((resolve) => socket.once("open", resolve)), closed]);
    for (let count = 0; count < 20 && socket.readyState === WebSocket.OPEN; count += 1, sent += 1) {
      socket.send(frameGarbage());
      await delay(1);
    }
    socket.terminate();
  }
  return sent;
}

test.skipIf(findNatsServer() === undefined)(
  `garbage over HTTP and WebSockets for ${durationMs} ms each: no crash, and no wrong answer`,
  async () => {
    cluster = await ProcessCluster.start();
    const ensemble = (await cluster.client()).ensemble<string>(cluster.ensemble);
    inspect = startInspect(["--nats", cluster.url, "--cluster", cluster.name]);
    const url = new URL(await inspect.url);
    const cookie = (await fetch(url, { redirect: "manual" })).headers.get("set-cookie")?.split(";")[0] ?? "";
    const history = new History();
    const load = new Load({ history, ensemble, processes: 3, keys: 5, timeoutMs: 5000, pauseMs: 10 });
    await load.moreWrites(100);
    const p99 = { quiet: load.takeP99Ms() };
    for (const [name, attack] of Object.entries({ http: attackHttp, pages: attackPages })) {
      const untilMs = performance.now() + durationMs;
      const isOver = (): boolean => performance.now() > untilMs;
      const next = setInterval(() => load.nextKeys(), 1000);
      const sent = await Promise.all(Array.from({ length: attackers }, () => attack(url, cookie, isOver)));
      clearInterval(next);
      await load.moreWrites(10);
      Object.assign(p99, { [name]: load.takeP99Ms() });
      console.log(`${name}: ${sent.reduce((sum, one) => sum + one, 0)} sent`);
      expect((await fetch(url, { headers: { cookie } })).status).toBe(200);
    }
    await load.stop();
    for (const key of history.perKey().keys()) await history.readBack(ensemble, key);
    console.log("p99 of calls, ms:", p99, "calls:", history.counts());
    expect([inspect.child.exitCode, cluster.crashed]).toEqual([null, []]);
    expectLinearizable(history);
  },
  2 * durationMs + 180_000,
);
