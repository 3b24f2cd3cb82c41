/**
 * A cluster of operating-system processes for acceptance tests: one NATS server and one `quorate node` process a node, all
 * on loopback, in a directory of its own. Processes are ended by their pid, and whatever a test does, `stop` ends them all.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { connect as connectSocket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { findNatsServer as findOrFetch } from "#cli/up/nats-server";
import { connect } from "#api/quorate";
import type { ClusterStatus, EnsembleClient, Entry, QuorateClient } from "#services/types/public-types";
import { builtInNats } from "./nats-server.ts";
import { freePort } from "./ports.ts";
import { shortRunFlags } from "./short-run.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const command = join(root, "dist/cli/main.js");

/** Pause between two looks at a condition. */
const lookMs = 25;

export { isFull } from "./short-run.ts";

const natsServer = (await findOrFetch()) ?? undefined;

/** The NATS server to test with: found or fetched as `quorate up` does, or undefined where that is impossible. */
export function findNatsServer(): string | undefined {
  return natsServer;
}

/** Waits until `look` gives something. The limit is for tests that hang. @throws after `timeoutMs`, with what was waited for. */
export async function eventually<T>(
  what: string,
  look: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = 300_000,
): Promise<T> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const seen = await look();
    if (seen !== undefined && seen !== false) return seen;
    if (performance.now() > untilMs) throw new Error(`not within ${timeoutMs} ms: ${what}`);
    await delay(lookMs);
  }
}

/** Writes until it is acknowledged: on a slow machine a leader can change at any time, and then nobody knows whether it was written. */
export async function putSurely<T>(ensemble: EnsembleClient<T>, key: string, value: T): Promise<Entry<T>> {
  return eventually(`${key} is written`, () => ensemble.put(key, value).catch(() => undefined));
}

interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<void>;
  stopping: boolean;
}

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class ProcessCluster {
  readonly name = "acceptance";
  readonly ensemble = "demo";
  readonly nodes: readonly string[];
  readonly directory: string;
  /** What runs the nodes that are started from now on: the command of this build, or of another one. */
  build = command;
  /** Further options of each `quorate node`. */
  #nodeOptions: readonly string[] = [];
  readonly #port: number;
  readonly #running = new Map<string, Running>();
  readonly #clients: QuorateClient[] = [];

  /** Whether nodes get `--members`, in place of `--ensemble`. */
  readonly #isFormed: boolean;

  private constructor(nodes: readonly string[], directory: string, port: number, isFormed: boolean) {
    this.#isFormed = isFormed;
    this.nodes = nodes;
    this.directory = directory;
    this.#port = port;
  }

  /** Resolves when the ensemble `demo` has a leader and every node's peer leads or follows. */
  static start(
    nodes: readonly string[] = ["n1", "n2", "n3"],
    nodeOptions: readonly string[] = [],
  ): Promise<ProcessCluster> {
    return ProcessCluster.#start(nodes, false, command, nodeOptions);
  }

  /** No ensemble: the nodes have made a cluster when it resolves. */
  static form(nodes: readonly string[], build = command): Promise<ProcessCluster> {
    return ProcessCluster.#start(nodes, true, build);
  }

  static async #start(
    nodes: readonly string[],
    isFormed: boolean,
    build = command,
    nodeOptions: readonly string[] = [],
  ): Promise<ProcessCluster> {
    if (!existsSync(command)) throw new Error(`${command} is missing: run "npm run build" first`);
    const directory = mkdtempSync(join(tmpdir(), "quorate-acceptance-"));
    const cluster = new ProcessCluster(nodes, directory, await freePort(), isFormed);
    cluster.build = build;
    cluster.#nodeOptions = nodeOptions;
    try {
      await cluster.startNats();
      for (const node of nodes) cluster.startNode(node);
      if (isFormed) await cluster.allJoined();
      else await cluster.#anyAnswers().then(() => cluster.allInPlace());
    } catch (error) {
      const logs = cluster.logs();
      await cluster.stop();
      throw new Error(`the cluster did not start\n${logs}`, { cause: error });
    }
    return cluster;
  }

  get url(): string {
    return `nats://127.0.0.1:${this.#port}`;
  }

  async startNats(): Promise<void> {
    const script = natsServer === undefined ? [builtInNats.script] : [];
    this.#spawn("nats", natsServer ?? builtInNats.bin, [...script, "-a", "127.0.0.1", "-p", String(this.#port)]);
    await eventually("the NATS server listens", () => canConnect(this.#port));
  }

  /** The same command line every time. */
  startNode(node: string): void {
    const members = this.nodes.join(",");
    this.startProcess(
      node,
      node,
      ...(this.#isFormed ? ["--members", members] : ["--ensemble", `${this.ensemble}=${members}`]),
      ...this.#nodeOptions,
    );
  }

  /** A process that runs a node, on the directory of the process's name. `options` may name another cluster. */
  startProcess(name: string, node: string, ...options: readonly string[]): void {
    const own = ["--name", node, "--nats", this.url, "--data", join(this.directory, name)];
    const cluster = options.includes("--cluster") ? [] : ["--cluster", this.name];
    this.#spawn(name, process.execPath, [...shortRunFlags, this.build, "node", ...own, ...cluster, ...options]);
  }

  /** Starts `quorate gateway`, and resolves when it takes requests. */
  async startGateway(name: string): Promise<void> {
    const starts = (): number => this.log(name).split("gateway ready").length;
    const before = starts();
    this.#spawn(name, process.execPath, [
      ...shortRunFlags,
      command,
      "gateway",
      "--nats",
      this.url,
      "--cluster",
      this.name,
    ]);
    await eventually(`${name} is ready`, () => starts() > before);
  }

  /** Ends a process and waits until it is gone. */
  async kill(name: string, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    const running = this.#get(name);
    running.stopping = true;
    running.child.kill(signal);
    await running.ended;
  }

  /** SIGSTOP: it neither runs nor ends until `resume`. */
  async pause(name: string): Promise<void> {
    const { child } = this.#get(name);
    child.kill("SIGSTOP");
    await eventually(`${name} stands still`, () => processState(child.pid) === "T");
  }

  resume(name: string): void {
    this.#get(name).child.kill("SIGCONT");
  }

  isRunning(name: string): boolean {
    return this.#running.has(name);
  }

  pid(name: string): number {
    return this.#get(name).child.pid ?? 0;
  }

  /** Resident memory of a process in bytes. */
  memory(name: string): number {
    const status = readFileSync(`/proc/${this.pid(name)}/status`, "utf8");
    return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024;
  }

  /** What a process wrote so far. */
  log(name: string): string {
    const path = join(this.directory, `${name}.log`);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  }

  logs(): string {
    return ["nats", ...this.nodes].map((name) => `--- ${name}\n${this.log(name).slice(-4000)}`).join("\n");
  }

  /** A client in this process; `stop` closes it. */
  async client(timeoutMs = 5000): Promise<QuorateClient> {
    const client = await connect({ cluster: this.name, servers: this.url, timeoutMs });
    this.#clients.push(client);
    return client;
  }

  /** Runs the `quorate` command; cluster and server are added. */
  run(...args: string[]): Promise<CommandResult> {
    return this.#command([...args, "--nats", this.url, "--cluster", this.name]);
  }

  /** `quorate verify` of a stopped node's directory. */
  verify(directory: string): Promise<CommandResult> {
    return this.#command(["verify", directory, "--json"]);
  }

  /** `quorate dump` of a stopped node's directory. */
  dump(directory: string, file: string): Promise<CommandResult> {
    return this.#command(["dump", directory, "--out", file]);
  }

  #command(args: readonly string[]): Promise<CommandResult> {
    const all = [command, ...args];
    return new Promise((resolve) => {
      execFile(process.execPath, all, { timeout: 600_000, maxBuffer: 2 ** 26 }, (error, stdout, stderr) => {
        resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr });
      });
    });
  }

  async status(): Promise<ClusterStatus> {
    const client = this.#clients[0] ?? (await this.client());
    return client.status({ timeoutMs: 30_000 });
  }

  leader(): Promise<string> {
    return eventually(
      "there is a leader",
      async () => (await this.status()).ensembles[this.ensemble]?.leader ?? undefined,
    );
  }

  /** While the nodes load on a busy machine, the first connection to NATS can time out. */
  async #anyAnswers(): Promise<void> {
    await eventually("a node answers", () => this.crashed.length > 0 || this.status().catch(() => undefined));
  }

  async allJoined(): Promise<void> {
    await eventually("all nodes are in the cluster", async () =>
      this.nodes.every((node) => this.log(node).includes(`${node} ready`)),
    );
  }

  /** Until every running node's peer leads or follows, and one leads. */
  async allInPlace(): Promise<void> {
    const running = this.nodes.filter((node) => this.isRunning(node));
    await eventually(`the peers of ${running.join(", ")} lead or follow`, async () => {
      const ensemble = (await this.status()).ensembles[this.ensemble];
      const states = running.map((node) => ensemble?.peers.find((peer) => peer.node === node)?.state ?? "");
      return typeof ensemble?.leader === "string" && states.every((state) => /^(leading|following)/.test(state));
    });
  }

  async stop(): Promise<void> {
    await Promise.allSettled(this.#clients.splice(0).map((client) => client.close()));
    for (const [name, { child }] of this.#running) {
      // A stopped process handles no other signal before it goes on.
      if (process.platform !== "win32") child.kill("SIGCONT");
      if (name !== "nats") await this.kill(name);
    }
    if (this.isRunning("nats")) await this.kill("nats");
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Processes that ended although nobody asked them to. */
  readonly crashed: string[] = [];

  #get(name: string): Running {
    const running = this.#running.get(name);
    if (running === undefined) throw new Error(`${name} does not run\n${this.log(name).slice(-4000)}`);
    return running;
  }

  #spawn(name: string, file: string, args: readonly string[]): void {
    mkdirSync(this.directory, { recursive: true });
    const log = openSync(join(this.directory, `${name}.log`), "a");
    const child = spawn(file, args, { stdio: ["ignore", log, log] });
    closeSync(log);
    const ended = new Promise<void>((resolve) => {
      const end = (): void => {
        if (!running.stopping) this.crashed.push(`${name} ended with ${child.exitCode ?? child.signalCode}`);
        this.#running.delete(name);
        resolve();
      };
      child.once("exit", end);
      child.once("error", end);
    });
    const running: Running = { child, ended, stopping: false };
    this.#running.set(name, running);
  }
}

/** The letter of a process's state in /proc; `T` is stopped. */
function processState(pid: number | undefined): string | undefined {
  return /\) (\S)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1];
}

function canConnect(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectSocket(port, "127.0.0.1");
    const end = (reached: boolean): void => {
      socket.destroy();
      resolve(reached);
    };
    socket.once("connect", () => end(true));
    socket.once("error", () => end(false));
  });
}
