/** Starts the inspector: for a cluster on some NATS server, for a recording, for applications, or for a source file. */
import { dirname, resolve as resolvePath } from "node:path";
import { Readable } from "node:stream";
import { decodeText, readLines } from "#common/input/lines";
import { runnerAt } from "#coverage/project/runners";
import { catalogue } from "#machines/catalogue";
import { QuorateError } from "#common/errors";
import type { Bus } from "#protocol/ports";
import type { QuorateClient } from "#services/types/public-types";
import type { CommandPort } from "#visualizer/server/commands";
import { pollerPrefix } from "#visualizer/cluster/sequence";
import { type CountsFile, readCountsFile } from "#visualizer/history/counts-file";
import { readRecording } from "#visualizer/history/recording";
import { defaultPort, forApplications, type Inspector, startInspector } from "#visualizer/server/server";
import { workbenchCommand } from "#visualizer/workbench/page-protocol";
import { Workbench } from "#visualizer/workbench/workbench";
import { actorCommands } from "./actor-commands.ts";
import { applicationKey } from "./application-key.ts";
import type { InspectOptions } from "./options.ts";
import { healthCommands } from "./health-command.ts";
import { historyCommands } from "./history-commands.ts";
import { kvCommands, stepDownCommand } from "./inspector-commands.ts";
import { lockCommands } from "./lock-command.ts";
import { placementCommands } from "./placement-command.ts";
import { type Terminal, toJson } from "../terminal/output.ts";
import { maxDocumentBytes, openInput, readInput } from "#common/input/input-files";
import { makeLog } from "#api/wiring/log";
import { makeId, systemClock, systemRandom } from "#api/wiring/system-ports";
import { findTarget } from "../input/target.ts";
import { assembleClient, type MakeBus } from "#api/wiring/assemble-client";
import { natsBus } from "#api/wiring/client-wiring";

/** @throws QuorateError CONFIG, UNAVAILABLE with what to do. */
export async function inspect(options: InspectOptions, terminal: Terminal): Promise<void> {
  const stopped = whenStopRequested();
  const open =
    options.file !== undefined
      ? openFile
      : options.app === true
        ? openForApplications
        : options.recording === undefined
          ? openLive
          : openRecording;
  const opened = await open(options, terminal);
  const { url, applicationUrl: server } = opened.inspector;
  if (options.json === true) terminal.out(`${toJson({ event: "inspector", url, ...(options.app && { server }) })}\n`);
  else terminal.out(`inspector  ${url}\n${options.app === true ? `server     ${server}\n` : ""}`);
  await stopped;
  await opened.close();
}

interface OpenedInspector {
  readonly inspector: Inspector;
  close(): Promise<void>;
}

async function openForApplications(
  { host, port, newKey }: InspectOptions,
  terminal: Terminal,
): Promise<OpenedInspector> {
  const log = makeLog("warn", { part: "inspector" });
  const inspector = await startInspector({
    ...forApplications,
    host,
    port,
    clock: systemClock,
    random: systemRandom,
    log,
    applicationKey: applicationKey(terminal, newKey === true),
  });
  if (port === undefined && inspector.port !== defaultPort)
    terminal.err(`warning: port ${defaultPort} is in use; name a --port, so that the server address stays the same\n`);
  return { inspector, close: () => inspector.close() };
}

async function openFile({
  file = "",
  host,
  port,
  out,
  runner = runnerAt(resolvePath(dirname(file))),
  conditions = [],
  allowSideEffects,
  finding,
}: InspectOptions): Promise<OpenedInspector> {
  const workbench = new Workbench({ target: file, out, runner, conditions, allowSideEffects, finding });
  try {
    await workbench.open();
    const inspector = await startInspector({
      ...forApplications,
      host,
      port,
      clock: systemClock,
      random: systemRandom,
      log: makeLog("warn", { part: "inspector" }),
      commands: { [workbenchCommand]: workbench.command },
    });
    workbench.subscribe(inspector.show);
    return { inspector, close: () => Promise.resolve(workbench.close()).then(() => inspector.close()) };
  } catch (error) {
    workbench.close();
    throw error;
  }
}

/** A frame of the page can hold thousands of entries, so the lines of a recording may be longer than those of other files. */
const maxRecordingLineLength = 2 ** 26;

async function* recordingLines(path: string): AsyncGenerator<string> {
  for await (const line of readLines(path, openInput(path), maxRecordingLineLength)) yield `${line}\n`;
}

async function openRecording(options: InspectOptions): Promise<OpenedInspector> {
  const path = options.recording ?? "";
  const recording = await readRecording(path, () => Readable.from(recordingLines(path)));
  const drawn = recording.definitions?.machines.map(({ name }) => name) ?? Object.keys(catalogue);
  const counts = await readCounts(options.counts, drawn);
  const inspector = await startInspector({
    bus: null,
    recording,
    ...(counts === null ? {} : { counts }),
    clock: systemClock,
    random: systemRandom,
    host: options.host,
    port: options.port,
    machines: catalogue,
    cluster: recording.cluster,
    log: makeLog("warn", { part: "inspector" }),
  });
  return { inspector, close: () => inspector.close() };
}

/** @throws QuorateError CONFIG */
async function readCounts(path: string | undefined, drawn: readonly string[]): Promise<CountsFile | null> {
  if (path === undefined) return null;
  const counts = await readCountsFile(path, (file) => decodeText("it", readInput(file, maxDocumentBytes)));
  const counted = Object.keys(counts.machines);
  if (counted.some((name) => drawn.includes(name))) return counts;
  const all = drawn.join(", ");
  throw new QuorateError("CONFIG", `${path} counts ${counted.join(", ")}: there is no such chart here, but ${all}`);
}

async function openLive(options: InspectOptions, terminal: Terminal): Promise<OpenedInspector> {
  const counts = await readCounts(options.counts, Object.keys(catalogue));
  const target = findTarget(options, terminal.env);
  const undo: (() => Promise<void>)[] = [];
  try {
    const inspector = await openInspector({
      cluster: target.cluster,
      makeBus: natsBus(target, terminal.env),
      host: options.host,
      port: options.port,
      controls: options.controls === true,
      showValues: options.showValues === true,
      ...(counts === null ? {} : { counts }),
      undo,
    });
    return { inspector, close: () => runAll(undo) };
  } catch (error) {
    await runAll(undo);
    throw error;
  }
}

async function runAll(undo: readonly (() => Promise<void>)[]): Promise<void> {
  for (const step of undo.toReversed()) await step();
}

export interface OpenOptions {
  readonly cluster: string;
  readonly makeBus: MakeBus;
  readonly host?: string;
  readonly port: number | undefined;
  readonly controls: boolean;
  readonly showValues: boolean;
  readonly isEmbedded?: boolean;
  readonly counts?: CountsFile;
  /** Beside those for keys and leaders. */
  readonly commands?: Readonly<Record<string, CommandPort>>;
  /** Gets what closes everything again, even when this fails. */
  readonly undo: (() => Promise<void>)[];
}

/** The inspector with its own bus, a client for what a person asks for, and one for the page's polling. */
export async function openInspector(options: OpenOptions): Promise<Inspector> {
  const { cluster, makeBus, undo } = options;
  const log = makeLog("warn", { cluster, part: "inspector" });
  const id = makeId("i", systemRandom);
  const bus: Bus = await makeBus(id, makeId("b", systemRandom), log);
  undo.push(() => bus.close());
  const client: QuorateClient = await assembleClient({ cluster }, makeBus);
  undo.push(() => client.close());
  const poller: QuorateClient = await assembleClient({ cluster }, makeBus, systemClock, pollerPrefix);
  undo.push(() => poller.close());
  const actors = actorCommands(client, poller);
  undo.push(async () => actors.close());
  const inspector = await startInspector({
    bus,
    clock: systemClock,
    random: systemRandom,
    ...(options.host === undefined ? {} : { host: options.host }),
    port: options.port,
    machines: catalogue,
    cluster,
    log,
    commands: {
      ...healthCommands(poller),
      ...placementCommands(poller),
      ...kvCommands(client, poller),
      ...historyCommands(client),
      ...lockCommands(poller),
      ...actors.commands,
      ...stepDownCommand(bus, systemClock),
      ...options.commands,
    },
    controls: options.controls,
    showValues: options.showValues,
    isEmbedded: options.isEmbedded === true,
    ...(options.counts === undefined ? {} : { counts: options.counts }),
  });
  undo.push(() => inspector.close());
  return inspector;
}

function whenStopRequested(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => resolve());
  });
}
