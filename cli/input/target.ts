/** Which cluster a command talks to: named by options, or the one that `quorate up` runs on the data directory. */
import { existsSync } from "node:fs";
import { type Command, Option } from "commander";
import { type ErrorCode, QuorateError } from "#common/errors";
import type { ClientOptions, ConnectionOptions, QuorateClient } from "#services/types/public-types";
import { type Environment, localServer, readConfiguration } from "#api/wiring/nats-target";
import { parseServers } from "#api/wiring/nats-urls";
import type { Terminal } from "../terminal/output.ts";
import { duration, name } from "./parse.ts";
import { readClusterFile, readUpFile, type UpFile } from "./up-file.ts";

export type Connect = (options: ClientOptions) => Promise<QuorateClient>;

/** How a command reaches NATS. */
export interface NatsFlags {
  readonly nats?: string;
  readonly user?: string;
  readonly config?: string;
}

export interface TargetOptions extends NatsFlags {
  readonly cluster?: string;
  readonly data?: string;
  /** The timeout of each call. The default is the nodes' `requestTimeoutMs`. */
  readonly timeout?: number;
  readonly json?: true;
}

/** Where `quorate up` keeps its files unless --data names another directory. */
export const upDirectory = ".quorate";

/** Credentials come from the environment or a file, since others can see the arguments of a process. */
export function withNatsFlags(
  command: Command,
  servers = "else: those of --config, NATS_URL, or quorate up",
  who: "client" | "node" = "client",
): Command {
  command
    .option("--nats <urls>", `the NATS servers of the cluster, with commas (${servers})`)
    .option("--config <file>", "a JSON file with servers and credentials (else QUORATE_CONFIG)");
  if (who === "client")
    command.option(
      "--user <name>",
      "your name in the NATS server's permissions (else QUORATE_USER, the NATS user, or any)",
    );
  return command;
}

/**
 * Returns what the flags say of the connection. The file of --config counts as a flag, so it overrides the environment.
 * What is left out here, `connect` and `startNode` take from the environment.
 * @throws QuorateError CONFIG
 */
export function connectionOf({ nats: urls, user: name, config }: NatsFlags): ConnectionOptions {
  const file = readConfiguration(config, {});
  const servers = urls ?? file.servers;
  const user = name ?? file.user;
  // Credentials in the URL override those of the file.
  const hasLogin = file.nats !== undefined && servers !== undefined && parseServers(servers).login !== undefined;
  const tls = file.nats?.tls;
  const nats = hasLogin ? (tls === undefined ? undefined : { tls }) : file.nats;
  return {
    ...(servers === undefined ? {} : { servers }),
    ...(user === undefined ? {} : { user }),
    ...(nats === undefined ? {} : { nats }),
    ...(config === undefined ? {} : { config }),
  };
}

/** The servers that the user has named: by --nats, --config, NATS_URL or QUORATE_CONFIG, in this order. */
export function namedServers(flags: NatsFlags, env: Environment): ConnectionOptions["servers"] {
  return connectionOf(flags).servers ?? (env["NATS_URL"] || readConfiguration(flags.config, env).servers);
}

/** The cluster that the user has named: by --cluster, --config, QUORATE_CLUSTER or QUORATE_CONFIG, in this order. */
export function namedCluster(
  { cluster, config }: Pick<TargetOptions, "cluster" | "config">,
  env: Environment,
): string | undefined {
  const named = cluster ?? readConfiguration(config, {}).cluster;
  return named ?? (env["QUORATE_CLUSTER"] || readConfiguration(config, env).cluster);
}

export function withTargetOptions(command: Command, timeoutMs?: number): Command {
  return withNatsFlags(command)
    .option("--cluster <name>", "the cluster (else: that of --config, QUORATE_CLUSTER or quorate up, else demo)", name)
    .option("--data <dir>", 'the directory of a cluster that "quorate up" runs (else: .quorate)')
    .option(
      "--timeout <duration>",
      `give up after this time, like 1.5s or 500 for milliseconds${timeoutMs === undefined ? " (else: the nodes' requestTimeoutMs)" : ""}`,
      duration(1, 86_400_000),
      timeoutMs,
    )
    .option("--json", "print JSON, errors too");
}

/** Lets a script pass the same `--config` to a command that needs no cluster as to those around it. */
export function withUnusedConfig(command: Command): Command {
  return command.addOption(new Option("--config <file>").hideHelp());
}

/** The options of a call for `--timeout`. */
export function within(timeoutMs: number | undefined): { readonly timeoutMs?: number } {
  return timeoutMs === undefined ? {} : { timeoutMs };
}

/**
 * Finds the cluster of a command. What the user names wins: flags, then the environment, then the `quorate up` of this
 * directory.
 * @throws QuorateError CONFIG when nothing names a server that can be reached.
 */
export function findTarget(options: TargetOptions, env: Terminal["env"]): ClientOptions {
  const { data = upDirectory } = options;
  const cluster = namedCluster(options, env);
  const common = { ...connectionOf(options), ...within(options.timeout) };
  if (options.nats !== undefined) return { ...common, cluster: cluster ?? "demo" };
  const servers = namedServers(options, env);
  if (servers !== undefined && !namesUp(options.data))
    return { ...common, servers, cluster: cluster ?? clusterOfUpAt(servers, data) ?? "demo" };
  const up = readUpFile(data);
  if (up !== undefined) return { ...common, servers: serversOf(up, data, servers), cluster: cluster ?? up.cluster };
  // `connect` then tries the default port of NATS on this machine.
  if (cluster !== undefined && !namesUp(options.data)) return { ...common, cluster };
  throw new QuorateError(
    "CONFIG",
    `no cluster is known here: ${data}/up.json is absent; start one with "quorate up", or name one with --nats URL --cluster NAME`,
  );
}

/**
 * Whether --data means a cluster of `quorate up`, running or not. A mistyped directory counts, so that no other cluster
 * gets the command.
 */
function namesUp(data: string | undefined): boolean {
  return data !== undefined && (!existsSync(data) || (readUpFile(data) ?? readClusterFile(data)) !== undefined);
}

/** up.json holds no credentials, so the named URL is used where it means the same server. */
function serversOf(up: UpFile, data: string, named: ConnectionOptions["servers"]): string | readonly string[] {
  if (up.nats.url === null)
    throw new QuorateError(
      "CONFIG",
      `the cluster on ${data} runs inside one process without NATS, so no other process can reach it; start "quorate up" again without --embedded`,
    );
  return named !== undefined && shareServer(named, up.nats.url) ? named : up.nats.url;
}

/** The name of the local cluster is the default only on its own server. */
function clusterOfUpAt(servers: string | readonly string[], data: string): string | undefined {
  try {
    const up = readUpFile(data);
    return up !== undefined && shareServer(servers, up.nats.url) ? up.cluster : undefined;
  } catch {
    // A damaged up.json does not stop a command that names its servers.
    return undefined;
  }
}

function shareServer(one: unknown, other: string | null): boolean {
  const addresses = (servers: unknown): string[] =>
    parseServers(servers).urls.map((url) => {
      const { hostname, port } = new URL(url);
      return `${hostname === "localhost" ? "127.0.0.1" : hostname}:${port || 4222}`;
    });
  try {
    return addresses(one).some((address) => addresses(other).includes(address));
  } catch {
    // `connect` reports a malformed URL.
    return false;
  }
}

/** Describes a target for error messages, without credentials. */
export function describeTarget({ cluster, servers = localServer }: ClientOptions): string {
  return `cluster ${cluster} at ${parseServers(servers).urls.join(", ")}`;
}

/** These errors are about the arguments, a key or a file, whichever server was asked. */
const localCodes: ReadonlySet<ErrorCode> = new Set(["INVALID_ARGUMENT", "PRECONDITION_FAILED", "CONFIG", "CORRUPT"]);

/** Connects, runs `work`, and always closes the client. Errors from the cluster name the server that was used. */
export async function withClient<T>(
  connect: Connect,
  options: TargetOptions,
  env: Terminal["env"],
  work: (client: QuorateClient) => Promise<T>,
): Promise<T> {
  const target = findTarget(options, env);
  const client = await connect(target);
  try {
    return await work(client);
  } catch (error) {
    const asked = describeTarget(target);
    if (error instanceof QuorateError && !localCodes.has(error.code) && !error.message.includes(asked))
      error.message += ` [${asked}]`;
    throw error;
  } finally {
    await client.close();
  }
}
