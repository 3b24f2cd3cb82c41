/**
 * Chooses the bus for the nodes of `quorate up`: a NATS server that the user names, one that `up` starts, or no NATS.
 */
import { spawn } from "node:child_process";
import { resolve } from "node:path";
import { distPath } from "#common/dist-path";
import type { ConnectionOptions } from "#services/types/public-types";
import { MemoryNetwork } from "#transport/memory-bus";
import { findNatsServer, startNatsServer, type StartOptions } from "./nats-server.ts";
import { isPortFree } from "./port-probe.ts";
import { installCommand, ownProcessGroup } from "./platform.ts";
import { hasCredentials } from "#api/wiring/nats-options";
import { type Environment, isInlineConfiguration, natsTarget, readConfiguration } from "#api/wiring/nats-target";
import { isStream } from "#common/input/input-files";
import type { Terminal } from "../terminal/output.ts";
import { systemClock } from "#api/wiring/system-ports";
import { connectionOf, namedServers } from "../input/target.ts";
import type { UpOptions } from "./options.ts";
import type { UpReporter } from "./reporter.ts";
import type { MakeBus } from "#api/wiring/assemble-client";
import { natsBus } from "#api/wiring/client-wiring";

export interface UpNetwork {
  /** The server's URL without credentials, or null if all nodes share this process without NATS. */
  readonly url: string | null;
  /**
   * The extra variables for the nodes' processes. They carry the credentials, because other users can see arguments.
   */
  readonly environment: Environment;
  /** The server's pid, if this process has started it. */
  readonly pid?: number;
  readonly makeBus: MakeBus;
  /** How to reach the server. Absent without NATS. */
  readonly connection?: ConnectionOptions;
  nodeStarted(pid: number): void;
  nodeEnded(pid: number): void;
  close(): Promise<void>;
}

/** @throws QuorateError CONFIG when the server that was found does not start. */
export async function chooseNetwork(
  options: UpOptions,
  cluster: string,
  env: Terminal["env"],
  reporter: UpReporter,
): Promise<UpNetwork> {
  if (options.embedded === true) return embedded(cluster, reporter);
  const named = namedServers(options, env);
  if (named !== undefined) {
    const connection = { ...connectionOf(options), servers: named };
    const url = natsTarget(connection, env).servers.join(",");
    reporter.nats(url, undefined, "as named");
    const environment = environmentOfNodes(connection, env);
    return { ...unguarded, url, environment, connection, makeBus: natsBus({ ...connection, cluster }, env) };
  }
  if (options.config !== undefined)
    reporter.progress("warning: --config names no servers, so a local one is started, which takes no credentials");
  const bin = await findNatsServer({ env, progress: reporter.progress });
  if (bin !== null) return ownServer({ bin }, cluster, env, reporter);
  reporter.progress(
    "No nats-server was found, and none could be fetched, so a small built-in one is started. It is only for trying " +
      "Quorate on this machine, and has no users, TLS or JetStream. To use the real server, name one with --nats URL, " +
      `set NATS_SERVER_BIN, or install it: ${installCommand(process.platform)}`,
  );
  const script = distPath("cli/up/builtin-nats/main.js");
  return ownServer({ bin: process.execPath, script }, cluster, env, reporter);
}

/**
 * Hands the connection to the nodes in variables, so that they use the same servers and credentials as this process.
 */
function environmentOfNodes({ servers, nats, config }: ConnectionOptions, env: Environment): Environment {
  const source = config ?? env["QUORATE_CONFIG"] ?? "";
  const overridden = [
    ...(hasCredentials(nats ?? {}) ? credentialVariables : []),
    ...(nats?.tls === undefined ? [] : tlsVariables),
  ];
  // A pipe has been read to its end, so the nodes get what it held.
  const isFile = source !== "" && !isInlineConfiguration(source) && !isStream(source);
  return {
    ...Object.fromEntries(overridden.map((name) => [name, ""])),
    NATS_URL: [servers].flat().join(","),
    ...(source === ""
      ? {}
      : { QUORATE_CONFIG: isFile ? resolve(source) : JSON.stringify(readConfiguration(source, env)) }),
  };
}

const credentialVariables = ["NATS_USER", "NATS_PASSWORD", "NATS_TOKEN", "NATS_CREDS", "NATS_NKEY"];
const tlsVariables = ["NATS_CA", "NATS_CERT", "NATS_KEY"];

const unguarded = {
  environment: {},
  nodeStarted: () => undefined,
  nodeEnded: () => undefined,
  close: async () => undefined,
};

function embedded(cluster: string, reporter: UpReporter): UpNetwork {
  const network = new MemoryNetwork({ cluster, defer: (deliver) => systemClock.defer(deliver) });
  reporter.nats(null, undefined, "as asked for: no other process can reach this cluster");
  return { ...unguarded, url: null, makeBus: async (name, boot, _log, user) => network.bus(name, boot, user) };
}

/** The default port of clients. If it is in use, the server gets another free port. */
const usualPort = 4222;

async function ownServer(
  program: Pick<StartOptions, "bin" | "script">,
  cluster: string,
  env: Environment,
  reporter: UpReporter,
): Promise<UpNetwork> {
  const isUsualFree = await isPortFree(usualPort);
  const server = await startNatsServer({ ...program, ...(isUsualFree && { port: usualPort }) });
  let stopping = false;
  const guard = spawn(process.execPath, [distPath("cli/up/nats-watchdog.js"), String(server.pid)], {
    ...ownProcessGroup,
    stdio: ["pipe", "ignore", "ignore"],
  });
  const notifyWatchdog = (line: string): void => {
    if (guard.stdin.writable) guard.stdin.write(`${line}\n`);
  };
  // A watchdog that cannot start is ignored, because it only cleans up after a killed `up`.
  guard.on("error", () => undefined);
  guard.stdin.on("error", () => undefined);
  void server.ended.then((how) => {
    if (!stopping) reporter.natsEnded(how);
  });
  reporter.nats(server.url, server.pid, program.script === undefined ? program.bin : "built in");
  return {
    url: server.url,
    pid: server.pid,
    environment: environmentOfNodes({ servers: server.url }, env),
    makeBus: natsBus({ cluster, servers: server.url }, env),
    connection: { servers: server.url },
    nodeStarted: (pid) => notifyWatchdog(`+${pid}`),
    nodeEnded: (pid) => notifyWatchdog(`-${pid}`),
    close: async () => {
      stopping = true;
      await server.stop();
      guard.stdin.end();
    },
  };
}
