/**
 * The machines of the pages' cluster `shop`, as processes on loopback, and the operator who follows the printed blocks on them. A line starts as
 * soon as the one before has ended, and none is repeated. Lines run as printed, except that ports are free ones and nodes get the build's settings.
 */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "#test/support/ports";
import { asKeyspaces } from "#test/support/on-keyspace";
import { thisBuild } from "./builds.ts";
import { actionOf, type Controls } from "./comments.ts";
import type { Kind } from "./kinds.ts";
import { Ledger } from "./ledger.ts";
import { type Block, commandsOf, operations } from "./pages.ts";
import { endOf, type Job, printed, Shell } from "./shell.ts";

export class Site implements Controls {
  readonly shell = new Shell();
  readonly ledger = new Ledger("orders");
  /** The build that "the old version" means. */
  oldBuild = thisBuild;
  /** The kinds of data that this cluster cannot store. */
  lacks: readonly Kind[] = [];
  /** Whether `orders` is a keyspace. */
  hasKeyspace = false;
  #installed = thisBuild;
  #natsUrl = "";
  /** The configuration of the NATS servers, if they have users. */
  #natsConfig: string | undefined;
  readonly #ports = new Map<string, number>();
  readonly #nodes = new Map<string, Job>();
  readonly #servers: Job[] = [];
  /** The nodes and servers that must not end by themselves. */
  readonly #lasting = new Set<Job>();

  get natsUrl(): string {
    return this.#natsUrl;
  }

  get servers(): readonly Job[] {
    return this.#servers;
  }

  useLoginsOf(file: string): void {
    this.#natsConfig = readFileSync(this.path(file), "utf8");
  }

  /** Returns the option `nats` for a user, which is empty while the servers have no users. */
  loginOf(user: string): { user?: string; pass?: string } {
    const pass = new RegExp(`user: "${user}", password: "(.+?)"`).exec(this.#natsConfig ?? "")?.[1];
    return pass === undefined ? {} : { user, pass };
  }

  /** Starts the NATS server that the page presumes, with a port for routes, and runs the block that names it. */
  async open(): Promise<void> {
    await this.runLines([
      "nats-server --addr 127.0.0.1 --port 4222 --cluster_name nats --cluster nats://127.0.0.1:6222",
    ]);
    await printed(this.newestServer(), /Server is ready/);
    await this.run(...commandsOf(operations, "Operations"));
  }

  async run(...blocks: readonly (Block | undefined)[]): Promise<void> {
    for (const block of blocks) {
      if (block === undefined) throw new Error("the section lacks a command block that its test needs");
      await this.runLines(block.lines);
      block.hasRun = true;
    }
  }

  /** @throws Error if a command fails, or a comment has no known meaning. */
  async runLines(lines: readonly string[]): Promise<void> {
    for (const [at, line] of lines.entries()) {
      if (line.startsWith("#")) {
        const action = actionOf(line);
        if (action === undefined) throw new Error(`no meaning is known for: ${line}`);
        await action(this, lines.slice(0, at));
      } else if (line.startsWith("export NATS_URL=")) {
        this.#natsUrl = (await this.#withFreePorts(line)).slice("export NATS_URL=".length);
      } else {
        const job = await this.start(line);
        if (!this.#lasting.has(job) && (await endOf(job)) !== 0)
          throw new Error(`${line}\nhas ended with ${job.end}\n${job.output}`);
      }
    }
  }

  /** Starts a command, and does not wait for it. */
  async start(printedLine: string, natsUrl = this.#natsUrl): Promise<Job> {
    if (natsUrl === "" && !printedLine.startsWith("nats-server ")) throw new Error("no NATS_URL is set");
    const line = await this.#withFreePorts(printedLine);
    const node = /^quorate node .*--name (\S+)/.exec(line)?.[1];
    const isServer = line.startsWith("nats-server ");
    const settings = node === undefined ? "" : this.#installed.settings.map((one) => ` --set ${one}`).join("");
    const isLasting = node !== undefined || isServer;
    const { user, pass = "" } = this.loginOf(node === undefined ? "ops" : "nodes");
    const variables = { NATS_URL: natsUrl, ...(user !== undefined && { NATS_USER: user, NATS_PASSWORD: pass }) };
    const job = this.shell.start(isLasting ? `exec ${line}${settings}` : line, this.#installed, variables);
    if (isLasting) this.#lasting.add(job);
    if (node !== undefined) this.#nodes.set(node, job);
    if (isServer) this.#servers.push(job);
    return job;
  }

  /** Returns the output of the last command that began with this text. */
  outputOf(command: string): string {
    const job = this.shell.jobs.findLast(({ line }) => line.startsWith(command));
    if (job === undefined) throw new Error(`no command began with: ${command}`);
    return job.output;
  }

  /** Returns the last process of a node. */
  node(name: string): Job {
    const job = this.#nodes.get(name);
    if (job === undefined) throw new Error(`${name} was never started`);
    return job;
  }

  /** @throws Error if a node does not exit with 0. */
  async stop(...nodes: readonly string[]): Promise<void> {
    await Promise.all(nodes.map((name) => this.#end(this.node(name), "SIGTERM")));
    for (const { line, end, output } of nodes.map((name) => this.node(name)))
      if (end !== 0) throw new Error(`${line}\nhas ended with ${end}\n${output}`);
  }

  async kill(...nodes: readonly string[]): Promise<void> {
    await Promise.all(nodes.map((name) => this.#end(this.node(name), "SIGKILL")));
  }

  /** Kills the nodes, and deletes their data directories. */
  async destroy(...nodes: readonly string[]): Promise<void> {
    await this.kill(...nodes);
    for (const name of nodes) rmSync(this.path(`data/${name}`), { recursive: true });
  }

  path(relative: string): string {
    return join(this.shell.directory, relative);
  }

  /** Nodes, commands and clients that start from now on are of this version, which is `old` or `new`. */
  install(version: string): void {
    this.#installed = version === "old" ? this.oldBuild : thisBuild;
  }

  async startClients(): Promise<void> {
    await this.connectClients();
    this.ledger.resume();
  }

  /** The clients watch, but have no traffic yet. */
  connectClients(): Promise<void> {
    const [{ connect, kinds }, servers] = [this.#installed, this.#natsUrl];
    const stored = kinds.filter((kind) => !this.lacks.includes(kind));
    const open = () => connect({ cluster: "shop", servers, nats: this.loginOf("ops"), timeoutMs: 5000 });
    return this.ledger.connect(async () => asKeyspaces(await open(), this.hasKeyspace), stored);
  }

  newestServer(): Job {
    return this.#servers.at(-1) as Job;
  }

  async stopOldServer(): Promise<void> {
    if (this.#servers.length < 2) throw new Error("no new server was started");
    await this.#end(this.#servers.shift() as Job, "SIGTERM");
  }

  expectEnd(job: Job): void {
    this.#lasting.delete(job);
  }

  /** Returns the ledger's losses, and the processes that have ended although nobody stopped them. */
  async audit(): Promise<string[]> {
    const crashes = () =>
      [...this.#lasting].flatMap(({ line, end }) => (end === undefined ? [] : `${line} has ended with ${end}`));
    return crashes().length > 0 ? crashes() : [...(await this.ledger.audit()), ...crashes()];
  }

  async close(): Promise<void> {
    try {
      await this.ledger.stop();
    } finally {
      await this.shell.close();
    }
  }

  async killServer(job: Job): Promise<void> {
    await this.#end(job, "SIGKILL");
  }

  async #end(job: Job, signal: NodeJS.Signals): Promise<void> {
    // A process that has crashed before stays in the set, so the next audit reports it.
    if (job.end === undefined) this.expectEnd(job);
    job.signal(signal);
    await endOf(job);
  }

  /** Tests run side by side, and must not reach a server of the user. So each printed port stands for a free one. */
  async #withFreePorts(line: string): Promise<string> {
    const ports = /(?<=127\.0\.0\.1:(?:\d+:)?|--port |--metrics )\d+/g;
    for (const port of line.match(ports) ?? []) if (!this.#ports.has(port)) this.#ports.set(port, await freePort());
    return line.replaceAll(ports, (port) => String(this.#ports.get(port)));
  }
}
