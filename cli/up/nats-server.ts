/**
 * Finds a nats-server, or fetches one: NATS_SERVER_BIN, PATH, /usr/sbin, our own cache, and on a Debian-like machine
 * the package `nats-server`, unpacked into that cache without root. Starts one on a free port of this machine.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { QuorateError } from "#common/errors";
import { cacheDirOf, canRun, hasApt, unpackPackages } from "./debian-packages.ts";
import { ownProcessGroup } from "./platform.ts";

/** The server's path within Debian's package. */
const packagedServer = "usr/sbin/nats-server";

export interface FindServerOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** The operating system. The default is that of this process. */
  readonly platform?: NodeJS.Platform;
  /** The directory for a fetched server. The default is `quorate` in XDG_CACHE_HOME or ~/.cache. */
  readonly cacheDir?: string;
  /**
   * The directories to search after PATH. The default is the system's directories for servers, which PATH often lacks.
   */
  readonly systemDirs?: readonly string[];
  /** If false, a missing server is not downloaded. */
  readonly fetch?: boolean;
  readonly progress?: (text: string) => void;
}

/**
 * @returns the path of a nats-server, or null when there is none and none can be fetched.
 * @throws QuorateError CONFIG when NATS_SERVER_BIN names something that cannot be run.
 */
export async function findNatsServer(options: FindServerOptions = {}): Promise<string | null> {
  const env = options.env ?? process.env;
  const named = env["NATS_SERVER_BIN"];
  if (named !== undefined && named !== "") {
    if (await canRun(named)) return named;
    throw new QuorateError(
      "CONFIG",
      `NATS_SERVER_BIN is ${JSON.stringify(named)}, which cannot be run; correct or unset it`,
    );
  }
  const { platform = process.platform } = options;
  const program = platform === "win32" ? "nats-server.exe" : "nats-server";
  for (const dir of [...pathOf(env, platform), ...(options.systemDirs ?? systemDirsOf(platform))])
    if (await canRun(join(dir, program))) return join(dir, program);
  // Only a Debian package is ever fetched.
  if (platform !== "linux") return null;
  const home = join(options.cacheDir ?? cacheDirOf(env), "nats-server");
  if (await canRun(join(home, packagedServer))) return join(home, packagedServer);
  if (options.fetch === false || !(await hasApt())) return null;
  return fetchServer(home, options.progress ?? (() => undefined));
}

/** Windows spells the variable in any case, separates its entries by semicolons, and allows quotes around them. */
function pathOf(env: NonNullable<FindServerOptions["env"]>, platform: NodeJS.Platform): string[] {
  if (platform !== "win32") return (env["PATH"] ?? "").split(":").filter((dir) => dir !== "");
  const [, path = ""] = Object.entries(env).find(([name]) => name.toUpperCase() === "PATH") ?? [];
  return path
    .replaceAll('"', "")
    .split(";")
    .filter((dir) => dir !== "");
}

function systemDirsOf(platform: NodeJS.Platform): readonly string[] {
  if (platform === "win32") return [];
  return platform === "darwin"
    ? ["/opt/homebrew/bin", "/usr/local/bin", "/usr/local/sbin"]
    : ["/usr/sbin", "/usr/local/sbin"];
}

async function fetchServer(home: string, progress: (text: string) => void): Promise<string | null> {
  try {
    progress("No nats-server here. Fetching Debian's package nats-server into our own cache.");
    await unpackPackages({ packages: ["nats-server"], home, program: packagedServer, progress });
    progress(`nats-server is in ${home}`);
    return join(home, packagedServer);
  } catch (error) {
    progress(`nats-server could not be fetched: ${error instanceof Error ? error.message : String(error)}`);
    return null;
  }
}

// -------------------------------------------------------------------------------------------------------------
// starting

export interface StartOptions {
  readonly bin: string;
  /** The server's script, if `bin` is a JavaScript runtime. */
  readonly script?: string;
  /** The port to listen on. The default and 0 choose a free one. */
  readonly port?: number;
  /** The address to listen on. The default is 127.0.0.1. */
  readonly host?: string;
  /** Largest payload in bytes; default: the server's, 1 MiB. */
  readonly maxPayloadBytes?: number;
  /** Receives each line of the server's output. */
  readonly log?: (line: string) => void;
  /** Whether the kernel kills the server when this process dies. That needs `setpriv` (Linux). The default is false. */
  readonly diesWithParent?: boolean;
  /** Further arguments of nats-server. */
  readonly args?: readonly string[];
}

export interface NatsServer {
  readonly url: string;
  readonly port: number;
  readonly pid: number;
  /** Resolves when the server has ended, with a description of its exit. */
  readonly ended: Promise<string>;
  /** Stops the server. A second call is harmless. */
  stop(): Promise<void>;
}

const startTimeoutMs = 15_000;
const stopTimeoutMs = 3000;
const retryMs = 25;
const setpriv = "/usr/bin/setpriv";

/**
 * Starts a server, and resolves when it accepts connections.
 * @throws QuorateError CONFIG if the program cannot be run, or the port is in use.
 */
export async function startNatsServer(options: StartOptions): Promise<NatsServer> {
  const host = options.host ?? "127.0.0.1";
  const port = options.port || (await freePort(host));
  const config = await configFile(options.maxPayloadBytes);
  try {
    // A unique name distinguishes this server from another one that may already have the port.
    const serverName = `quorate-${randomUUID()}`;
    const args = ["-a", host, "-p", String(port), "-n", serverName, ...config.args, ...(options.args ?? [])];
    const child = await spawnServer(options, args);
    let output = "";
    child.stderr?.on("data", (chunk: Buffer) => {
      output = (output + chunk.toString()).slice(-2000);
    });
    if (options.log !== undefined && child.stderr !== null)
      createInterface({ input: child.stderr }).on("line", options.log);
    const ended = new Promise<string>((resolve) => {
      child.once("error", (error) => resolve(error.message));
      child.once("exit", (code, signal) =>
        resolve(signal === null ? `it ended with ${code}` : `it was ended by ${signal}`),
      );
    });
    const how = await Promise.race([waitForServer(host, port, serverName), ended]);
    if (how !== undefined || child.pid === undefined) {
      child.kill("SIGKILL");
      const last = output.trim().split("\n").at(-1) ?? "";
      throw new QuorateError(
        "CONFIG",
        `${options.bin} did not start on ${host}:${port}: ${last === "" ? String(how) : last}`,
      );
    }
    return { url: `nats://${host}:${port}`, port, pid: child.pid, ended, stop: () => stopServer(child, ended) };
  } finally {
    await config.remove();
  }
}

async function spawnServer(options: StartOptions, args: readonly string[]): Promise<ChildProcess> {
  const canDie = options.diesWithParent === true && (await canRun(setpriv));
  const before = canDie ? [setpriv, "--pdeathsig", "KILL", "--"] : [];
  const script = options.script === undefined ? [] : [options.script];
  const [bin, ...all] = [...before, options.bin, ...script, ...args] as [string, ...string[]];
  // The server gets its own process group, so that Ctrl-C in a terminal does not end it before the nodes.
  return spawn(bin, all, { stdio: ["ignore", "ignore", "pipe"], ...ownProcessGroup });
}

/** nats-server takes this setting from a file only; it reads the file once, at its start. */
async function configFile(maxPayloadBytes: number | undefined): Promise<{ args: string[]; remove(): Promise<void> }> {
  if (maxPayloadBytes === undefined) return { args: [], remove: async () => undefined };
  const directory = await mkdtemp(join(tmpdir(), "quorate-nats-"));
  const path = join(directory, "nats.conf");
  await writeFile(path, `max_payload: ${maxPayloadBytes}\n`);
  return { args: ["-c", path], remove: () => rm(directory, { recursive: true, force: true }) };
}

async function stopServer(child: ChildProcess, ended: Promise<string>): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), stopTimeoutMs);
  await ended;
  clearTimeout(timer);
}

async function freePort(host: string): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once("error", (cause) =>
      reject(new QuorateError("CONFIG", `no free port on ${host}: ${cause.message}`, { cause })),
    );
    server.listen(0, host, resolve);
  });
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  if (address === null || typeof address === "string") throw new QuorateError("CONFIG", `no free port on ${host}`);
  return address.port;
}

/** @returns undefined when the server of that name answers, else what is wrong. */
async function waitForServer(host: string, port: number, serverName: string): Promise<string | undefined> {
  const until = performance.now() + startTimeoutMs;
  let found = "nothing listens there";
  while (performance.now() < until) {
    const info = await greeting(host, port);
    if (info?.includes(JSON.stringify(serverName)) === true) return undefined;
    if (info !== undefined) found = "another program has the port";
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
  return found;
}

/** Returns the server's first line, which is INFO with its settings as JSON. */
function greeting(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    let output = "";
    const socket = connect({ host, port, timeout: 1000 });
    const end = () => {
      socket.destroy();
      resolve(output === "" ? undefined : output);
    };
    socket.on("data", (chunk) => {
      output += chunk.toString();
      if (output.includes("\n") || output.length > 65_536) end();
    });
    for (const event of ["error", "timeout", "close"]) socket.once(event, end);
  });
}
