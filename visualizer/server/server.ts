/**
 * The inspector's server: one page over HTTP, one stream over WebSocket, fed by what nodes stream while at least one page is
 * open, by a recording, or by applications. Read-only unless it was given controls.
 */
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import type { AnyStateMachine } from "xstate";
import { QuorateError } from "#common/errors";
import type { Bus, Clock, Log, Random } from "#protocol/ports";
import {
  type Access,
  hasSession,
  isHostAllowed,
  isOriginAllowed,
  isSame,
  makeAccess,
  targetOf,
  urlHost,
} from "./access.ts";
import { serveApplication } from "../application/application-socket.ts";
import { Applications } from "../application/applications.ts";
import { chartMermaid } from "../chart/mermaid.ts";
import { visibleText } from "../chart/text.ts";
import { Charts } from "./charts.ts";
import type { CountsFile } from "../history/counts-file.ts";
import { allowed, type CommandPort, readPageFrame } from "./commands.ts";
import { answerHttp } from "./http.ts";
import { Hub } from "./hub.ts";
import { isSequence } from "../history/lines.ts";
import { LiveState } from "./live-state.ts";
import { readPageFiles } from "./page-files.ts";
import { PageLink } from "./page-link.ts";
import { type Recording, recordingLines } from "../history/recording.ts";
import { StatelyStream } from "../application/stately.ts";
import {
  type AskChronicle,
  type AskMermaid,
  type AskSearch,
  type DoneFrame,
  closeCodes,
  type HelloFrame,
  maxPageFrameBytes,
  type Opening,
  streamVersion,
} from "../history/stream.ts";
import { search } from "./search.ts";
import { ClusterWatcher } from "./watcher.ts";
import { subjectPatterns } from "./subject-patterns.ts";

export interface InspectorOptions {
  /** Reaches the cluster; the inspector subscribes to traces on it and publishes `watch`. Not closed by it. Null for a recording and for applications. */
  readonly bus: Bus | null;
  readonly recording?: Recording;
  /** Shown as heat on the charts beside what the inspector itself sees. */
  readonly counts?: CountsFile;
  readonly clock: Clock;
  /** Must be the system's own source: the access token is drawn from it. */
  readonly random: Random;
  /** Interface to listen on; default 127.0.0.1. */
  readonly host?: string;
  /** 0 takes a free one. The default is 7070, or a free one if that is in use. */
  readonly port?: number | undefined;
  /** Machines to draw, by the name that trace records call them. */
  readonly machines: Readonly<Record<string, AnyStateMachine>>;
  readonly cluster: string;
  readonly log: Log;
  /** What pages may ask for; those that change something need `controls`. */
  readonly commands?: Readonly<Record<string, CommandPort>>;
  readonly controls?: boolean;
  /** Shows the values of keys; otherwise their length. */
  readonly showValues?: boolean;
  /** Names (without port) that a browser may use for this server beside loopback and `host`. */
  readonly allowedHosts?: readonly string[];
  /** Pages that may be open at once; default 16. */
  readonly maxPages?: number;
  /** Entries kept for scrubbing; default 200,000. */
  readonly retained?: number;
  /** Where the built page lies; default beside the built module. */
  readonly pageDirectory?: string;
  /** The key in the address for applications. The default is a new one. */
  readonly applicationKey?: string;
  /** Whether the nodes share one process, and use no NATS. */
  readonly isEmbedded?: boolean;
}

export interface Inspector {
  /** With the token: what a person opens. */
  readonly url: string;
  /** With the token: what `createWebSocketReceiver` of @statelyai/inspect takes as its `server`. */
  readonly statelyUrl: string;
  readonly port: number;
  /** With a token of its own: where browser tabs connect, if it was started `forApplications`. */
  readonly applicationUrl: string;
  /** Shows an application of this process. */
  readonly connect: Applications["connect"];
  /** Replaces the charts that pages show. The workbench calls it after each step and each load. */
  readonly show: Charts["replace"];
  readonly setFaults: Hub["setFaults"];
  readonly flush: Hub["flush"];
  close(): Promise<void>;
}

export const defaultPort = 7070;

/** Of pages, and of whoever else connects: each takes a file descriptor of the process. */
const maxConnections = 200;
/** A batch of steps, each with the largest context. */
const maxApplicationFrameBytes = 64_000_000;
const maxApplications = 16;

/** The options of an inspector that shows applications. Each of them decides whether it takes events. */
export const forApplications = { bus: null, machines: {}, cluster: "", controls: true, retained: 5000 } as const;

/** @throws QuorateError CONFIG when the port is taken or the interface does not exist. */
export async function startInspector(options: InspectorOptions): Promise<Inspector> {
  const host = options.host ?? "127.0.0.1";
  const files = await readPageFiles(options.pageDirectory);
  const server = createServer();
  server.maxConnections = maxConnections;
  const port = await (options.port === undefined ? listenOnDefault(server, host) : listen(server, host, options.port));
  server.on("error", (error) =>
    options.log.write("warn", "the inspector could not take a connection", { error: String(error) }),
  );
  const access = makeAccess(options.random, host, port, options.allowedHosts ?? [], options.applicationKey);
  const live = options.recording?.live ?? new LiveState(options.retained);
  live.isOfApplications = options.cluster === "";
  const isForApplications = options.bus === null && options.recording === undefined && options.commands === undefined;
  const send: CommandPort = { changes: true, args: ["actor", "event"], run: (args) => applications.send(args) };
  const commands = allowed(
    isForApplications ? { "actor.send": send } : (options.commands ?? {}),
    options.controls === true,
  );
  const hub = new Hub({
    live,
    clock: options.clock,
    commands,
    values: options.showValues === true,
    counts: options.counts?.machines ?? {},
  });
  const watcher = options.bus === null ? null : new ClusterWatcher({ ...options, bus: options.bus }, hub);
  const charts = new Charts({
    machines: options.machines,
    recorded: options.recording?.definitions ?? null,
    clock: options.clock,
    changed: (how) => (how === "added" ? hub.broadcastSoon(charts.definitions) : hub.broadcast(charts.definitions)),
  });
  const applications = new Applications(hub, charts, options.clock);
  const hello = helloOf(options, [...commands.keys()]);

  const recording = async (): Promise<Iterable<string>> => recordingLines(hello, charts.definitions, live);
  const opening = (): Promise<Opening> => openingOf(hub, watcher, hello, charts);
  const site = { access, random: options.random, files, recording, opening };
  server.on("request", (request, response) => answerHttp(site, request, response));
  const sockets = new WebSocketServer({ noServer: true, maxPayload: maxPageFrameBytes, perMessageDeflate: false });
  const tabs = new WebSocketServer({ noServer: true, maxPayload: maxApplicationFrameBytes, perMessageDeflate: false });
  const openPages = { count: 0, most: options.maxPages ?? 16 };
  const warn = warnOnce(hub, options);
  server.on("upgrade", (request, socket, head) => {
    const wanted = judgeUpgrade(access, request);
    // Stately's client retries in silence. A page from an earlier start explains itself.
    if (typeof wanted === "number" && isForApplications && targetOf(request)?.pathname !== "/stream") warn(refusal);
    if (typeof wanted === "number") return refuse(socket, wanted);
    if (wanted === "/application") {
      if (!isForApplications || tabs.clients.size >= maxApplications) return refuse(socket, 403);
      return tabs.handleUpgrade(request, socket, head, (tab) =>
        serveApplication(tab, applications, options.clock, warn),
      );
    }
    sockets.handleUpgrade(request, socket, head, (page) => {
      // Also of one that is let go at once: what nobody hears ends the process.
      page.on("error", () => page.terminate());
      if (openPages.count >= openPages.most)
        return page.close(closeCodes.tooManyPages, "too many pages are open: close one and reload");
      openPages.count += 1;
      page.on("close", () => void (openPages.count -= 1));
      if (wanted === "/stately") return serveStately(page, hub, watcher, charts.machines);
      return servePage(page, hub, watcher, hello, charts);
    });
  });

  return {
    ...addressesOf(host, port, access),
    port,
    connect: (sendFrame) => applications.connect(sendFrame),
    show: (definitions) => charts.replace(definitions),
    setFaults: (faults) => hub.setFaults(faults),
    flush: () => hub.flush(),
    close: async () => {
      charts.close();
      watcher?.close();
      hub.close();
      for (const socket of [...sockets.clients, ...tabs.clients]) socket.terminate();
      sockets.close();
      await stopListening(server);
    },
  };
}

function addressesOf(
  host: string,
  port: number,
  access: Access,
): Pick<Inspector, "url" | "statelyUrl" | "applicationUrl"> {
  const shown = host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "[::1]" : urlHost(host);
  return {
    url: `http://${shown}:${port}/?token=${access.token}`,
    statelyUrl: `ws://${shown}:${port}/stately?token=${access.token}`,
    applicationUrl: `ws://${shown}:${port}/application?token=${access.applicationToken}`,
  };
}

const refusal =
  'a WebSocket client was refused: give it the whole "server" address that "quorate inspect --app" prints, with its token';
const maxWarnings = 100;

/** Returns a function that writes each distinct warning once to the log and to the page. */
function warnOnce(hub: Hub, { log, clock }: InspectorOptions): (text: string) => void {
  const written = new Set<string>();
  return (text) => {
    if (written.has(text) || written.size >= maxWarnings) return;
    written.add(text);
    log.write("warn", visibleText(text), {});
    hub.add([hub.live.note("command", text, clock.wall())]);
  };
}

function helloOf(options: InspectorOptions, commands: readonly string[]): HelloFrame {
  const subjects = options.isEmbedded === true ? undefined : subjectPatterns(options.cluster, options.bus?.address);
  return {
    type: "hello",
    version: streamVersion,
    cluster: options.cluster,
    mode: options.recording === undefined ? "live" : "recording",
    controls: options.controls === true,
    commands,
    values: options.showValues === true,
    counts: options.counts?.name ?? "",
    ...(subjects && { subjects }),
  };
}

async function openingOf(
  hub: Hub,
  watcher: ClusterWatcher | null,
  hello: HelloFrame,
  charts: Charts,
): Promise<Opening> {
  // One lease: outdated states are forgotten, and the nodes answer while the page loads.
  const release = watcher?.hold();
  release?.();
  const world = hub.live.retention.world.data();
  const isOfCluster = hello.cluster !== "";
  const layout = await charts.first(isOfCluster ? "peer" : world.actors[0]?.machine, isOfCluster);
  return { hello, definitions: charts.definitions, world, layout };
}

function stopListening(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

function listenOnDefault(server: Server, host: string): Promise<number> {
  return listen(server, host, defaultPort).catch((error: QuorateError) => {
    if ((error.cause as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    return listen(server, host, 0);
  });
}

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once("error", (cause: NodeJS.ErrnoException) => {
      const hint =
        cause.code === "EADDRINUSE"
          ? `port ${port} is in use: choose another one, or close what uses it`
          : `cannot listen on ${host}:${port}: ${cause.message}`;
      reject(new QuorateError("CONFIG", `the inspector did not start: ${hint}`, { cause }));
    });
    server.listen(port, host, () => resolve((server.address() as AddressInfo).port));
  });
}

// --------------------------------------------------------------------------------------------------------- WebSocket

type Upgrade = "/stream" | "/stately" | "/application";

/** Where to, or the status of the refusal. */
function judgeUpgrade(access: Access, request: IncomingMessage): Upgrade | number {
  if (!isHostAllowed(access, request)) return 403;
  const url = targetOf(request);
  if (url === null) return 400;
  // An application has an origin of its own. No cookie counts here, so another site gains nothing by its visitors.
  if (url.pathname === "/application")
    return isSame(url.searchParams.get("token") ?? "", access.applicationToken) ? "/application" : 401;
  // A program, not a page: it sends no Origin and has no cookies, so it names the token itself.
  if (url.pathname === "/stately") {
    if (!isOriginAllowed(access, request, false)) return 403;
    return isSame(url.searchParams.get("token") ?? "", access.token) ? "/stately" : 401;
  }
  if (!isOriginAllowed(access, request, true)) return 403;
  if (!hasSession(access, request)) return 401;
  return url.pathname === "/stream" ? "/stream" : 404;
}

function refuse(socket: Duplex, status: number): void {
  socket.on("error", () => socket.destroy());
  socket.end(`HTTP/1.1 ${status} Refused\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
}

function servePage(
  socket: WebSocket,
  hub: Hub,
  watcher: ClusterWatcher | null,
  hello: HelloFrame,
  charts: Charts,
): void {
  const link = new PageLink(socket);
  if (watcher === null) hub.addPage(link);
  else watcher.addPage(link);
  // A recording has no watcher: somebody has to show that the server lives.
  const pulse = watcher === null ? setPulse(hub, link) : () => {};
  // A page has a log and a sequence, and each key that is typed into their filter replaces their searches.
  const searches = new Map<boolean, AskSearch>();
  const find = async (ask: AskSearch): Promise<void> => {
    const isLog = !isSequence(ask.query);
    searches.set(isLog, ask);
    const pause = (): Promise<boolean> => hub.pause().then(() => searches.get(isLog) === ask);
    const isProgram = hello.cluster === "";
    link.sendFrame(await search(ask, { live: hub.live, charts: charts.definitions.machines, isProgram, pause }));
  };
  const answer = async (ask: AskChronicle): Promise<void> => hub.answer(link, ask);
  socket.on("message", (data: Buffer, isBinary) => {
    const frame = isBinary ? null : readPageFrame(data.toString());
    if (frame === null) return link.close(closeCodes.malformed, "this is no question of a page");
    // A recording may hold anything in place of an entry.
    if (frame.type === "search") return void find(frame).catch(() => link.close(closeCodes.malformed, "no search"));
    if (frame.type === "mermaid") return link.sendFrame(mermaidOf(charts, frame));
    if (frame.type === "chronicle")
      return void answer(frame).catch(() => link.close(closeCodes.malformed, "no chronicle"));
    if (frame.type !== "layout") return hub.answer(link, frame);
    return void charts
      .draw(frame.machine, frame.view)
      .then((drawing) => link.sendFrame({ type: "layout", id: frame.id, drawing }));
  });
  socket.on("close", () => {
    pulse();
    searches.clear();
    if (watcher === null) hub.removePage(link);
    else watcher.removePage(link);
  });
  link.sendFrame(hello);
  link.sendFrame(charts.definitions);
  // The snapshot is taken when it is sent: whatever comes after it is a delta.
  link.welcome([hub.snapshot()]);
}

function mermaidOf({ definitions }: Charts, { id, machine }: AskMermaid): DoneFrame {
  const chart = definitions.machines.find(({ name }) => name === machine);
  const result = chart === undefined ? null : chartMermaid(chart.definition);
  return { type: "done", id, ok: result !== null, result, code: "", message: result ? "" : "There is no such chart." };
}

function setPulse(hub: Hub, link: PageLink): () => void {
  return hub.every(1000, () => hub.sendAlive(link));
}

/** Unsent bytes at which a receiver that reads too slowly is let go: its protocol cannot say that something is missing. */
const maxStatelyUnsentBytes = 4_000_000;

function serveStately(
  socket: WebSocket,
  hub: Hub,
  watcher: ClusterWatcher | null,
  machines: ReadonlyMap<string, AnyStateMachine>,
): void {
  const stream = new StatelyStream(machines);
  const release = watcher?.hold();
  const send = (event: object): void => {
    if (socket.bufferedAmount > maxStatelyUnsentBytes) return socket.close(1013, "it reads too slowly");
    if (socket.readyState === socket.OPEN) socket.send(JSON.stringify(event));
    return undefined;
  };
  const { base, entries } = hub.live.retention.tail(1);
  for (const event of stream.begin(base.actors, entries[0]?.time ?? 0)) send(event);
  for (const entry of entries) for (const event of stream.convert(entry)) send(event);
  const stop = hub.listen((fresh) => {
    for (const entry of fresh) for (const event of stream.convert(entry)) send(event);
  });
  socket.on("close", () => {
    stop();
    release?.();
  });
}
